project('blake3', 'c', version: '1.8.2', license: 'Apache-2.0', meson_version: '>=1.0')
# As in the top meson.build, which may not compile the files of a subproject.
sources = ['c/blake3.c', 'c/blake3_dispatch.c', 'c/blake3_portable.c']
if host_machine.cpu_family() == 'x86_64'
  foreach set : ['sse2', 'sse41', 'avx2', 'avx512']
    sources += 'c/blake3_@0@_x86-64_unix.S'.format(set)
  endforeach
elif host_machine.cpu_family() == 'aarch64'
  sources += 'c/blake3_neon.c'
endif
blake3_dep = declare_dependency(include_directories: include_directories('c', is_system: true),
  link_with: static_library('blake3', sources, c_args: '-O3',
    override_options: ['warning_level=0', 'werror=false', 'unity=off', 'b_sanitize=none']))
