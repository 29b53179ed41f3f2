# The C implementation of BLAKE3, which few distributions package. The other files are unchanged copies from the folder c
# of the Rust crate blake3, whose archive has the SHA-256 3888aaa89e4b2a40fca9848e400f6a658a5a3978de7be858e209cafa8be9a4a0.
project('blake3', 'c', version: '1.8.2', license: 'Apache-2.0')

sources = ['blake3.c', 'blake3_dispatch.c', 'blake3_portable.c']
if host_machine.cpu_family() == 'x86_64'
  foreach set : ['sse2', 'sse41', 'avx2', 'avx512']
    sources += 'blake3_' + set + '_x86-64_unix.S'
  endforeach
elif host_machine.cpu_family() == 'aarch64'
  sources += 'blake3_neon.c'
endif
# As fast in every build: its own tests have checked it.
blake3 = static_library('blake3', sources, c_args: '-O3',
  override_options: ['warning_level=0', 'werror=false', 'unity=off', 'b_sanitize=none'])
blake3_dep = declare_dependency(compile_args: '-isystem' + meson.current_source_dir(), link_with: blake3)
