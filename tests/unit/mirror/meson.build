unit_programs += {'mirror': {'sources': files(
  'access_table_test.cpp',
  'content_name_test.cpp',
  'huggingface/hub_formats_test.cpp',
  'huggingface/hub_route_test.cpp',
  'huggingface/model_listing_test.cpp',
  'huggingface/model_reference_test.cpp',
  'huggingface/stored_listing_test.cpp',
  'oci/client_challenge_test.cpp',
  'oci/image_test.cpp',
  'oci/oci_test.cpp',
  'oci/router_test.cpp',
  'overlaybd/blob_url_test.cpp',
), 'dependencies': [handlers_dep]}}
unit_programs += {'mirror_driver': {'sources': files(
  'access_driver_test.cpp',
  'huggingface/snapshot_directory_driver_test.cpp',
  'oci/image_walk_driver_test.cpp',
  'oci/oci_driver_test.cpp',
  'oci/oci_origin_driver_test.cpp',
  'oci/tag_resolver_driver_test.cpp',
  'overlaybd/blobs_driver_test.cpp',
  'overlaybd/url_origin_driver_test.cpp',
), 'dependencies': [handlers_dep, loopback_dep]}}
