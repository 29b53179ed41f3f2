test('transfer', executable('unit_transfer',
  'catch_up_test.cpp', 'chunk_picker_test.cpp', 'claim_seeker_test.cpp', 'claim_trials_test.cpp', 'claim_wire_test.cpp', 'claims_test.cpp', 'downloads_test.cpp', 'exchange_net.cpp', 'exchange_net_origin.cpp', 'exchange_session_test.cpp',
  'crec_links_test.cpp', 'exchange_test.cpp', 'fetch_window_test.cpp', 'frame_test.cpp', 'garbage_test.cpp', 'group_test.cpp', 'handshake_test.cpp', 'host_permits_test.cpp', 'large_swarm_test.cpp', 'lazy_reads_test.cpp', 'leases_test.cpp', 'liars_test.cpp', 'link_hashes_test.cpp', 'mesh_test.cpp', 'multicast_seal_test.cpp', 'newcomers_test.cpp', 'noise_test.cpp', 'peer_scores_test.cpp',
  'proof_test.cpp', 'rate_meter_test.cpp', 'read_pace_test.cpp', 'relay_load_test.cpp', 'relay_test.cpp', 'running_proof_test.cpp', 'scarce_test.cpp', 'session_crypt_test.cpp', 'session_message_test.cpp', 'session_table_test.cpp', 'wrong_stripes_test.cpp',
  'session_wire_test.cpp', 'slow_wanters_test.cpp', 'swarm_lead_test.cpp', 'tainted_test.cpp', 'write_batch_test.cpp',
  cpp_args: '-DWAGGLE_WIRE_DIR="@0@"'.format(meson.project_source_root() / 'tests' / 'wire'),
  override_options: unit_options, dependencies: [transfer_core_dep, unit_deps]), protocol: 'exitcode', timeout: 150)
test('transfer_driver', executable('unit_transfer_driver',
  'tcp_driver_hostile_test.cpp', 'tcp_driver_test.cpp',
  override_options: unit_options, dependencies: [transfer_dep, unit_deps]), protocol: 'exitcode')
