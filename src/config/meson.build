# The configuration: its keys, their text and their validation.
config_lib = static_library('waggle_config',
  'address_text.cpp',
  'address_validation.cpp',
  'bucket_validation.cpp',
  'config.cpp',
  'config_note.cpp',
  'config_reader.cpp',
  'config_value.cpp',
  'environment.cpp',
  'join_hint.cpp',
  'disk_entries.cpp',
  'key_spec.cpp',
  'registry_validation.cpp',
  'validation.cpp',
  'yaml_document.cpp',
  override_options: control_options, implicit_include_directories: false,
  dependencies: [http_core_dep, fmt_dep, yaml_dep])
config_dep = declare_dependency(link_with: config_lib, dependencies: [http_core_dep])
