project('xxhash', 'c', version: '0.8.3', license: 'BSD-2-Clause', meson_version: '>=1.0')
xxhash_dep = declare_dependency(include_directories: include_directories('.', is_system: true),
  link_with: static_library('xxhash', 'xxhash.c', override_options: ['warning_level=0', 'werror=false']))
