test('cli', executable('unit_cli',
  'bench_report_test.cpp',
  'table_test.cpp',
  'runtimes/containerd_config_test.cpp',
  'runtimes/hosts_plan_test.cpp',
  'runtimes/hosts_toml_test.cpp',
  'runtimes/overlaybd_json_test.cpp',
  'runtimes/registries_plan_test.cpp',
  override_options: unit_options, dependencies: [cli_dep, unit_deps]))
