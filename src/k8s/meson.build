# Optional at run time: events on the own pod and join hints from EndpointSlices.
k8s_lib = static_library('waggle_k8s',
  'api_driver.cpp',
  'endpoint_slice.cpp',
  'error.cpp',
  'pod_events.cpp',
  'pod_identity.cpp',
  override_options: control_options, implicit_include_directories: false, dependencies: [base_dep, asio_dep, json_dep])
k8s_dep = declare_dependency(link_with: k8s_lib, dependencies: [base_dep, asio_dep, json_dep])
