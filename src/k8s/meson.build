# Optional at run time: events on the own pod and join hints from EndpointSlices.
k8s_sources = files(
  'api_driver.cpp',
  'endpoint_slice.cpp',
  'error.cpp',
  'node_zone.cpp',
  'own_node.cpp',
  'pod_events.cpp',
  'pod_identity.cpp',
)
