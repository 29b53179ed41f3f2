unit_programs += {'cli': {'sources': files(
  'arguments_test.cpp',
  'bench_report_test.cpp',
  'live_test.cpp',
  'table_test.cpp',
  'commands/progress_table_test.cpp',
  'objects_test.cpp',
  'publish/link_rules_test.cpp',
  'runtimes/containerd_config_test.cpp',
  'runtimes/hosts_plan_test.cpp',
  'runtimes/hosts_toml_test.cpp',
  'runtimes/overlaybd_json_test.cpp',
  'runtimes/registries_plan_test.cpp',
), 'dependencies': [cli_dep]}}
