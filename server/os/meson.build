stack_source = files('stack.c') # the simulator has it too
ucontext_dep = cc.has_function('makecontext') ? [] : cc.find_library('ucontext') # musl lacks it

# The only code that makes system calls.
os_lib = static_library('os', 'files.c', 'lookup.c', 'memory_limit.c', 'notify.c', 'os_linux.c',
  'process.c', 'report.c', 'sockets.c', stack_source,
  c_args: '-D_GNU_SOURCE',
  include_directories: root_inc, dependencies: [aio_dep, ucontext_dep, dependency('threads')])
