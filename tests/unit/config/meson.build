unit_programs += {'config': {'sources': files(
  'config_input_test.cpp',
  'config_test.cpp',
  'config_value_test.cpp',
  'join_hint_test.cpp',
), 'dependencies': [node_dep]}}
