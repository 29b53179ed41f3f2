xxh3_libs = []
foreach set : host_machine.cpu_family() == 'x86_64' ? ['avx2', 'avx512f'] : []
  # GCC 12 warns about its own AVX-512 header.
  xxh3_libs += static_library('xxh3_' + set, 'xxh3_vectors.cpp', cpp_args: ['-m' + set, '-Wno-uninitialized'],
    override_options: ['optimization=2', 'unity=off', 'b_sanitize=none'], include_directories: src_include,
    implicit_include_directories: false, dependencies: xxhash_dep)
endforeach
cache_lib = static_library('waggle_cache',
  'catalog.cpp',
  'checked_chunks.cpp',
  'error.cpp',
  'eviction.cpp',
  'holds.cpp',
  'journal.cpp',
  'keepers.cpp',
  'pin_table.cpp',
  'segment_owners.cpp',
  'slice_table.cpp',
  'store_paths.cpp',
  'io/damaged_blob_driver.cpp',
  'io/disk_set_driver.cpp',
  'io/file_ops_driver.cpp',
  'io/new_blob_driver.cpp',
  'io/partial_driver.cpp',
  'io/store_driver.cpp',
  'io/store_files_driver.cpp',
  'io/store_recovery_driver.cpp',
  'io/write_back_driver.cpp',
  link_with: xxh3_libs, override_options: core_options + request_options, implicit_include_directories: false,
  dependencies: [base_dep, xxhash_dep, threads_dep])
cache_dep = declare_dependency(link_with: cache_lib, dependencies: [base_dep, threads_dep])
cache_watch_sources = files('io/content_store_driver.cpp')
