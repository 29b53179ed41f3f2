# Directories of files: their manifests, their writer and mount points.
trees_sources = files(
  'blob_files_driver.cpp',
  'file_filter.cpp',
  'file_hasher_driver.cpp',
  'file_marks_driver.cpp',
  'file_names.cpp',
  'local_copies_driver.cpp',
  'mount_point_driver.cpp',
  'mount_tables_driver.cpp',
  'tree_layers_driver.cpp',
  'staged_file_driver.cpp',
  'tree_guard.cpp',
  'tree_manifest.cpp',
  'tree_rights_driver.cpp',
  'tree_writer_driver.cpp',
)
