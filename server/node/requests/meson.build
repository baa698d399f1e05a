node_requests_lib = static_library('node_requests',
  'audience.c', 'awaited.c', 'backup.c', 'changes.c', 'deposed.c', 'ended.c', 'forward.c', 'frozen.c', 'group_commit.c', 'known_scripts.c',
  'lane.c', 'large_write.c', 'long_script.c', 'ops.c', 'outcomes.c', 'readers.c', 'reads.c', 'ready.c', 'requests.c', 'script_calls.c', 'scripts.c',
  'streams.c', 'users.c', 'waiting.c',
  'waits.c', 'wanted.c',
  include_directories: root_inc)
