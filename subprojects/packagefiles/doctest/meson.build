# Upstream's own file adds the inner directory; sources here say <doctest/doctest.h>.
project('doctest', 'cpp', version: '2.5.3', license: 'MIT', meson_version: '>=1.0')
doctest_dep = declare_dependency(include_directories: include_directories('.', is_system: true))
