unit_programs += {'control': {'sources': files(
  'admin/api_access_test.cpp',
  'admin/key_rotation_test.cpp',
  'admin/key_views_test.cpp',
  'admin/status_views_test.cpp',
  'commands/command_protocol_test.cpp',
  'commands/node_selector_test.cpp',
  'doctor/diagnosis_test.cpp',
  'doctor/doctor_parts_test.cpp',
  'explain/explanation_test.cpp',
  'jobs/job_parts_test.cpp',
  'reports/report_asker_test.cpp',
  'snapshots/snapshot_test.cpp',
), 'dependencies': [daemon_dep]}}
