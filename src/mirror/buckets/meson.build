bucket_sources += files(
  'local_buckets_driver.cpp',
  'object_reads_driver.cpp',
  'object_writes_driver.cpp',
  's3_call_driver.cpp',
  's3_handler_driver.cpp',
)
