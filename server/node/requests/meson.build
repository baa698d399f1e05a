node_requests_lib = static_library('node_requests',
  'acl.c', 'admission.c', 'backup.c', 'reconfigure.c', 'dispatch.c', 'fail_pending.c', 'freeze.c',
  'group_commit.c', 'large_write.c', 'numsub.c', 'pending.c', 'pending_list.c', 'reply.c',
  'blocking/blocked_clients.c', 'blocking/blocked_keys.c', 'blocking/deliver.c', 'blocking/held_pops.c',
  'blocking/leader_queue.c', 'blocking/wake.c', 'blocking/xread.c',
  'forward/in_doubt.c', 'forward/queue.c', 'forward/receiver.c', 'forward/sender.c', 'forward/step_down.c',
  'reads/expired_keys.c', 'reads/read_index.c', 'reads/serve.c',
  'scripts/eval.c', 'scripts/long_script.c', 'scripts/redis_call.c', 'scripts/script_cache.c',
  include_directories: root_inc)
