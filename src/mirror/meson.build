mirror_core_lib = static_library('waggle_mirror_core',
  'access_table.cpp', 'auth_challenge.cpp', 'blob_url.cpp', 'cidr.cpp', 'client_challenge.cpp', 'content_source.cpp', 'docker_config.cpp', 'error.cpp', 'host_policy.cpp', 'image.cpp', 'oci.cpp', 'proxy.cpp', 'pull_hints.cpp', 'range.cpp', 'registry_endpoint.cpp', 'repeat_request.cpp', 'router.cpp', 'text.cpp', 'token_cache.cpp', 'toml_document.cpp', 'upstream_body.cpp', 'upstream_failures.cpp', 'upstream_pauses.cpp', 'url.cpp',
  implicit_include_directories: false, dependencies: [base_dep, boost_dep, json_dep, toml_dep])
mirror_core_dep = declare_dependency(link_with: mirror_core_lib, dependencies: [base_dep, boost_dep])

mirror_lib = static_library('waggle_mirror',
  'access_driver.cpp', 'blob_answer_driver.cpp', 'blobs_driver.cpp', 'credential_helper_driver.cpp', 'file_lanes_driver.cpp', 'http_connection_driver.cpp', 'http_server_driver.cpp', 'name_resolver_driver.cpp', 'oci_driver.cpp',
  'upstream_auth_driver.cpp', 'upstream_channel_driver.cpp', 'upstream_connection_driver.cpp', 'upstream_driver.cpp', 'upstream_pool_driver.cpp',
  'certs_dir_driver.cpp', 'credential_store_driver.cpp', 'login_sequence_driver.cpp', 'tag_lookup_driver.cpp', 'tcp_race_driver.cpp', 'token_client_driver.cpp',
  'trust_store_driver.cpp', 'upstream_request_driver.cpp', 'upstream_rules_driver.cpp', 'upstream_size_driver.cpp',
  'watchdog_driver.cpp',
  implicit_include_directories: false, dependencies: [mirror_core_dep, asio_dep, json_dep])
mirror_dep = declare_dependency(link_with: mirror_lib, dependencies: [mirror_core_dep, asio_dep])
