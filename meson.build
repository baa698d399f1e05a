project('raftkv', 'c',
  version: '0.3.0',
  license: 'MIT',
  meson_version: '>=1.0',
  default_options: ['c_std=c11', 'warning_level=3', 'buildtype=debugoptimized'])

# Asserts guard safety and stay on in every build.
if get_option('b_ndebug') != 'false'
  error('raftkv keeps its asserts: leave b_ndebug=false')
endif

cc = meson.get_compiler('c')
add_project_arguments('-Wshadow', '-Wconversion', '-D_POSIX_C_SOURCE=200809L',
  '-DRAFTKV_VERSION="@0@"'.format(meson.project_version()), language: 'c')
# Nothing here is a shared library. Without this, GCC puts no function of a header in line.
add_project_arguments(cc.get_supported_arguments('-fno-semantic-interposition'), language: 'c')

cjson_dep = dependency('libcjson')
# Debian's libaio has no pkg-config file.
aio_dep = dependency('libaio', required: false)
if not aio_dep.found()
  aio_dep = cc.find_library('aio', has_headers: 'libaio.h')
endif

root_inc = include_directories('.')

# The tree below mirrors the house: each folder lists its own sources.
subdir('raft')
subdir('kv')
subdir('server')
subdir('spawner')
subdir('cli')
if get_option('tests')
  subdir('tests')
endif
