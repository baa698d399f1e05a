node_lib = static_library('node',
  'apply.c', 'breath.c', 'clock.c', 'disk.c', 'effects.c', 'latency.c', 'load_state.c', 'memory.c',
  'messages.c',
  'encryption.c', 'offline.c', 'ports.c', 'promise.c', 'reload.c', 'rules.c', 'start.c', 'survivor.c', 'text.c',
  'troubles.c', 'turn.c',
  include_directories: root_inc)

# Each folder may use only the folders below it (tests/check_layers).
subdir('report')
subdir('requests')
subdir('snapshots')
subdir('members')
node_room_libs = [node_report_lib, node_requests_lib, node_snapshots_lib, node_members_lib]
