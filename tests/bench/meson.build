bench_exe = executable('raftkv-bench', 'raftkv_bench.c', 'histogram.c', 'load.c', c_args: '-D_GNU_SOURCE',
  include_directories: root_inc, dependencies: cjson_dep)
resp_load = executable('resp_load', 'resp_load.c', 'histogram.c', c_args: '-D_GNU_SOURCE',
  include_directories: root_inc)
turn_clock = shared_module('turn_clock', 'turn_clock.c', override_options: ['b_sanitize=none', 'b_coverage=false'])
kv_bench = executable('kv_bench', 'kv_bench.c', c_args: '-D_GNU_SOURCE', include_directories: root_inc,
  link_with: kv_lib)
kv_work_bench = executable('kv_work_bench', 'kv_work_bench.c', c_args: '-D_GNU_SOURCE',
  include_directories: root_inc, dependencies: check_dep, link_with: kv_lib)
slow_network = executable('slow_network', 'slow_network.c', c_args: '-D_GNU_SOURCE')
dl_dep = meson.get_compiler('c').find_library('dl', required: false)
# For turns.py: with it, a node tells how long its turns were.
turn_meter = shared_module('turn_meter', 'turn_meter.c', dependencies: dl_dep,
  override_options: ['b_sanitize=none', 'b_coverage=false'])
if not is_sanitized
  test('load', find_program('load_test.py'), args: bench_exe, suite: 'unit')
endif
