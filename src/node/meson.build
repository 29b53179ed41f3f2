# What joins the modules: the distributor (a core), then the drivers of a node.
node_core_lib = static_library('waggle_node_core',
  'distributor.cpp',
  'access/provenance.cpp',
  'access/provenance_format.cpp',
  'access/provenance_table.cpp',
  'blobs/early_bytes.cpp',
  'blobs/fetch/read_batching.cpp',
  'blobs/read_activity.cpp',
  'blobs/read_cursor.cpp',
  'blobs/swarm_progress.cpp',
  'join/hint_book.cpp',
  'names/lookup_asker.cpp',
  'names/lookup_message.cpp',
  'names/lookup_registrar.cpp',
  'names/name_journal.cpp',
  'store/inventory.cpp',
  'system/log_limiter.cpp',
  'system/told_log.cpp',
  override_options: core_options, implicit_include_directories: false,
  dependencies: [content_dep, gossip_core_dep, transfer_core_dep, cache_core_dep, config_dep, xxhash_dep])
node_core_dep = declare_dependency(link_with: node_core_lib, dependencies: [content_dep, gossip_core_dep, transfer_core_dep, cache_core_dep, config_dep, xxhash_dep])

# gRPC for one question of containerd's: its library is as large as waggled.
names_deps = []
names_sources = files('names/no_image_names_driver.cpp')
grpc_dep = dependency('grpc++', required: get_option('containerd_images'))
protobuf_dep = dependency('protobuf', required: get_option('containerd_images'))
protoc = find_program('protoc', required: get_option('containerd_images'))
grpc_plugin = find_program('grpc_cpp_plugin', required: get_option('containerd_images'))
if grpc_dep.found() and protobuf_dep.found() and protoc.found() and grpc_plugin.found()
  images_proto = custom_target('images_proto', input: 'names/images.proto',
    output: ['images.pb.cc', 'images.pb.h', 'images.grpc.pb.cc', 'images.grpc.pb.h'],
    command: [protoc, '--proto_path=@CURRENT_SOURCE_DIR@/names', '--cpp_out=@OUTDIR@', '--grpc_out=@OUTDIR@',
              '--plugin=protoc-gen-grpc=' + grpc_plugin.full_path(), '@INPUT@'])
  images_lib = static_library('waggle_images_proto', images_proto, dependencies: [grpc_dep, protobuf_dep],
    override_options: ['werror=false', 'warning_level=0', 'unity=off'])
  names_deps = declare_dependency(link_with: images_lib, sources: images_proto[3],
    dependencies: [grpc_dep, protobuf_dep])
  names_sources = files('names/image_names_driver.cpp')
endif

node_deps = [node_core_dep, config_dep, gossip_dep, transfer_dep, cache_dep, watch_dep, mirror_dep, objects_dep,
  object_table_dep, k8s_dep, ops_core_dep, spdlog_dep, fmt_dep, json_dep, names_deps]
node_lib = static_library('waggle_node', names_sources,
  'content_commands_driver.cpp',
  'content_path_driver.cpp',
  'core_loop_driver.cpp',
  'hub_server_driver.cpp',
  'mirror_server_driver.cpp',
  'access/access_gate_driver.cpp',
  'access/holder_queries_driver.cpp',
  'access/provenance_store_driver.cpp',
  'blobs/blob_writers_driver.cpp',
  'blobs/checked_reader.cpp',
  'blobs/content_driver.cpp',
  'blobs/fetch/chunk_buffers_driver.cpp',
  'blobs/fetch_driver.cpp',
  'blobs/local_blobs_driver.cpp',
  'blobs/local_reader_driver.cpp',
  'blobs/mending_reader.cpp',
  'blobs/origin_reader_driver.cpp',
  'blobs/payload_driver.cpp',
  'blobs/swarm_reader_driver.cpp',
  'blobs/swarm_table_driver.cpp',
  'blobs/trickle_driver.cpp',
  'names/cluster_lookups_driver.cpp',
  'names/cluster_names.cpp',
  'names/kept_names_driver.cpp',
  'network/cluster_setup_driver.cpp',
  'network/join_attempts.cpp',
  'network/peer_network_driver.cpp',
  'network/transfer_links_driver.cpp',
  'objects/drain_control_driver.cpp',
  'objects/journal_file_driver.cpp',
  'objects/object_server_driver.cpp',
  'objects/object_table_driver.cpp',
  'objects/peer_calls_driver.cpp',
  'objects/replica_copies_driver.cpp',
  'objects/replica_restorer_driver.cpp',
  'objects/upload_spools_driver.cpp',
  'objects/upload_writers_driver.cpp',
  implicit_include_directories: false, dependencies: node_deps)
# What starts, joins and watches a node moves no payload.
node_upkeep_lib = static_library('waggle_node_upkeep',
  'activity/activity.cpp',
  'activity/activity_driver.cpp',
  'activity/content_names.cpp',
  'activity/downloads.cpp',
  'activity/event_log.cpp',
  'activity/event_text.cpp',
  'activity/failure_table.cpp',
  'activity/member_watch.cpp',
  'join/address_driver.cpp',
  'join/address_watch_driver.cpp',
  'join/discovery_driver.cpp',
  'join/hints_driver.cpp',
  'join/kubernetes_driver.cpp',
  'settings/core_config.cpp',
  'settings/loader_driver.cpp',
  'settings/machine_check_driver.cpp',
  'settings/secret_files_driver.cpp',
  'settings/settings_driver.cpp',
  'settings/user_file_driver.cpp',
  'store/containerd_watch_driver.cpp',
  'store/data_store_driver.cpp',
  'store/recovery_driver.cpp',
  'store/scrub_driver.cpp',
  'store/verify_driver.cpp',
  'system/activation_driver.cpp',
  'system/lifecycle_driver.cpp',
  'system/listeners_driver.cpp',
  'system/log_driver.cpp',
  'system/notify_driver.cpp',
  'system/persistent_state_driver.cpp',
  'system/state_files_driver.cpp',
  'system/told_log_driver.cpp',
  override_options: control_options, implicit_include_directories: false, dependencies: node_deps)
node_dep = declare_dependency(link_with: [node_lib, node_upkeep_lib], dependencies: node_deps)
