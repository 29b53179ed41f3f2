unit_programs += {'node': {'sources': files(
  'core_loop_test.cpp',
  'admin/api_access_test.cpp',
  'admin/doctor_questions_test.cpp',
  'admin/key_rotation_test.cpp',
  'admin/key_views_test.cpp',
  'admin/status_views_test.cpp',
  'blobs/checked_reader_test.cpp',
  'blobs/early_bytes_test.cpp',
  'blobs/origin_reader_driver_test.cpp',
  'blobs/payload_driver_test.cpp',
  'blobs/read_activity_test.cpp',
  'blobs/read_cursor_test.cpp',
  'blobs/swarm_progress_test.cpp',
  'blobs/swarm_reader_driver_test.cpp',
  'blobs/swarm_table_driver_test.cpp',
  'config/config_test.cpp',
  'config/core_config_test.cpp',
  'join/hint_book_test.cpp',
  'join/join_hint_test.cpp',
  'names/cluster_names_test.cpp',
  'store/recovery_test.cpp',
  'system/drain_plan_test.cpp',
  'system/log_limiter_test.cpp',
  'system/persistent_state_test.cpp',
  'system/state_files_test.cpp',
  'system/told_log_test.cpp',
), 'dependencies': [node_dep]}}
test_cluster_lib = static_library('test_cluster', 'test_cluster.cpp', override_options: unit_options,
  dependencies: [node_dep, unit_header_deps])
test_cluster_dep = declare_dependency(link_with: test_cluster_lib, dependencies: node_dep)
unit_programs += {'node_driver': {'sources': files(
  'blobs/content_driver_test.cpp',
), 'dependencies': [test_cluster_dep]}}
