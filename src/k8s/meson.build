# Optional at run time: events on the own pod, join hints from EndpointSlices, and watches.
k8s_sources = files(
  'api_driver.cpp',
  'endpoint_slice.cpp',
  'error.cpp',
  'label_selector.cpp',
  'list_watch.cpp',
  'node_zone.cpp',
  'own_node.cpp',
  'pod_events.cpp',
  'pod_identity.cpp',
)
