# The interfaces between protocol handlers, origins and the node.
content_lib = static_library('waggle_content',
  'blob_reader.cpp',
  'place.cpp',
  'segments/object_version.cpp',
  'versions/freshness.cpp',
  'versions/resolution.cpp',
  'versions/subject.cpp',
  'versions/version_table.cpp',
  implicit_include_directories: false, dependencies: http_core_dep)
content_dep = declare_dependency(link_with: content_lib, dependencies: http_core_dep)

# What the handlers share: responses with blobs, small blobs, and objects in segments.
content_driver_sources = files(
  'blob_answer_driver.cpp',
  'blob_reader_driver.cpp',
  'held_parts_driver.cpp',
  'small_blobs_driver.cpp',
  'segments/object_records_driver.cpp',
  'segments/object_source_driver.cpp',
  'segments/object_versions_driver.cpp',
  'segments/range_records_driver.cpp',
  'segments/segment_body_driver.cpp',
  'segments/segment_fetches_driver.cpp',
  'segments/segment_origin_driver.cpp',
  'segments/shared_objects_driver.cpp',
  'segments/short_body_driver.cpp',
  'segments/version_probe_driver.cpp',
)
