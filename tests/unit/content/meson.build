test('content', executable('unit_content',
  'collective_fetch_test.cpp',
  override_options: unit_options, dependencies: [test_cluster_dep, loopback_dep, unit_deps]), timeout: 180)
