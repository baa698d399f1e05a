node_report_lib = static_library('node_report',
  'admin.c', 'digests.c', 'health.c', 'metrics.c', 'overview.c', 'readyz.c', 'service.c',
  'status.c', 'summary.c',
  include_directories: root_inc)
