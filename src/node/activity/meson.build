node_sources += files(
  'activity.cpp',
  'activity_driver.cpp',
  'content_names.cpp',
  'downloads.cpp',
  'event_log.cpp',
  'event_text.cpp',
  'failure_table.cpp',
  'member_watch.cpp',
)
