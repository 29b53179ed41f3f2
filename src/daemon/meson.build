# Builds a node and its control, and runs them. They are one library, because both include most headers of the node.
daemon_lib = static_library('waggle_daemon', control_sources, 'daemon_driver.cpp', 'process_driver.cpp',
  override_options: control_options, implicit_include_directories: false, dependencies: [control_core_dep, declared_dep])
publications_lib = static_library('waggle_publications', publication_sources,
  override_options: request_options, implicit_include_directories: false, dependencies: [control_core_dep, node_dep, zstd_dep])
daemon_dep = declare_dependency(link_with: [daemon_lib, publications_lib, version_lib], dependencies: [control_core_dep, declared_dep])
