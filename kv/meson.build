# The replicated state machine. Pure: see tests/check_layers.
kv_lib = static_library('kv',
  'base/array.c', 'types/bitmap.c', 'collection/builder.c', 'op/op.c', 'types/stream_changes.c', 'store/change_feed.c', 'types/db.c', 'collection/collection.c',
  'op/record.c', 'types/lcs.c', 'op/cost.c',
  'base/decimal.c', 'store/digest.c', 'overlay/overlay.c', 'overlay/overlay_scan.c', 'types/elements.c', 'types/expire.c', 'store/expiry_heap.c',
  'types/bitfield.c', 'store/frozen.c', 'base/glob.c', 'types/stream_info.c', 'types/stream_read_group.c', 'types/stream_group.c', 'base/siphash.c', 'store/image.c', 'store/item.c', 'op/context.c', 'types/keys.c', 'store/keyspace.c', 'types/list.c',
  'store/load.c',
  'collection/set_builder.c', 'base/memory.c', 'types/increment.c', 'store/notify.c', 'collection/pages.c', 'store/chunk_hash.c', 'store/prefetch.c', 'store/save.c', 'types/scan.c', 'types/set.c',
  'base/slab.c', 'base/slot.c', 'types/zset.c', 'collection/stream_layout.c', 'types/stream_field_names.c', 'types/stream.c', 'types/string.c', 'store/sweep.c', 'store/table.c', 'multi.c', 'collection/tree.c',
  'types/acl.c', 'op/work.c',
  include_directories: root_inc)
