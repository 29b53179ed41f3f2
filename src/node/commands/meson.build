node_sources += files(
  'cluster_commands_driver.cpp',
  'command_message.cpp',
  'command_receiver.cpp',
  'command_sender.cpp',
  'net_bench_driver.cpp',
  'node_selector.cpp',
  'operator_routes_driver.cpp',
)
