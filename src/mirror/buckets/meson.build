bucket_sources += files(
  'bucket_janitor_driver.cpp',
  'local_buckets_driver.cpp',
  'object_reads_driver.cpp',
  'object_writes_driver.cpp',
  's3_call_driver.cpp',
  's3_handler_driver.cpp',
)
