unit_programs += {'objects': {'sources': files(
  'table/cluster_test.cpp',
  'table/format_test.cpp',
  'table/operations_test.cpp',
  'table/ordering_test.cpp',
  'table/repair_test.cpp',
), 'dependencies': [object_table_dep]}}
unit_programs += {'s3': {'sources': files(
  's3/documents_test.cpp',
  's3/grant_test.cpp',
  's3/offline_listing_test.cpp',
  's3/requests_test.cpp',
  'stores/store_formats_test.cpp',
), 'dependencies': [handlers_dep]}}
