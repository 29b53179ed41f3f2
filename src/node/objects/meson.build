object_table_sources = files(
  'drain_control_driver.cpp',
  'journal_file_driver.cpp',
  'object_table_driver.cpp',
  'peer_calls_driver.cpp',
  'replica_copies_driver.cpp',
  'replica_restorer_driver.cpp',
  'upload_spools_driver.cpp',
  'upload_writers_driver.cpp',
)
