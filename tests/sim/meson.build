# The simulator: the server's own libraries over another system, os_sim.c in the place of os_linux.c.
# With --wrap, the simulator sees what the product calls (hooks.c) and books its memory (memory.c).
sim_wraps = ['-Wl,--wrap=malloc', '-Wl,--wrap=calloc', '-Wl,--wrap=realloc', '-Wl,--wrap=free']
# Or the compiler may move a call of theirs over memory_enter().
sim_args = ['-fno-builtin-malloc', '-fno-builtin-calloc', '-fno-builtin-realloc', '-fno-builtin-free']
sim_hooks = ['-Wl,--wrap=raft_step', '-Wl,--wrap=storage_append', '-Wl,--wrap=node_breathe']

sim_lib = static_library('sim',
  'addresses.c', 'directories.c', 'faults.c', 'frames.c', 'long_work.c', 'plan.c', 'restored.c', 'runner.c',
  'summary.c', 'world.c', 'world_end.c', 'machine/disk.c', 'machine/disk_file.c', 'machine/fiber.c',
  'machine/links.c', 'machine/machine.c', 'machine/memory.c', 'machine/net.c',
  'machine/node_process.c', 'machine/os_sim.c', 'machine/random.c', 'machine/recover_process.c',
  'machine/timeline.c', 'machine/tls_sim.c', 'machine/trace.c', 'clients/admin.c',
  'clients/collections.c', 'clients/errand.c', 'clients/listener.c', 'clients/op.c',
  'clients/pipeline.c',
  'clients/resp_client.c', 'clients/resp_session.c', 'clients/resp_words.c', 'clients/session.c',
  'clients/talker.c', 'clients/text_client.c', 'clients/text_reply.c', 'clients/users.c',
  'clients/watcher.c', 'clients/wire.c', 'clients/worker.c', 'rules/hooks.c', 'rules/oracle.c',
  'rules/oracle_ops.c', 'rules/oracle_client.c', 'rules/oracle_clock.c',
  'rules/oracle_collections.c', 'rules/oracle_durable.c', 'rules/oracle_elements.c', 'rules/oracle_held.c',
  'rules/oracle_exec.c', 'rules/oracle_history.c', 'rules/oracle_lease.c', 'rules/oracle_ledger.c',
  'rules/oracle_members.c', 'rules/oracle_messages.c', 'rules/oracle_raft.c', 'rules/oracle_scan.c',
  'rules/oracle_streams.c', 'rules/oracle_unknown.c', 'rules/oracle_users.c', 'rules/oracle_blocked.c',
  'rules/raft_check.c', 'rules/raft_names.c', 'rules/shadow.c', 'rules/stable_log.c',
  'rules/stable_snapshot.c', 'rules/voters.c', 'stories/script.c', 'stories/script_client.c',
  'stories/script_expect.c', 'stories/script_fault.c', 'stories/script_members.c',
  'stories/script_request.c', 'stories/script_resp.c', 'stories/script_setting.c',
  'stories/script_snapshot.c', 'stories/script_talk.c', 'stories/script_words.c',
  'stories/script_world.c', stack_source, dependencies: ucontext_dep,
  c_args: ['-D_GNU_SOURCE'] + sim_args, include_directories: root_inc)

sim_version = vcs_tag(command: ['git', '--no-optional-locks', 'describe', '--always', '--dirty'],
  fallback: 'unknown', input: 'version.c.in', output: 'version.c')
sim_exe = executable('raftkv-sim', 'main.c', sim_version, mutant_sources,
  get_option('mutants') ? 'mutant_some.c' : 'mutant_none.c',
  c_args: mutant_args, include_directories: root_inc,
  link_with: [sim_lib, linear_lib] + node_libs, link_args: sim_wraps + sim_hooks,
  dependencies: cjson_dep)

# Costs that cannot creep: costs.txt has the budgets.
costs_wraps = []
foreach name : ['os_epoll_wait', 'os_recv', 'os_sendv', 'os_pwritev', 'os_flush_done', 'os_timer_set',
    'os_timer_clear', 'os_now_ns', 'os_wall_us', 'machine_call_flush']
  costs_wraps += '-Wl,--wrap=' + name
endforeach
costs_exe = executable('costs', 'costs.c', c_args: sim_args, include_directories: root_inc,
  link_with: [sim_lib, linear_lib] + node_libs, link_args: sim_wraps + costs_wraps, dependencies: cjson_dep)
test('sim_costs', costs_exe, args: files('costs.txt'), suite: 'sim')
if not is_sanitized
  test('metrics_share', find_program('metrics_share.py'), args: costs_exe, suite: 'sim', timeout: 120)
endif
run_target('budgets', command: [costs_exe, files('costs.txt'), '--write'])

# Not of suite 'unit', whose programs run under valgrind too: it takes over malloc as we do, and knows
# nothing of processes that are left by longjmp(). The sanitizers know both.
sim_tests = [
  'clients/text_client', 'machine/base', 'machine/disk', 'machine/memory', 'machine/net',
  'machine/os_sim', 'node_boot', 'rules/oracle', 'rules/shadow', 'rules/stable_log', 'stories/script',
]
foreach path : sim_tests
  name = path.split('/')[-1]
  program = executable('sim_' + name + '_test', path + '_test.c', c_args: sim_args,
    include_directories: root_inc, link_with: [sim_lib, linear_lib] + node_libs,
    link_args: sim_wraps + sim_hooks, dependencies: [check_dep, cjson_dep], override_options: test_options)
  test('sim_' + name, program, suite: 'sim', timeout: 300)
endforeach

found = run_command('sh', '-c', 'cd "$1" && ls *_test.c */*_test.c', 'sh', meson.current_source_dir(),
  check: true).stdout().strip().split('\n')
foreach file : found
  if file.replace('_test.c', '') not in sim_tests
    error('tests/sim/' + file + ' is not listed in tests/sim/meson.build')
  endif
endforeach

# Whole runs, judged by the oracle. `./dev test` leaves the suite 'runs' to CI.
run_seeds = find_program('run_seeds')
if not is_sanitized # tests/run compares such a build with a plain one
  test('sim_determinism', run_seeds, suite: ['sim', 'runs'], timeout: 300, depends: sim_exe,
    args: ['--sim', sim_exe, '--twice'])
endif
# Takes every processor; a failure takes another minute, to be made smaller.
test('sim_fresh_seeds', run_seeds, suite: ['sim', 'runs'], timeout: 300, is_parallel: false, priority: -10,
  depends: sim_exe, args: ['--sim', sim_exe, '--fresh'])

# Scenarios: who fails when, and what must hold (scenarios/README.md).
# One process, and the longest that computes: begun last, it would leave a processor idle.
test('sim_scenarios', sim_exe, args: meson.current_source_dir() / 'scenarios', suite: ['sim', 'runs'],
  timeout: 600, priority: 20,
  env: {'LSAN_OPTIONS': 'print_suppressions=0:suppressions=' + meson.current_source_dir() / 'leaks.txt'})
