bucket_sources += files(
  'object_source_driver.cpp',
  'object_version.cpp',
  'object_versions_driver.cpp',
  'piece_reader_driver.cpp',
  'segment_body_driver.cpp',
  'segment_fetches_driver.cpp',
  'shared_objects_driver.cpp',
)
