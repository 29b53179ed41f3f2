unit_programs += {'objects': {'sources': files(
  'cluster_test.cpp',
  'format_test.cpp',
), 'dependencies': [objects_dep]}}
