test('ops', executable('unit_ops',
  'doctor_test.cpp',
  'http_api_test.cpp',
  override_options: unit_options, dependencies: [ops_core_dep, json_dep, unit_deps]))
