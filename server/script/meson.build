# Lua 5.1 and its cjson, as Debian has them; others may lack the latter. -D_GNU_SOURCE: memmem().
script_sources = ['stored_reply.c', 'budget.c']
script_args = ['-D_GNU_SOURCE']
script_deps = []
lua_dep = dependency('lua5.1', 'lua-5.1', 'lua51', include_type: 'system', required: get_option('lua'))
if lua_dep.found()
  lua_cjson_dep = dependency('lua5.1-cjson', include_type: 'system', required: false)
  script_sources += [
    'bit.c', 'blocks.c', 'first_line.c', 'globals.c', 'json.c', 'json_encode.c', 'known.c', 'library.c',
    'msgpack.c', 'pattern.c', 'redis.c', 'run.c', 'struct.c',
  ]
  script_deps += [lua_dep, lua_cjson_dep, cc.find_library('m', required: false)]
  if lua_cjson_dep.found()
    script_args += ['-DSCRIPT_HAS_CJSON']
  else
    warning('lua5.1-cjson is missing: scripts that use cjson will fail, BullMQ\'s among them')
  endif
else
  script_sources += ['without.c']
  if get_option('lua').auto()
    warning('Lua 5.1 is missing: all scripts will fail')
  endif
endif
script_lib = static_library('script', script_sources, c_args: script_args,
  dependencies: script_deps, include_directories: root_inc)
