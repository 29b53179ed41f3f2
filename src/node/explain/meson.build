node_sources += files(
  'explain_driver.cpp',
  'explanation.cpp',
)
