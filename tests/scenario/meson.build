# Stories on the simulator.
scenario_sources = files(
  'background_test.cpp',
  'churn_test.cpp',
  'cold_pull_test.cpp',
  'crowd_test.cpp',
  'directory_test.cpp',
  'fast_links_test.cpp',
  'first_bytes_test.cpp',
  'group_test.cpp',
  'host_permits_test.cpp',
  'jobs_test.cpp',
  'large_test.cpp',
  'liars_test.cpp',
  'membership_test.cpp',
  'offers_test.cpp',
  'partition_test.cpp',
  'random_test.cpp',
  'registrar_test.cpp',
  'rotation_test.cpp',
  'store_test.cpp',
  'stranger_test.cpp',
  'swarm_test.cpp',
  'uneven_test.cpp',
  'upstream_test.cpp',
)
if get_option('unity') != 'off'
  scenario_sources = custom_target(output: 'scenarios.cpp', input: scenario_sources, command: combine_tests)
endif
scenario = executable('scenario', scenario_sources, override_options: 'unity=off',
  dependencies: [sim_dep, unit_deps])
test('scenario', scenario, timeout: 600)
# A program of its own, because these cores use the node's parsers of names and of JSON.
scenario_pins = executable('scenario_pins', 'pins_test.cpp', '../sim/pins/pin_api.cpp', '../sim/pins/pin_world.cpp',
  override_options: request_options, dependencies: [declared_dep, sim_dep, unit_deps])
test('scenario_pins', scenario_pins, timeout: 600)
