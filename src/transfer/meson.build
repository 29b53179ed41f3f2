transfer_core_lib = static_library('waggle_transfer_core',
  'availability.cpp', 'blob_server.cpp', 'chunk_picker.cpp', 'claim_seeker.cpp', 'claim_table.cpp', 'claim_table_grants.cpp', 'claim_wire.cpp', 'claims.cpp',
  'downloads.cpp', 'error.cpp', 'exchange.cpp', 'exchange_permits.cpp', 'exchange_sessions.cpp', 'frame.cpp', 'handshake.cpp', 'host_book.cpp', 'host_permits.cpp', 'midstate_sender.cpp', 'multicast_seal.cpp', 'noise.cpp',
  'hop_name.cpp', 'lease_table.cpp', 'lease_wire.cpp', 'leases.cpp', 'link_hashes.cpp', 'noise_handshake.cpp', 'peer_scores.cpp', 'proof.cpp', 'relay.cpp', 'running_proof.cpp', 'seen_handshakes.cpp',
  'session_crypt.cpp',
  'session_message.cpp', 'session_table.cpp', 'swarm.cpp', 'swarm_downloads.cpp', 'swarm_extents.cpp', 'swarm_fetches.cpp', 'swarm_group.cpp', 'swarm_haves.cpp', 'swarm_head.cpp', 'swarm_hops.cpp', 'swarm_lead.cpp',
  'swarm_peers.cpp', 'swarm_proofs.cpp', 'swarm_relay.cpp', 'swarm_repair.cpp', 'swarm_scarce.cpp', 'swarm_wrong.cpp',
  'tainted.cpp',
  include_directories: src_include, override_options: core_options, implicit_include_directories: false,
  dependencies: [base_dep, sodium_dep, crypto_dep, blake3_dep, aegis_dep])
transfer_core_dep = declare_dependency(link_with: transfer_core_lib, dependencies: base_dep)

transfer_lib = static_library('waggle_transfer',
  'multicast_driver.cpp', 'socket_poll_driver.cpp', 'tcp_driver.cpp', 'tcp_moves_driver.cpp', 'tcp_session_driver.cpp',
  include_directories: src_include, implicit_include_directories: false,
  dependencies: [transfer_core_dep, asio_dep, sodium_dep])
transfer_dep = declare_dependency(link_with: transfer_lib, dependencies: [transfer_core_dep, asio_dep])
