# Each module uses only those above it; ARCHITECTURE.md says which.
subdir('base')
subdir('http')
subdir('content')
subdir('gossip')
subdir('transfer')
subdir('cache')
subdir('mirror')
subdir('objects')
# Modules that include the same headers share a library, because each unity file spends seconds on them.
handlers_deps = [content_dep, http_dep, fmt_dep, xml_dep, xxhash_dep, zlib_dep]
handlers_lib = static_library('waggle_handlers', content_driver_sources, mirror_sources, objects_sources,
  override_options: request_options, implicit_include_directories: false, dependencies: [handlers_deps, json_dep])
handlers_dep = declare_dependency(link_with: handlers_lib, dependencies: handlers_deps)
subdir('cli')
subdir('csi')
subdir('k8s')
subdir('ops')
subdir('config')
subdir('node')
subdir('control')
subdir('daemon')
