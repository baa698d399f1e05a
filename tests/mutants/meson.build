# Copies of some sources with bugs planted. Linked into the simulator before the libraries, they take
# the place of the objects that they are copies of; and those of raft/, of server/storage/, of kv/, of the log clock,
# of server/tls/ and of server/client/ into unit programs of these parts. No other program ever gets them.
mutant_sources = []
mutant_args = []
mutant_unit_libs = {'raft': [], 'storage': [], 'kv': [], 'clock': [], 'tls': [], 'client': []}
if get_option('mutants')
  if get_option('buildtype') == 'release'
    error('a release has no planted bugs: leave mutants=false')
  endif
  plant = find_program('plant')
  import('fs').read('mutants.txt') # another list: configure anew, there may be other files in it
  names = []
  foreach file : run_command(plant, '--files', check: true).stdout().strip().split('\n')
    names += file.replace('/', '_')
  endforeach
  mutant_sources = custom_target('mutants', output: names + ['names.h'],
    command: [plant, '--to', '@OUTDIR@'], depend_files: 'mutants.txt', build_always_stale: true)
  mutant_args = ['-include', meson.current_source_dir() / 'active.h']
  foreach part, folder : {'raft': 'raft_', 'storage': 'server_storage_', 'kv': 'kv_',
      'clock': 'server_node_clock', 'tls': 'server_tls_', 'client': 'server_client_'}
    sources = ['by_environment.c', '../sim/mutant_some.c', mutant_sources[names.length()]]
    number = 0
    foreach name : names
      if name.startswith(folder)
        sources += mutant_sources[number]
      endif
      number += 1
    endforeach
    mutant_unit_libs += {part: [static_library('mutant_' + part, sources, c_args: mutant_args,
      include_directories: root_inc)]}
  endforeach
endif

# A script of its own, and not python with an argument: tests/run runs programs under valgrind.
if not is_sanitized
  test('plant', find_program('plant_test.py'), suite: 'unit', timeout: 120)
endif
