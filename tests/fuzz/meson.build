# Each program tries a decoder with inputs by chance, the same in each run (fuzz.h).
fuzz_programs = {
  'forward_codec': [client_lib, kv_lib, leaf_lib],
  'frame': [peer_lib, leaf_lib],
  'http': [admin_lib],
  'op': [kv_lib],
  'resp': [client_lib, kv_lib, leaf_lib],
  'syntax': [client_lib, tls_lib, tls_engine_lib, kv_lib, reactor_lib, leaf_lib, os_lib],
  'text': [client_lib, leaf_lib],
}
inputs = {'forward_codec': '200000', 'frame': '100000', 'http': '200000', 'op': '2500', 'resp': '200000',
  'syntax': '2000000', 'text': '20000'}
foreach name, libs : fuzz_programs
  program = executable(name + '_fuzz', name + '_fuzz.c', 'main.c', include_directories: root_inc,
    link_with: libs, dependencies: openssl_dep)
  test(name + '_fuzz', program, suite: 'fuzz', timeout: 120, args: ['1', inputs[name]])
endforeach
