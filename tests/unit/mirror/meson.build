test('mirror', executable('unit_mirror',
  'access_table_test.cpp', 'auth_challenge_test.cpp', 'blob_url_test.cpp', 'client_challenge_test.cpp', 'docker_config_test.cpp', 'host_policy_test.cpp', 'image_test.cpp', 'oci_test.cpp', 'proxy_test.cpp', 'range_test.cpp', 'registry_endpoint_test.cpp', 'repeat_request_test.cpp', 'router_test.cpp', 'token_cache_test.cpp', 'upstream_body_test.cpp', 'upstream_failures_test.cpp', 'upstream_pauses_test.cpp', 'url_test.cpp',
  override_options: unit_options, dependencies: [mirror_core_dep, unit_deps]), protocol: 'exitcode')
test('mirror_driver', executable('unit_mirror_driver',
  'access_driver_test.cpp', 'blobs_driver_test.cpp', 'credential_helper_driver_test.cpp', 'file_lanes_driver_test.cpp', 'http_server_driver_test.cpp', 'loopback.cpp', 'oci_driver_test.cpp', 'upstream_driver_test.cpp', 'upstream_pause_driver_test.cpp', 'upstream_property_test.cpp',
  cpp_args: cpp.get_supported_arguments('-Wno-mismatched-new-delete'),
  override_options: unit_options, dependencies: [mirror_dep, unit_deps]), protocol: 'exitcode', timeout: 120)
