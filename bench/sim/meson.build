# Virtual time: real gossip cores, a thousand or five thousand of them, with a model of memberlist beside them; real
# exchanges, up to a thousand.
sim_world_lib = static_library('waggle_sim_world',
  files('../../tests/sim/worlds/announcement_watch.cpp', '../../tests/sim/worlds/gossip_checks.cpp',
        '../../tests/sim/worlds/gossip_world.cpp'),
  include_directories: include_directories('../../tests'), implicit_include_directories: false,
  dependencies: [base_dep, gossip_core_dep])
sim_world_dep = declare_dependency(link_with: sim_world_lib, include_directories: include_directories('../../tests'),
  dependencies: [base_dep, gossip_core_dep])

sim_swarm_world_lib = static_library('waggle_sim_swarm_world',
  files('../../tests/sim/content.cpp', '../../tests/sim/worlds/swarm_links.cpp', '../../tests/sim/worlds/swarm_node.cpp',
        '../../tests/sim/worlds/swarm_node_fetches.cpp', '../../tests/sim/worlds/swarm_world.cpp'),
  include_directories: include_directories('../../tests'), implicit_include_directories: false,
  dependencies: [base_dep, transfer_core_dep])
sim_swarm_world_dep = declare_dependency(link_with: sim_swarm_world_lib,
  include_directories: include_directories('../../tests'), dependencies: [base_dep, transfer_core_dep])

executable('sim_gossip', 'announcement_rows.cpp', 'failure_rows.cpp', 'main.cpp', 'membership_rows.cpp', 'row.cpp',
  'run_rows.cpp',
  include_directories: include_directories('..'), implicit_include_directories: false,
  dependencies: [sim_world_dep, json_dep])
executable('sim_memberlist_model', 'memberlist_model.cpp', 'memberlist_rows.cpp', 'row.cpp',
  include_directories: include_directories('..'), implicit_include_directories: false,
  dependencies: [base_dep, json_dep])
executable('sim_swarm', 'row.cpp', 'run_rows.cpp', 'swarm_main.cpp', 'swarm_rows.cpp',
  include_directories: include_directories('..'), implicit_include_directories: false,
  dependencies: [sim_swarm_world_dep, json_dep])
