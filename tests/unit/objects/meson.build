unit_programs += {'s3': {'sources': files(
  's3/documents_test.cpp',
  's3/grant_test.cpp',
  's3/offline_listing_test.cpp',
  's3/requests_test.cpp',
  'stores/azure_test.cpp',
  'stores/store_formats_test.cpp',
), 'dependencies': [handlers_dep]}}
