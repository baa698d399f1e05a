# Each has two files of its name: its ops in types/, and its commands in server/client/redis/commands/.
kv_types = [
  'acl', 'bitfield', 'bitmap', 'db', 'expire', 'hash', 'hyperloglog', 'keys', 'lcs', 'list', 'pubsub', 'scan',
  'set', 'stream', 'stream_group', 'string', 'zset',
]
type_sources = []
foreach type : kv_types
  type_sources += 'types' / type + '.c'
endforeach

# The replicated state machine. Pure: see tests/check_layers.
kv_lib = static_library('kv',
  'base/array.c', 'base/decimal.c', 'base/glob.c', 'base/memory.c', 'base/siphash.c', 'base/slab.c',
  'base/slot.c',
  'collection/builder.c', 'collection/collection.c', 'collection/pages.c', 'collection/set_builder.c',
  'collection/decode.c', 'collection/stream_layout.c', 'collection/tree.c', 'collection/tree_search.c',
  'store/change_feed.c', 'store/chunk_hash.c', 'store/clear.c', 'store/digest.c', 'store/expiry_heap.c',
  'store/image.c', 'store/item.c', 'store/keyspace.c', 'store/lifecycle.c', 'store/load.c', 'store/notify.c',
  'store/prefetch.c', 'store/save.c', 'store/sweep.c', 'store/table.c',
  'op/context.c', 'op/cost.c', 'op/events.c', 'op/key.c', 'op/op.c', 'op/opened.c', 'op/work.c',
  'types/elements.c', 'types/elements_cost.c', 'types/increment.c', 'types/set_algebra.c',
  'types/stream_changes.c', 'types/stream_field_names.c', 'types/stream_info.c', 'types/stream_pel.c',
  'types/stream_read_group.c', 'types/stream_reply.c', 'types/stream_state.c',
  type_sources,
  'dispatch.c', 'held.c', 'multi.c', 'record.c',
  'overlay/frozen.c', 'overlay/overlay.c', 'overlay/overlay_replay.c', 'overlay/overlay_scan.c',
  include_directories: root_inc)
