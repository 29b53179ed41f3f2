node_sources += files(
  'cluster_commands_driver.cpp',
  'command_message.cpp',
  'command_receiver.cpp',
  'command_sender.cpp',
  'node_selector.cpp',
)
