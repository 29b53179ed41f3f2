unit_programs += {'objects': {'sources': files(
  'cluster_test.cpp',
  'format_test.cpp',
  'operations_test.cpp',
  'ordering_test.cpp',
  'repair_test.cpp',
), 'dependencies': [object_table_dep]}}
