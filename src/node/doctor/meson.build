node_sources += files(
  'doctor_driver.cpp',
  'join_attempts.cpp',
  'machine_facts_driver.cpp',
  'peer_probes_driver.cpp',
  'probe_plan.cpp',
  'upstream_probes_driver.cpp',
)
