# One program for each module. What it links is what it may touch.
storage_libs = [storage_lib, leaf_lib]
linux_libs = [reactor_lib, leaf_lib, os_lib]
tls_libs = [tls_lib, tls_engine_lib]
raft_cluster = static_library('raft_cluster', 'raft_cluster.c', 'raft_rules.c',
  '../sim/rules/raft_check.c', '../sim/rules/raft_names.c', '../sim/rules/voters.c', include_directories: root_inc,
  link_with: raft_lib)
raft_bench = static_library('raft_bench', 'raft_bench.c', include_directories: root_inc,
  dependencies: check_dep, link_with: raft_cluster)
storage_fixture = static_library('storage_fixture', 'storage_fixture.c', 'storage_os.c',
  '../sim/machine/disk.c', '../sim/machine/disk_file.c', '../sim/machine/random.c', '../sim/machine/timeline.c',
  '../sim/machine/trace.c',
  include_directories: root_inc, dependencies: check_dep, link_with: storage_libs)
kv_twin = static_library('kv_twin', 'kv_naive.c', 'kv_twin.c', 'kv_twin_op.c', 'kv_twin_elements.c', 'kv_twin_lists.c', 'kv_twin_samples.c',
  'kv_twin_scores.c', 'kv_twin_streams.c', 'kv_twin_groups.c',
  include_directories: root_inc,
  dependencies: check_dep, link_with: kv_lib)
kv_op_text = static_library('kv_op_text', 'kv_op_text.c', include_directories: root_inc,
  dependencies: check_dep, link_with: kv_lib)
peer_hosts = static_library('peer_hosts', 'peer_hosts.c', include_directories: root_inc,
  dependencies: check_dep, link_with: peer_lib)

unit_tests = {
  'admin_port': [admin_lib, tls_libs, linux_libs],
  'cli_arguments': [cli_libs],
  'cli_columns': [cli_libs],
  'cli_escape': [cli_libs],
  'cli_judge': [cli_libs],
  'cli_line_reader': [cli_libs],
  'cli_screen': [cli_libs],
  'cli_secure': [cli_libs],
  'client': [client_lib, tls_libs, kv_lib, linux_libs],
  'config': [config_lib, leaf_lib, os_lib],
  'crc32c': [leaf_lib],
  'durations': [leaf_lib],
  'entry': [leaf_lib],
  'error': [leaf_lib],
  'forward_codec': [client_lib, kv_lib, leaf_lib],
  'frame': [peer_lib, leaf_lib],
  'heap': [leaf_lib],
  'http': [admin_lib],
  'kv_array': [kv_lib],
  'kv_bounds': [kv_lib],
  'kv_changes': [kv_lib],
  'kv_clear': [kv_lib],
  'kv_collection': [kv_lib],
  'kv_cost': [kv_lib],
  'kv_databases': [kv_lib],
  'kv_decimal': [kv_lib],
  'kv_elements': [kv_lib],
  'kv_expiry': [kv_lib],
  'kv_glob': [kv_lib],
  'kv_hyperloglog': [kv_lib],
  'kv_image': [kv_lib],
  'kv_item': [kv_lib],
  'kv_load': [kv_twin, kv_lib],
  'kv_held': [kv_op_text, kv_lib],
  'kv_memory': [kv_op_text, kv_lib],
  'kv_op': [kv_op_text, kv_lib],
  'kv_overlay': [kv_op_text, kv_twin, kv_lib],
  'kv_record': [kv_lib],
  'kv_reload': [kv_twin, kv_lib],
  'kv_save': [kv_lib],
  'kv_scan': [kv_lib],
  'kv_siphash': [kv_lib],
  'kv_slab': [kv_lib],
  'kv_slot': [kv_lib],
  'kv_steps': [kv_lib],
  'kv_store': [kv_lib],
  'kv_streams': [kv_lib],
  'kv_table': [kv_lib],
  'kv_twin': [kv_twin, kv_lib],
  'kv_twin_op': [kv_twin, kv_lib],
  'kv_users': [kv_lib],
  'kv_work': [kv_lib],
  'listener': [linux_libs],
  'logger': [leaf_lib],
  'members': [leaf_lib, raft_lib],
  'memory_limit': [os_lib],
  'node_blocked_keys': [node_requests_lib, kv_lib, leaf_lib],
  'node_clock': [node_lib],
  'node_image': [storage_fixture, node_snapshots_lib, node_members_lib, storage_libs, kv_lib],
  'node_in_doubt': [node_libs, tls_engine_lib, os_lib],
  'node_terms': [node_members_lib],
  'options': [config_lib, leaf_lib, os_lib],
  'os_linux': [os_lib],
  'peer': [peer_hosts, peer_lib, tls_libs, linux_libs],
  'peer_bulk': [peer_hosts, peer_lib, tls_libs, linux_libs],
  'peer_pieces': [peer_hosts, peer_lib, tls_libs, linux_libs],
  'peer_window': [peer_lib],
  'process': [os_lib],
  'quorum': [raft_lib],
  'raft_barred': [raft_bench, raft_cluster, raft_lib],
  'raft_cases': [raft_bench, raft_cluster, raft_lib],
  'raft_disks': [raft_bench, raft_cluster, raft_lib],
  'raft_diverged': [raft_bench, raft_cluster, raft_lib],
  'raft_lease': [raft_bench, raft_cluster, raft_lib],
  'raft_members': [raft_bench, raft_cluster, raft_lib],
  'raft_pause': [raft_bench, raft_cluster, raft_lib],
  'raft_random': [raft_cluster, raft_lib],
  'raft_reads': [raft_bench, raft_cluster, raft_lib],
  'raft_snapshot': [raft_bench, raft_cluster, raft_lib],
  'reactor': [linux_libs],
  'resp': [client_lib, kv_lib],
  'sha256': [leaf_lib],
  'storage': [storage_fixture, storage_libs],
  'storage_address': [storage_fixture, storage_libs],
  'storage_backup': [storage_fixture, storage_libs],
  'storage_base': [storage_fixture, storage_libs],
  'storage_cache': [storage_fixture, storage_libs],
  'storage_compact': [storage_fixture, storage_libs],
  'storage_crash': [storage_fixture, storage_libs],
  'storage_cut': [storage_fixture, storage_libs],
  'storage_full': [storage_fixture, storage_libs],
  'storage_heal': [storage_fixture, storage_libs],
  'storage_lock': [storage_fixture, storage_libs],
  'storage_members': [storage_fixture, storage_libs],
  'storage_positions': [storage_libs],
  'storage_promise': [storage_fixture, storage_libs],
  'storage_receive': [storage_fixture, storage_libs],
  'storage_recover': [storage_fixture, storage_libs],
  'storage_refuse': [storage_fixture, storage_libs],
  'storage_reuse': [storage_fixture, storage_libs],
  'storage_salvage': [storage_fixture, storage_libs],
  'storage_snapshot': [storage_fixture, storage_libs],
  'storage_verify': [storage_fixture, storage_libs],
  'syntax': [client_lib, tls_libs, kv_lib, linux_libs],
  'text': [client_lib],
  'text_operator': [client_lib],
}
if openssl_dep.found()
  unit_tests += {'peer_tls': [peer_hosts, peer_lib, tls_libs, linux_libs], 'tls': [tls_libs, linux_libs]}
endif

script_tests = {
  'script': [kv_op_text, script_lib, client_lib, kv_lib, leaf_lib],
  'script_isolation': [script_lib, client_lib, kv_lib, leaf_lib],
  'script_library': [script_lib, client_lib, kv_lib, leaf_lib],
  'script_without_cjson': [script_lib, client_lib, kv_lib, leaf_lib],
}
if lua_dep.found()
  unit_tests += script_tests
endif

# Tests that make many thousand simulated disks spend nine tenths of their time in page faults where
# glibc gives freed memory back to the system at once. Elsewhere these say nothing.
keep_memory = {'MALLOC_TRIM_THRESHOLD_': '1000000000', 'MALLOC_MMAP_THRESHOLD_': '1000000000',
  'MALLOC_TOP_PAD_': '67108864'}

# Those that use up descriptors have a process for each test even where others do not (forked.h):
# valgrind has too few for all of them together.
keep_forks = {'client': {'CK_FORK': 'yes'}, 'peer': {'CK_FORK': 'yes'}}

listed = ['raft_scenario', 'spawner', 'peer_tls', 'tls'] + script_tests.keys()
hunters = [] # those that planted bugs go into, if there are any (tests/mutants/)
# These tests count the calls of some functions.
wrapped = {
  'kv_cost': ['-Wl,--wrap=collection_cut', '-Wl,--wrap=collection_remove'],
  'kv_elements': ['-Wl,--wrap=collection_get'],
  'tls': ['-Wl,--wrap=SSL_new', '-Wl,--wrap=SSL_free_buffers', '-Wl,--wrap=OpenSSL_version_num'],
}
foreach name, libs : unit_tests
  listed += name
  planted = []
  if name.startswith('raft_') or name == 'quorum'
    planted = mutant_unit_libs['raft']
  elif name.startswith('storage') and libs.contains(storage_fixture)
    planted = mutant_unit_libs['storage']
  elif libs.contains(kv_twin) or name in ['kv_collection', 'kv_elements', 'kv_streams']
    planted = mutant_unit_libs['kv']
  elif name == 'node_clock'
    planted = mutant_unit_libs['clock']
  elif name in ['tls', 'client']
    planted = mutant_unit_libs[name]
  endif
  program = executable(name + '_test', name + '_test.c',
    include_directories: root_inc, link_with: libs,
    link_whole: planted, override_options: test_options,
    c_args: name.startswith('script') ? script_args : [],
    link_args: wrapped.get(name, []),
    dependencies: [check_dep, cjson_dep, aio_dep, openssl_dep] + (name.startswith('script') ? script_deps : []))
  if planted != []
    hunters += program
  endif
  test(name, program, suite: 'unit', timeout: 120,
    env: name.startswith('storage') ? keep_memory : keep_forks.get(name, {}))
endforeach

# Scenarios: text files, each run by name. `./dev test --rewrite` writes their lower halves anew.
raft_scenario = executable('raft_scenario_test', 'raft_scenario_test.c', 'raft_scenario.c',
  'raft_scenario_print.c',
  include_directories: root_inc, link_with: [raft_cluster, raft_lib],
  link_whole: mutant_unit_libs['raft'], dependencies: check_dep)
hunters += raft_scenario
test('raft_scenario', raft_scenario, suite: 'unit',
  args: [meson.current_source_dir() / 'scenarios'])

# The spawner: its pure parts, then the real program over small scripts.
spawner_unit = executable('spawner_test', 'spawner_test.c',
  '../../spawner/arguments.c', '../../spawner/backoff.c', '../../spawner/lines.c',
  '../../spawner/plan.c',
  include_directories: root_inc, link_with: [config_lib, leaf_lib, os_lib],
  dependencies: [check_dep, cjson_dep, aio_dep])
test('spawner', spawner_unit, suite: 'unit')
test('spawner_process', python, suite: 'system', timeout: 120,
  args: [files('spawner_test.py'), spawner_exe], depends: spawner_exe)

# Whichever this build does not use must compile too.
static_library('cli_editor', '../../cli/terminal/editor_plain.c', include_directories: root_inc)
static_library('tls_without', '../../server/tls/without.c', include_directories: root_inc)

test('cli_pages', python, suite: 'unit',
  args: [files('cli_pages_test.py'), meson.project_build_root() / 'cli'], depends: cli_pages)

found = run_command('sh', '-c', 'cd "$1" && ls *_test.c', 'sh', meson.current_source_dir(),
  check: true).stdout().strip().split('\n')
foreach file : found
  if file.replace('_test.c', '') not in listed
    error('tests/unit/' + file + ' is in no list of tests/unit/meson.build')
  endif
endforeach
