# The replicated state machine. Pure: see tests/check_layers.
kv_lib = static_library('kv',
  'array.c', 'bits.c', 'builder.c', 'call.c', 'change_reads.c', 'changes.c', 'clear.c', 'collection.c',
  'command.c', 'common.c', 'cost.c',
  'decimal.c', 'digest.c', 'draft.c', 'draft_search.c', 'elements.c', 'expiries.c', 'expiry.c',
  'fields.c', 'frozen.c', 'glob.c', 'group_info.c', 'group_reads.c', 'groups.c', 'hash.c', 'image.c', 'item.c', 'job.c', 'keys.c', 'kv.c', 'lists.c',
  'load.c',
  'members.c', 'memory.c', 'numbers.c', 'observe.c', 'pages.c', 'parts.c', 'prefetch.c', 'save.c', 'scan.c', 'sets.c',
  'slab.c', 'slot.c', 'sorted_sets.c', 'stream_elements.c', 'stream_fields.c', 'streams.c', 'strings.c', 'sweep.c', 'table.c', 'together.c', 'tree.c',
  'users.c', 'work.c',
  include_directories: root_inc)
