cache_core_lib = static_library('waggle_cache_core',
  'catalog.cpp',
  'checked_chunks.cpp',
  'error.cpp',
  'eviction.cpp',
  'holds.cpp',
  'journal.cpp',
  'keepers.cpp',
  'pin_table.cpp',
  'store_paths.cpp',
  include_directories: src_include, override_options: core_options, implicit_include_directories: false,
  dependencies: [base_dep, xxhash_dep])
cache_core_dep = declare_dependency(link_with: cache_core_lib, dependencies: base_dep)

cache_lib = static_library('waggle_cache',
  'io/damaged_blob_driver.cpp',
  'io/file_ops_driver.cpp',
  'io/new_blob_driver.cpp',
  'io/partial_driver.cpp',
  'io/store_driver.cpp',
  'io/store_files_driver.cpp',
  'io/store_recovery_driver.cpp',
  include_directories: src_include, override_options: core_options, implicit_include_directories: false,
  dependencies: [cache_core_dep, threads_dep])
cache_dep = declare_dependency(link_with: cache_lib, dependencies: [cache_core_dep, threads_dep])

watch_lib = static_library('waggle_cache_watch', 'io/content_store_driver.cpp',
  implicit_include_directories: false, dependencies: [cache_dep, asio_dep])
watch_dep = declare_dependency(link_with: watch_lib, dependencies: [cache_dep, asio_dep])
