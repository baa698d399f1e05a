node_requests_lib = static_library('node_requests',
  'numsub.c', 'blocking/blocked_keys.c', 'backup.c', 'changes.c', 'forward/step_down.c', 'reads/expired_keys.c', 'forward/sender.c', 'freeze.c', 'group_commit.c', 'scripts/script_cache.c',
  'forward/queue.c', 'large_write.c', 'scripts/long_script.c', 'pending_list.c', 'forward/in_doubt.c', 'blocking/xread.c', 'reads/read_index.c', 'ready.c', 'dispatch.c', 'scripts/redis_call.c', 'scripts/eval.c',
  'forward/receiver.c', 'acl.c', 'pending.c',
  'blocking/blocked_clients.c', 'blocking/leader_queue.c',
  include_directories: root_inc)
