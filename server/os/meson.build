# The only code that makes system calls.
os_lib = static_library('os', 'files.c', 'lookup.c', 'memory_limit.c', 'notify.c', 'os_linux.c',
  'process.c', 'report.c', 'sockets.c',
  c_args: '-D_GNU_SOURCE',
  include_directories: root_inc, dependencies: [aio_dep, dependency('threads')])
