# What an operator sees: metrics and the API, without sockets.
ops_sources = []
subdir('web')
ops_core_lib = static_library('waggle_ops_core', ops_sources,
  'activity_json.cpp',
  'commands.cpp',
  'http_api.cpp',
  'metrics.cpp',
  'redaction.cpp',
  override_options: control_options, implicit_include_directories: false, dependencies: [content_dep, json_dep, prometheus_dep])
ops_core_dep = declare_dependency(link_with: ops_core_lib, dependencies: [content_dep, json_dep, prometheus_dep])
