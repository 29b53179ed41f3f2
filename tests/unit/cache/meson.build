test('cache', executable('unit_cache',
  'catalog_test.cpp', 'checked_chunks_test.cpp', 'eviction_test.cpp', 'journal_test.cpp', 'keepers_test.cpp', 'memory_file_ops.cpp', 'pin_table_test.cpp',
  'store_fault_test.cpp', 'store_model_test.cpp', 'store_paths_test.cpp', 'store_test.cpp',
  override_options: unit_options, dependencies: [cache_dep, unit_deps]), protocol: 'exitcode', timeout: 150)
