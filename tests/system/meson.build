# Real processes on a real kernel. Most of them wait most of the time, and run side by side: before the other
# tests, which leave no processor idle. Those that measure times run alone and last; but with a sanitizer,
# whose deadlines are long.
system_tests = ['admin', 'admin_access', 'backup', 'bounds', 'breath', 'certificates', 'churn', 'client_tls', 'clients', 'config', 'databases', 'directory', 'durability',
  'expiry', 'failover', 'full_disk', 'full_store', 'hostile', 'identity', 'idle', 'jobs', 'keys', 'large', 'leaderless', 'lease', 'limits', 'load', 'long_commands', 'long_scripts', 'manual',
  'members', 'messages', 'moved', 'names', 'network', 'operator', 'outcome', 'password', 'pipeline', 'pops', 'process',
  'recover', 'redirect', 'redis', 'redis_clients', 'refused', 'released', 'repair', 'restored', 'scripts',
  'secrets', 'secure',
  'session', 'signals', 'sizes', 'snapshot',
  'spawner', 'status', 'strangers', 'sync', 'thin_link', 'tls', 'tls_policy', 'trouble', 'users',
  'waits', 'watch']
run_alone = ['clients', 'failover', 'idle', 'large', 'lease', 'limits', 'outcome', 'pipeline', 'sync']
run_first = ['admin', 'full_disk', 'hostile', 'identity', 'load', 'network', 'released'] # the longest
# For leaderless_test.py and load_test.py: with it, a node's disk is slow.
slow_flushes = shared_module('slow_flushes', 'slow_flushes.c', dependencies: [aio_dep, dependency('threads')],
  override_options: ['b_sanitize=none', 'b_coverage=false'])
# For status_test.py: with it, a machine's clock is wrong.
wrong_clock = shared_module('wrong_clock', 'wrong_clock.c',
  override_options: ['b_sanitize=none', 'b_coverage=false'])
foreach name : system_tests
  is_alone = name in run_alone and not is_sanitized
  priority = name in run_first ? 10 : 5
  test(name + '_system', python, suite: is_alone ? ['system', 'alone'] : 'system', timeout: 240,
    is_parallel: not is_alone, priority: is_alone ? -10 : priority,
    args: [files(name + '_test.py'), meson.project_build_root()],
    depends: [server_exe, spawner_exe, cli_exe, histcheck_exe, slow_flushes, wrong_clock])
endforeach

# A leader that is played over the peer port of a real node.
peer_refusals = executable('peer_refusals', 'peer_refusals.c', include_directories: root_inc,
  link_with: [peer_lib, leaf_lib], dependencies: check_dep)
# A process for each test, with the sanitizers too: what hangs is ended by libcheck, and its node with it.
test('peer_refusals', peer_refusals, suite: 'system', timeout: 240, args: [server_exe],
  env: {'CK_FORK': 'yes'})

found = run_command('sh', '-c', 'cd "$1" && ls *_test.py', 'sh', meson.current_source_dir(),
  check: true).stdout().strip().split('\n')
foreach file : found
  if file.replace('_test.py', '') not in system_tests
    error('tests/system/' + file + ' is not listed in tests/system/meson.build')
  endif
endforeach
