# The linearizability checker: a library for the simulator, and a program for recorded histories.
linear_lib = static_library('linear', 'linear.c', 'linear_search.c', 'linear_together.c',
  'linear_versions.c', 'linear_words.c', 'history.c', 'names.c', include_directories: root_inc)
histcheck_exe = executable('histcheck', 'histcheck.c', include_directories: root_inc,
  link_with: linear_lib)

histcheck_test = executable('histcheck_test', 'histcheck_test.c', 'naive.c', 'recording.c',
  include_directories: root_inc, link_with: linear_lib, dependencies: check_dep)
test('histcheck', histcheck_test, suite: 'unit', timeout: 300)

# Histories with known verdicts: small ones of our own, and those of other stores in RAFTKV_HISTORIES.
test('histcheck_examples', python, suite: 'unit', timeout: 300, depends: histcheck_exe,
  args: [files('histories_test.py'), histcheck_exe, meson.current_source_dir() / 'examples'])
test('histcheck_histories', python, suite: 'unit', timeout: 300, depends: histcheck_exe,
  args: [files('histories_test.py'), histcheck_exe])
