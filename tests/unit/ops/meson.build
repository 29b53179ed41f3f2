unit_programs += {'ops': {'sources': files(
  'http_api_test.cpp',
), 'dependencies': [ops_core_dep, json_dep]}}
