# The simulator: no driver, no Asio.
sim_lib = static_library('waggle_sim',
  'content.cpp',
  'directory_host.cpp',
  'fault_plan.cpp',
  'hostile.cpp',
  'network.cpp',
  'node.cpp',
  'node_jobs.cpp',
  'node_readers.cpp',
  'node_store.cpp',
  'origin.cpp',
  'random_run.cpp',
  'simulator.cpp',
  'checkers/index_checker.cpp',
  'checkers/limits_checker.cpp',
  'checkers/membership_checker.cpp',
  'checkers/swarm_checker.cpp',
  include_directories: include_directories('..'), override_options: core_options, implicit_include_directories: false,
  dependencies: [base_dep, control_core_dep, fmt_dep])
# A library of its own, so that a unity build never joins these files with those above: they share local names.
worlds_lib = static_library('waggle_sim_worlds',
  'worlds/announcement_watch.cpp',
  'worlds/gossip_checks.cpp',
  'worlds/gossip_world.cpp',
  'worlds/swarm_links.cpp',
  'worlds/swarm_node.cpp',
  'worlds/swarm_node_fetches.cpp',
  'worlds/swarm_world.cpp',
  include_directories: include_directories('..'), override_options: core_options, implicit_include_directories: false,
  dependencies: [base_dep, node_core_dep, fmt_dep])
jobs_lib = static_library('waggle_sim_jobs',
  'jobs/job_bounds.cpp',
  'jobs/job_plan.cpp',
  'jobs/job_run.cpp',
  'jobs/job_trace.cpp',
  include_directories: include_directories('..'), override_options: control_options, implicit_include_directories: false,
  dependencies: [base_dep, node_core_dep, fmt_dep])
services_lib = static_library('waggle_sim_services',
  'background/background_world.cpp',
  'background/table_member.cpp',
  'buckets/bucket_node.cpp',
  include_directories: include_directories('..'), override_options: core_options, implicit_include_directories: false,
  dependencies: [base_dep, control_core_dep, fmt_dep])
sim_dep = declare_dependency(link_with: [services_lib, jobs_lib, worlds_lib, sim_lib], include_directories: include_directories('..'), dependencies: [base_dep, control_core_dep])

# Random runs by seed: ./dev sim, ./dev soak.
executable('storm', 'storm.cpp', dependencies: [sim_dep])
# Generated jobs by seed: zones, uneven rates and partial readers.
executable('sim_jobs', 'jobs/main.cpp', override_options: control_options, dependencies: [sim_dep, fmt_dep])
# The background traffic of a cluster, by protocol.
executable('sim_background', 'background/main.cpp', override_options: core_options, dependencies: [sim_dep, fmt_dep])
# Histories of S3 operations by seed, for the checker of the end-to-end tests.
histories = executable('histories', 'buckets/histories.cpp', 'buckets/history_run.cpp',
  override_options: core_options, dependencies: [sim_dep, fmt_dep])
