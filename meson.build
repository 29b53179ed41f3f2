project('waggle', 'cpp',
  version: '0.1.0', license: 'Apache-2.0', meson_version: '>=1.0',
  default_options: ['cpp_std=c++20', 'warning_level=3', 'werror=true', 'b_ndebug=false',
                    'buildtype=debugoptimized', 'default_library=static'])

# Programs that are there already, tested ones for instance, are installed as they are.
if get_option('prebuilt') != ''
  programs_dir = get_option('prebuilt')
  built_programs = []
  install_data(programs_dir / 'waggled', programs_dir / 'waggle', install_dir: get_option('bindir'),
    install_mode: 'rwxr-xr-x')
  subdir('deploy')
  subdir_done()
endif

cpp = meson.get_compiler('cpp')
# GCC 12 reports false positives inside libstdc++ and Boost at -O2 with these.
add_project_arguments(cpp.get_supported_arguments(
    '-Wno-restrict', '-Wno-maybe-uninitialized', '-Wno-stringop-overflow', '-Wno-array-bounds',
    '-Wno-stringop-overread', '-Wno-mismatched-new-delete', '-Wno-dangling-pointer', '-Wno-missing-field-initializers'),
  language: 'cpp')
# Several files compiled as one: to the compiler their own types seem to come from a header.
if get_option('unity') != 'off'
  add_project_arguments(cpp.get_supported_arguments('-Wno-subobject-linkage'), language: 'cpp')
endif
# Clang 14 cannot compile coroutines with its check of function types.
if get_option('b_sanitize').contains('undefined')
  add_project_arguments(cpp.get_supported_arguments('-fno-sanitize=function'), language: 'cpp')
endif
# Line tables are what a backtrace and a profile need; the rest of -g is a quarter of the time to compile.
add_project_arguments('-g1', language: 'cpp')
# A program's table of functions is read-only once it runs.
add_project_link_arguments(cpp.get_supported_link_arguments('-Wl,-z,relro', '-Wl,-z,now'), language: 'cpp')
add_project_arguments('-DWAGGLE_VERSION="@0@"'.format(meson.project_version()), language: 'cpp')

src_include = include_directories('src')
# Under sanitizers only what tests run long is optimised: the rest compiles in half the time.
core_options = get_option('b_sanitize') == 'none' ? [] : ['optimization=1']
# And the tests themselves do without the checks at every dereference: AddressSanitizer sees what matters of them, and
# they compile in two thirds of the time.
test_check_args = get_option('b_sanitize').contains('undefined') ? ['-fno-sanitize=null,vptr,alignment,object-size'] : []
if not get_option('dereference_checks')
  add_project_arguments(test_check_args, language: 'cpp')
endif

# Every third-party dependency, named once. System packages first, pinned wraps (subprojects/) otherwise.
boost_dep = dependency('boost', version: '>=1.81', modules: ['system', 'url'])
sodium_dep = dependency('libsodium', version: '>=1.0.18')
crypto_dep = dependency('libcrypto', version: '>=3.0')
ssl_dep = dependency('openssl', version: '>=3.0')
xxhash_dep = dependency('libxxhash')
yaml_dep = dependency('yaml-cpp')
prometheus_dep = dependency('prometheus-cpp-core')
spdlog_dep = dependency('spdlog')
fmt_dep = dependency('fmt')
cli11_dep = dependency('CLI11')
json_dep = dependency('nlohmann_json')
# Header only: one file uses it, and `waggle` needs no library more.
toml_dep = dependency('tomlplusplus').partial_dependency(includes: true)
doctest_dep = dependency('doctest')
threads_dep = dependency('threads')

# Debian's msgpack-c headers come from the package unpacked beside the tree: installed, it would pull in Boost 1.74.
msgpack_args = ['-DMSGPACK_NO_BOOST']
msgpack_root = meson.project_source_root() / get_option('msgpack_prefix') / 'include'
if import('fs').is_dir(msgpack_root)
  msgpack_dep = declare_dependency(compile_args: msgpack_args + ['-isystem' + msgpack_root])
else
  msgpack_dep = declare_dependency(compile_args: msgpack_args, dependencies: dependency('msgpack-cxx'))
endif

# BLAKE3 is no package of Debian 12, but its C sources come with the one for Rust, unpacked beside the tree in the same way.
blake3_dep = dependency('libblake3', required: false)
if not blake3_dep.found()
  add_languages('c', native: false)
  blake3_root = meson.project_source_root() / get_option('blake3_sources')
  blake3_stem = blake3_root / 'blake3'
  blake3_files = [blake3_stem + '.c', blake3_stem + '_dispatch.c', blake3_stem + '_portable.c']
  if host_machine.cpu_family() == 'x86_64'
    foreach set : ['sse2', 'sse41', 'avx2', 'avx512']
      blake3_files += blake3_stem + '_' + set + '_x86-64_unix.S'
    endforeach
  elif host_machine.cpu_family() == 'aarch64'
    blake3_files += blake3_stem + '_neon.c'
  endif
  # As fast in every build: its own tests have checked it.
  blake3_library = static_library('blake3', blake3_files, c_args: '-O3',
    override_options: ['warning_level=0', 'werror=false', 'unity=off', 'b_sanitize=none'])
  blake3_dep = declare_dependency(compile_args: '-isystem' + blake3_root, link_with: blake3_library)
endif

# AEGIS is in no package of Debian 12; its author's C sources come with his package for Rust, unpacked beside the tree, too.
aegis_dep = dependency('libaegis', required: false)
if not aegis_dep.found()
  add_languages('c', native: false)
  aegis_root = meson.project_source_root() / get_option('aegis_sources')
  aegis_files = ['src/transfer/session/aegis_variants.c', aegis_root / 'common/common.c', aegis_root / 'common/cpu.c', aegis_root / 'common/softaes.c']
  foreach part : ['', '_aesni', '_altivec', '_neon_aes', '_neon_sha3', '_soft']
    aegis_files += aegis_root / 'aegis128l/aegis128l@0@.c'.format(part)
  endforeach
  aegis_include = aegis_root / 'include'
  aegis_library = static_library('aegis', aegis_files, c_args: ['-O3', '-I' + aegis_include],
    override_options: ['warning_level=0', 'werror=false', 'unity=off', 'b_sanitize=none'])
  aegis_dep = declare_dependency(compile_args: '-isystem' + aegis_include, link_with: aegis_library)
endif

subdir('src')

# The two programs, at the top of the build directory.
waggled = executable('waggled', 'src/node/main.cpp', include_directories: src_include, implicit_include_directories: false,
  dependencies: [node_dep, cli11_dep, fmt_dep, spdlog_dep], install: true)
waggle = executable('waggle', 'src/cli/main.cpp', include_directories: src_include, implicit_include_directories: false,
  dependencies: [cli_dep, cli11_dep, fmt_dep], install: true)
configure_file(input: 'api/openapi.yaml', output: 'openapi.yaml', copy: true)
configure_file(input: 'deploy/systemd/waggled.service', output: 'waggled.service', copy: true)
programs_dir = meson.current_build_dir()
built_programs = [waggled, waggle]
subdir('deploy')
if get_option('tests')
  subdir('tests')
endif
if get_option('tests') or get_option('fuzz')
  subdir('tests/fuzz')
endif
if get_option('tests')
  alias_target('unit_tests', unit_executables, noise_tool)
endif
if get_option('bench')
  subdir('bench')
endif
