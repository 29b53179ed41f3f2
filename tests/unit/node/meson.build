unit_programs += {'node': {'sources': files(
  'core_loop_test.cpp',
  'access/provenance_test.cpp',
  'activity/activity_test.cpp',
  'blobs/checked_reader_test.cpp',
  'blobs/early_bytes_test.cpp',
  'blobs/fetch_parts_test.cpp',
  'blobs/origin_reader_driver_test.cpp',
  'blobs/payload_driver_test.cpp',
  'blobs/read_activity_test.cpp',
  'blobs/read_cursor_test.cpp',
  'blobs/swarm_progress_test.cpp',
  'blobs/swarm_reader_driver_test.cpp',
  'blobs/swarm_table_driver_test.cpp',
  'join/hint_book_test.cpp',
  'names/cluster_names_test.cpp',
  'names/name_journal_test.cpp',
  'names/shared_lookup_test.cpp',
  'settings/core_config_test.cpp',
  'store/recovery_test.cpp',
  'store/replica_rules_test.cpp',
  'system/drain_plan_test.cpp',
  'system/log_limiter_test.cpp',
  'system/persistent_state_test.cpp',
  'system/state_files_test.cpp',
  'system/told_log_test.cpp',
), 'dependencies': [node_dep]}}
test_cluster_lib = static_library('test_cluster', 'test_cluster.cpp', override_options: unit_options,
  dependencies: [daemon_dep, unit_header_deps])
test_cluster_dep = declare_dependency(link_with: test_cluster_lib, dependencies: daemon_dep)
unit_programs += {'node_driver': {'sources': files(
  'blobs/content_driver_test.cpp',
), 'dependencies': [test_cluster_dep]}}
