cli_sources += files(
  'inspect_driver.cpp',
  'inspect_text.cpp',
)
