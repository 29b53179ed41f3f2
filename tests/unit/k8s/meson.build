unit_programs += {'k8s': {'sources': files(
  'endpoint_slice_test.cpp',
  'list_watch_test.cpp',
  'node_zone_test.cpp',
  'own_node_test.cpp',
  'pod_events_test.cpp',
  'pod_identity_test.cpp',
), 'dependencies': [node_dep]}}
