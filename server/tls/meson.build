# Encrypted connections; openssl*.c alone include the library.
tls_lib = static_library('tls', 'certificates.c', 'keys.c', 'tls.c', include_directories: root_inc)
openssl_dep = dependency('openssl', version: '>=3.0', include_type: 'system', required: get_option('tls'))
tls_engine_lib = static_library('tls_engine',
  openssl_dep.found() ? files('openssl.c', 'openssl_certificates.c', 'openssl_keys.c', 'openssl_make.c',
    'openssl_papers.c', 'openssl_policy.c') : files('without.c'),
  include_directories: root_inc, dependencies: openssl_dep)
