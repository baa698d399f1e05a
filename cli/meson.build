# The command line for users and operators, and its man page and shell completions, which are made from
# the table of commands.
edit_dep = dependency('libedit', required: false) # optional: it edits typed lines
cli_lib = static_library('cli', edit_dep.found() ? 'editor_libedit.c' : 'editor_plain.c',
  'arguments.c', 'backup.c', 'bench.c', 'check.c', 'cli.c', 'collection.c', 'columns.c', 'command.c',
  'connection.c', 'data.c', 'escape.c', 'export.c', 'hash.c', 'help.c', 'import.c',
  'line_reader.c', 'lines.c', 'member.c', 'new_cluster.c', 'operator.c', 'owner.c',
  'pace.c', 'places.c', 'progress.c',
  'samples.c', 'store.c', 'stream_parts.c', 'user.c', 'walk.c', 'watch.c', 'words.c',
  'secure/authority.c', 'secure/closing.c', 'secure/folder.c', 'secure/make.c', 'secure/names.c',
  'secure/status.c', 'secure/steps.c',
  'status/ask.c', 'status/cluster.c', 'status/facts.c', 'status/judge.c', 'status/links.c',
  'status/screen.c', 'status/status.c', 'status/status_json.c', 'status/survey.c', 'status/top.c',
  c_args: '-D_GNU_SOURCE', # mkostemps(), realpath()
  include_directories: root_inc, dependencies: edit_dep)
cli_libs = [cli_lib] + node_libs + [tls_engine_lib, os_lib]

cli_exe = executable('raftkv', 'main.c',
  include_directories: root_inc, link_with: cli_libs, dependencies: [cjson_dep, aio_dep, openssl_dep],
  install: true)

pages_exe = executable('raftkv-pages', 'completion.c', 'manual.c', 'pages.c',
  include_directories: root_inc, link_with: cli_libs, dependencies: [cjson_dep, aio_dep, openssl_dep])
cli_pages = []
foreach page : [['man', 'raftkv.1', get_option('mandir') / 'man1'],
                ['bash', 'raftkv.bash', get_option('datadir') / 'bash-completion' / 'completions'],
                ['zsh', '_raftkv', get_option('datadir') / 'zsh' / 'site-functions'],
                ['fish', 'raftkv.fish', get_option('datadir') / 'fish' / 'vendor_completions.d']]
  cli_pages += custom_target(page[1], output: page[1], command: [pages_exe, page[0]], capture: true,
    install: true, install_dir: page[2])
endforeach
