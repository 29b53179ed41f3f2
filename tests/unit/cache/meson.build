unit_programs += {'cache': {'sources': files(
  'catalog_test.cpp',
  'checked_chunks_test.cpp',
  'eviction_test.cpp',
  'journal_test.cpp',
  'keepers_test.cpp',
  'pin_table_test.cpp',
  'store_paths_test.cpp',
  'io/memory_file_ops.cpp',
  'io/store_fault_test.cpp',
  'io/store_model_test.cpp',
  'io/store_recovery_test.cpp',
  'io/store_test.cpp',
), 'dependencies': [cache_dep]}}
