mirror_core_lib = static_library('waggle_mirror_core',
  'access_table.cpp',
  'huggingface/hub_document.cpp',
  'huggingface/hub_record.cpp',
  'huggingface/hub_route.cpp',
  'huggingface/hub_text.cpp',
  'huggingface/model_listing.cpp',
  'huggingface/model_reference.cpp',
  'object_reference.cpp',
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
  'small_blobs_driver.cpp',
  'huggingface/file_hasher_driver.cpp',
  'huggingface/hub_client_driver.cpp',
  'huggingface/hub_endpoint_driver.cpp',
  'huggingface/hub_handler_driver.cpp',
  'huggingface/hub_lookups_driver.cpp',
  'huggingface/hub_origin_driver.cpp',
  'huggingface/hub_proxy_driver.cpp',
  'huggingface/snapshot_directory_driver.cpp',
  'oci/image_walk_driver.cpp',
  'oci/oci_driver.cpp',
  'oci/oci_origin_driver.cpp',
  'oci/registry_client_driver.cpp',
  'oci/tag_lookup_driver.cpp',
  'oci/tag_resolver_driver.cpp',
  'overlaybd/url_origin_driver.cpp',
  implicit_include_directories: false, dependencies: [mirror_core_dep, http_dep, json_dep])
mirror_dep = declare_dependency(link_with: mirror_lib, dependencies: [mirror_core_dep, http_dep])

# Objects: the S3 formats, then the drivers of the API, of backing stores and of shared reads.
subdir('s3')
bucket_sources = files('overlaybd/blobs_driver.cpp')  # it shares URLs in segments
foreach folder : ['buckets', 'segments', 'stores']
  subdir(folder)
endforeach
buckets_lib = static_library('waggle_buckets', bucket_sources,
  implicit_include_directories: false, dependencies: [s3_dep, mirror_dep, json_dep, fmt_dep])
buckets_dep = declare_dependency(link_with: buckets_lib, dependencies: [s3_dep, mirror_dep])
