mirror_core_lib = static_library('waggle_mirror_core',
  'access_table.cpp',
  'oci/api_paths.cpp',
  'oci/client_challenge.cpp',
  'oci/image.cpp',
  'oci/oci.cpp',
  'oci/pull_hints.cpp',
  'oci/router.cpp',
  'overlaybd/blob_url.cpp',
  implicit_include_directories: false, dependencies: [content_dep, json_dep])
mirror_core_dep = declare_dependency(link_with: mirror_core_lib, dependencies: content_dep)

mirror_lib = static_library('waggle_mirror',
  'access_driver.cpp',
  'blob_answer_driver.cpp',
  'oci/image_walk_driver.cpp',
  'oci/oci_driver.cpp',
  'oci/oci_origin_driver.cpp',
  'oci/registry_client_driver.cpp',
  'oci/tag_lookup_driver.cpp',
  'oci/tag_resolver_driver.cpp',
  'overlaybd/blobs_driver.cpp',
  'overlaybd/url_origin_driver.cpp',
  implicit_include_directories: false, dependencies: [mirror_core_dep, http_dep, json_dep])
mirror_dep = declare_dependency(link_with: mirror_lib, dependencies: [mirror_core_dep, http_dep])
