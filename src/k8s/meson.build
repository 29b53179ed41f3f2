# Optional at run time: events on the own pod and join hints from EndpointSlices.
k8s_core_lib = static_library('waggle_k8s_core',
  'endpoint_slice.cpp',
  'error.cpp',
  'pod_events.cpp',
  'pod_identity.cpp',
  override_options: control_options, implicit_include_directories: false, dependencies: [base_dep, json_dep])
k8s_core_dep = declare_dependency(link_with: k8s_core_lib, dependencies: [base_dep, json_dep])
k8s_lib = static_library('waggle_k8s', 'api_driver.cpp',
  override_options: control_options, implicit_include_directories: false, dependencies: [k8s_core_dep, asio_dep])
k8s_dep = declare_dependency(link_with: k8s_lib, dependencies: [k8s_core_dep, asio_dep])
