project('cli11', 'cpp', version: '2.7.2', license: 'BSD-3-Clause', meson_version: '>=1.0')
cli11_dep = declare_dependency(include_directories: include_directories('include', is_system: true))
