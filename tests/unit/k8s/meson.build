test('k8s', executable('unit_k8s',
  'endpoint_slice_test.cpp',
  'pod_events_test.cpp',
  'pod_identity_test.cpp',
  override_options: unit_options, dependencies: [k8s_core_dep, unit_deps]))
