ops_sources += files(
  'network_checks.cpp',
  'storage_checks.cpp',
  'upstream_checks.cpp',
)
