# The interfaces between protocol handlers, origins and the node.
content_lib = static_library('waggle_content',
  'blob_reader.cpp',
  'place.cpp',
  implicit_include_directories: false, dependencies: http_core_dep)
content_dep = declare_dependency(link_with: content_lib, dependencies: http_core_dep)
