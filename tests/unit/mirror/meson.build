test('mirror', executable('unit_mirror',
  'access_table_test.cpp',
  'oci/client_challenge_test.cpp',
  'oci/image_test.cpp',
  'oci/oci_test.cpp',
  'oci/router_test.cpp',
  'overlaybd/blob_url_test.cpp',
  override_options: unit_options, dependencies: [mirror_core_dep, unit_deps]), protocol: 'exitcode')
test('mirror_driver', executable('unit_mirror_driver',
  'access_driver_test.cpp',
  'oci/oci_driver_test.cpp',
  'overlaybd/blobs_driver_test.cpp',
  override_options: unit_options, dependencies: [mirror_dep, loopback_dep, unit_deps]), protocol: 'exitcode', timeout: 120)
