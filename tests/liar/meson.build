# A hostile member for end-to-end tests: the daemon's own libraries, other content. Never installed.
waggled_liar = executable('waggled_liar', 'main.cpp', 'liar_driver.cpp', implicit_include_directories: false,
  include_directories: [src_include, include_directories('..')],
  dependencies: [daemon_dep, cli11_dep, fmt_dep, spdlog_dep], install: false)
