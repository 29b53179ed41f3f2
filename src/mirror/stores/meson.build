bucket_sources += files(
  'backing_store_driver.cpp',
  'credential_formats.cpp',
  'credential_source_driver.cpp',
  'multipart_put_driver.cpp',
  'store_client_driver.cpp',
  'store_messages.cpp',
  'upload_sources_driver.cpp',
)
