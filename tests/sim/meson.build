# The simulator: no driver, no Asio.
sim_lib = static_library('waggle_sim', 'announcement_watch.cpp', 'checkers/index_checker.cpp', 'checkers/limits_checker.cpp', 'checkers/membership_checker.cpp', 'checkers/swarm_checker.cpp', 'content.cpp', 'fault_plan.cpp', 'gossip_checks.cpp', 'gossip_world.cpp', 'hostile.cpp', 'network.cpp', 'node.cpp', 'node_readers.cpp', 'node_store.cpp', 'origin.cpp', 'random_run.cpp', 'simulator.cpp',
  'swarm_links.cpp', 'swarm_node.cpp', 'swarm_node_fetches.cpp', 'swarm_world.cpp',
  include_directories: include_directories('..'), override_options: core_options, implicit_include_directories: false,
  dependencies: [base_dep, node_core_dep, fmt_dep])
sim_dep = declare_dependency(link_with: sim_lib, include_directories: include_directories('..'), dependencies: [base_dep, node_core_dep])

# Random runs by seed: ./dev sim, ./dev soak.
executable('storm', 'storm.cpp', dependencies: [sim_dep])
