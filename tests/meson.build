# A test that nobody listed fails the configuration: see the comparison at the end of each list.
python = find_program('python3')
# Then tests of scripts and sources are left out: they would say the same again.
is_sanitized = get_option('b_sanitize') != 'none'
# For the sources of test programs, which mostly call the product. With sanitizers, optimising them takes four times
# as long as not to, and longer than they run.
test_options = is_sanitized ? ['optimization=0'] : []

check_dep = declare_dependency(dependencies: dependency('check', version: '>=0.15'),
  link_whole: static_library('points', 'unit/points.c'), link_args: '-Wl,--wrap=_mark_point')

# How `./dev test` runs what is many times slower. RAFTKV_TEST_SHORT: tests/unit/slow.h, where 15 is odd, and
# no divisor of a block. CK_FORK: tests/unit/forked.h. In `crowded`, three tests share a core: what hangs is ended
# later, and times that a test asserts stay as they are.
add_test_setup('crowded', timeout_multiplier: 3, env: {'CK_DEFAULT_TIMEOUT': '30', 'RAFTKV_CROWD': '3'})
add_test_setup('valgrind', timeout_multiplier: 20,
  exe_wrapper: ['valgrind', '--quiet', '--error-exitcode=99', '--leak-check=full'],
  env: {'CK_FORK': 'no', 'CK_TIMEOUT_MULTIPLIER': '20', 'RAFTKV_TEST_SHORT': '15'})
add_test_setup('sanitized', timeout_multiplier: 3,
  env: {'CK_FORK': 'no', 'CK_TIMEOUT_MULTIPLIER': '5', 'RAFTKV_TEST_SHORT': '15'})

subdir('mutants')
subdir('unit')
subdir('bench')
subdir('fuzz')
subdir('histcheck')
subdir('sim')
subdir('system')

# What ./dev bench runs.
alias_target('measured', server_exe, spawner_exe, cli_exe, bench_exe, kv_bench, slow_network, slow_flushes,
  turn_meter, resp_load, turn_clock)
if not is_sanitized
  test('bench', find_program('bench/bench_test.py'), args: meson.project_build_root(), suite: 'system', timeout: 600,
    depends: [server_exe, resp_load, turn_clock, slow_flushes])
endif
if get_option('mutants')
  alias_target('hunted', sim_exe, hunters) # what tests/mutants/hunt runs
endif

if not is_sanitized
  test('layers', find_program('check_layers'), suite: 'unit',
    args: ['--source', meson.project_source_root(), '--libs', raft_lib, kv_lib, leaf_lib,
           reactor_lib, storage_lib, tls_lib, peer_lib, client_lib, admin_lib, script_lib, config_lib,
           node_lib, node_room_libs, cli_lib])
  test('layers_self_test', find_program('check_layers'), suite: 'unit', timeout: 120,
    args: ['--self-test'])
  test('pages', find_program('pages_test.py'), suite: 'unit')
  test('descriptors', find_program('descriptors_test.py'), suite: 'unit')
  test('same_objects_self_test', find_program('same_objects'), suite: 'sim', timeout: 120,
    args: ['--self-test'])
endif

# The simulator is the server over another system. With planted bugs it is not.
if not get_option('mutants') and not is_sanitized
  test('same_objects', find_program('same_objects'), suite: 'sim', depends: [server_exe, sim_exe],
    args: ['--build', meson.project_build_root(), '--source', meson.project_source_root()])
endif
