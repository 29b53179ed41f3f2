object_table_sources = files(
  'journal_file_driver.cpp',
  'object_table_driver.cpp',
  'replica_copies_driver.cpp',
)
