command_sources = []
foreach name : kv_types + [
  'client', 'command', 'connection', 'elements', 'info', 'multi', 'scripting', 'sentinel', 'stream_id',
]
  command_sources += files('redis/commands' / name + '.c')
endforeach
command_index = custom_target('command_index', input: command_sources, output: 'command_index.c',
  command: [find_program('redis/make_index.py'), '@OUTPUT@', '@INPUT@'])

client_lib = static_library('client',
  'accept.c', 'acl_log.c', 'authenticate.c', 'client.c', 'close.c', 'encode.c', 'forward_codec.c', 'frozen.c',
  'input.c', 'output.c', 'reply.c', 'tls_handshake.c', 'transport.c', 'user_changes.c',
  'auth/acl.c', 'auth/acl_categories.c', 'auth/password_file.c',
  'redis/arguments.c', 'redis/dispatch.c', 'redis/lookup.c', 'redis/node_reply.c', 'redis/protocol.c',
  'redis/receipts.c', 'redis/refusal_log.c', 'redis/reply.c', 'redis/resp.c', 'redis/resp_print.c', 'redis/retries.c',
  'redis/syntax.c',
  'redis/pubsub/keyspace_events.c', 'redis/pubsub/subscriptions.c',
  'text/admin.c', 'text/parse.c', 'text/print.c', 'text/wrong_protocol.c',
  command_sources, command_index,
  include_directories: root_inc)
