# The `waggle` command; builds to build/waggle.
cli_lib = static_library('waggle_cli', 'api_client_driver.cpp', 'bench_driver.cpp', 'bench_report.cpp', 'cache.cpp', 'containerd_config.cpp',
  'containerd_driver.cpp', 'containerd_files_driver.cpp', 'doctor.cpp', 'doctor_driver.cpp', 'fetch.cpp', 'files_driver.cpp',
  'host_directory.cpp', 'host_route.cpp', 'hosts_plan.cpp', 'hosts_toml.cpp', 'registries_conf.cpp', 'registries_driver.cpp',
  'registries_files_driver.cpp', 'registries_plan.cpp', 'setup_report.cpp',
  'keygen_driver.cpp', 'ls.cpp', 'members.cpp', 'overlaybd_driver.cpp', 'overlaybd_json.cpp', 'status.cpp', 'table.cpp',
  'who_has.cpp',
  implicit_include_directories: false,
  dependencies: [base_dep, mirror_dep, asio_dep, boost_dep, cli11_dep, fmt_dep, json_dep])
cli_dep = declare_dependency(link_with: cli_lib, dependencies: [base_dep, mirror_dep, fmt_dep, json_dep])
