# The command line for users and operators, and its man page and shell completions, which are made from
# the table of commands.
edit_dep = dependency('libedit', required: false) # optional: it edits typed lines
cli_lib = static_library('cli', edit_dep.found() ? 'terminal/editor_libedit.c' : 'terminal/editor_plain.c',
  'arguments.c', 'cli.c', 'commands.c', 'repl.c', 'syntax.c',
  'bench/bench.c', 'bench/samples.c',
  'cluster/admin_client.c', 'cluster/backup.c', 'cluster/check.c', 'cluster/chown.c', 'cluster/compare.c',
  'cluster/member.c', 'cluster/recover.c', 'cluster/user.c',
  'export/export.c', 'export/import.c',
  'help/help.c',
  'keys/keys.c', 'keys/read_collection.c', 'keys/read_stream.c', 'keys/scan.c', 'keys/watch.c',
  'net/addresses.c', 'net/connection.c',
  'resp/pace.c', 'resp/resp_client.c', 'resp/word_list.c',
  'secure/authority.c', 'secure/closing.c', 'secure/folder.c', 'secure/make.c', 'secure/names.c',
  'secure/status.c', 'secure/steps.c',
  'status/ask.c', 'status/cluster.c', 'status/facts.c', 'status/judge.c', 'status/links.c', 'status/screen.c',
  'status/status.c', 'status/status_json.c', 'status/survey.c', 'status/top.c',
  'terminal/columns.c', 'terminal/escape.c', 'terminal/line_reader.c', 'terminal/progress.c',
  c_args: '-D_GNU_SOURCE', # mkostemps(), realpath()
  include_directories: root_inc, dependencies: edit_dep)
cli_libs = [cli_lib] + node_libs + [tls_engine_lib, os_lib]

cli_exe = executable('raftkv', 'main.c',
  include_directories: root_inc, link_with: cli_libs, dependencies: [cjson_dep, aio_dep, openssl_dep],
  install: true)

pages_exe = executable('raftkv-pages', 'help/completion.c', 'help/man_page.c', 'help/generate.c',
  include_directories: root_inc, link_with: cli_libs, dependencies: [cjson_dep, aio_dep, openssl_dep])
cli_pages = []
foreach page : [['man', 'raftkv.1', get_option('mandir') / 'man1'],
                ['bash', 'raftkv.bash', get_option('datadir') / 'bash-completion' / 'completions'],
                ['zsh', '_raftkv', get_option('datadir') / 'zsh' / 'site-functions'],
                ['fish', 'raftkv.fish', get_option('datadir') / 'fish' / 'vendor_completions.d']]
  cli_pages += custom_target(page[1], output: page[1], command: [pages_exe, page[0]], capture: true,
    install: true, install_dir: page[2])
endforeach
