objects_lib = static_library('waggle_objects',
  override_options: core_options, implicit_include_directories: false, dependencies: [content_dep, xxhash_dep])
objects_dep = declare_dependency(link_with: objects_lib, dependencies: [content_dep, xxhash_dep])
