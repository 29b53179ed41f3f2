unit_programs += {'content': {'sources': files(
  'collective_fetch_test.cpp',
  'tail_guard_test.cpp',
  'segments/object_version_test.cpp',
  'segments/read_ahead_quota_test.cpp',
  'versions/version_table_test.cpp',
), 'dependencies': [test_cluster_dep, loopback_dep]}}
