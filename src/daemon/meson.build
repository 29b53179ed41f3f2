# Builds a node and its control, and runs them.
daemon_lib = static_library('waggle_daemon',
  'daemon_driver.cpp',
  override_options: control_options, implicit_include_directories: false,
  dependencies: [control_dep])
daemon_dep = declare_dependency(link_with: daemon_lib, dependencies: [control_dep])
