# Agreement on one log. Pure: see tests/check_layers.
raft_lib = static_library('raft',
  'barred.c', 'candidate.c', 'change.c', 'disks.c', 'diverged.c', 'durable.c', 'follower.c',
  'leader.c', 'lease.c', 'log.c', 'members.c', 'names.c', 'pause.c', 'quorum.c', 'raft.c', 'reads.c', 'snapshot.c',
  include_directories: root_inc)
