# The defaults build the programs with -O2. A checkout that `./dev` has set up (it has .deps) is one to work in, so there
# the tests are built too, and each file is compiled by itself.
project('waggle', 'cpp',
  version: '0.6.0', license: 'Apache-2.0', meson_version: '>=1.0',
  default_options: ['warning_level=3', 'b_ndebug=false', 'buildtype=custom', 'optimization=2', 'debug=false',
                    'default_library=static', 'b_staticpic=false', 'b_pie=true', 'unity_size=16'] +
    (run_command('sh', '-c', 'test -d "$MESON_SOURCE_ROOT/.deps"', check: false).returncode() == 0 ? ['tests=true'] : ['unity=on']))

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
# The release for arm64 is cross-compiled with GCC 15 (dev.d/build/cross.sh).
if cpp.get_id() == 'gcc' and cpp.version().version_compare(meson.is_cross_build() ? '<15' : '<16')
  error('waggle needs GCC 16 or newer, but this is GCC @0@. Set CXX to a newer one, or run ./dev build, which takes conda-forge\'s.'.format(
    cpp.version()))
endif
# Not the option cpp_std, because the Meson of Debian 12 does not know this value.
add_global_arguments('-std=c++23', language: 'cpp')
# GCC reports false positives inside libstdc++ and Boost at -O2 with these.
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
# Backtraces and profiles name functions without debug information. -Ddebug=true and distributions' own flags get line
# tables, which add a tenth to the time to compile; the rest of -g would add a quarter.
if get_option('debug') or get_option('buildtype') == 'plain'
  add_project_arguments('-g1', language: 'cpp')
endif
# GCC saves a tenth of its time with fewer garbage collections, for a third more memory.
if cpp.get_id() == 'gcc'
  add_project_arguments('--param=ggc-min-heapsize=2000000', language: 'cpp')
endif
# A quick build saves a quarter by inlining small functions only, and by skipping some passes.
is_quick = get_option('quick') and get_option('optimization') in ['2', '3']
if is_quick and cpp.get_id() == 'gcc'
  add_project_arguments('--param=max-inline-insns-single=35', '-fno-inline-functions', '-fno-inline-functions-called-once',
    '-fno-partial-inlining', '-fno-devirtualize-speculatively', '-fno-ipa-cp', '-fno-ipa-icf', '-fno-ipa-modref', '-fno-ipa-sra',
    '-fno-reorder-blocks-and-partition', '-fno-schedule-insns2', '-fno-thread-jumps', '-fno-tree-pta', language: 'cpp')
endif
# The hardening flags of Debian and Fedora together, also for libraries that are compiled from source. A distribution's
# build, which is `plain`, brings its own. docs/reference/systems.md has the list and the cost.
is_optimised = get_option('optimization') not in ['plain', '0']
is_hardened = get_option('hardening').enabled() or (get_option('hardening').auto() and is_optimised and
  get_option('buildtype') != 'plain' and get_option('b_sanitize') == 'none')
# For targets that override the optimisation with -O0, at which glibc refuses to fortify.
unoptimised_args = []
if is_hardened
  branch_protection = {'x86_64': '-fcf-protection', 'aarch64': '-mbranch-protection=standard'}
  hardening_args = ['-fstack-protector-strong', '-fstack-clash-protection', '-Wformat', '-Werror=format-security',
    branch_protection.get(host_machine.cpu_family(), [])]
  # A level in the user's flags is kept. Some compilers predefine one, and a glibc without level 3 takes it for 2.
  if is_optimised and not ' '.join(get_option('cpp_args')).contains('_FORTIFY_SOURCE')
    hardening_args += ['-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=3']
    unoptimised_args = ['-U_FORTIFY_SOURCE']
  endif
  add_global_arguments(hardening_args, language: ['c', 'cpp'])
  add_global_arguments('-D_GLIBCXX_ASSERTIONS=1', language: 'cpp')
  add_project_link_arguments('-Wl,-z,noexecstack', language: 'cpp')
endif
# A program's table of functions is read-only once it runs.
add_project_link_arguments(cpp.get_supported_link_arguments('-Wl,-z,relro', '-Wl,-z,now'), language: 'cpp')
add_project_arguments('-DWAGGLE_VERSION="@0@"'.format(meson.project_version()), language: 'cpp')

src_include = include_directories('src')
# Under sanitizers only what tests run long is optimised: the rest compiles in half the time.
core_options = get_option('b_sanitize') == 'none' ? [] : ['optimization=1']
# A quick build keeps -O2 for the transfer module and `base`. The rest compiles a fifth faster with -O1, and code that runs
# only at the start or for an operator a third faster with -Og. The CSI driver compiles in half the time with -O0.
request_options = is_quick ? ['optimization=1'] : []
control_options = is_quick ? ['optimization=g'] : []
csi_options = is_quick ? ['optimization=0'] : []
csi_args = is_quick ? unoptimised_args : []
# And the tests themselves do without the checks at every dereference: AddressSanitizer sees what matters of them, and
# they compile in two thirds of the time.
test_check_args = get_option('b_sanitize').contains('undefined') ? ['-fno-sanitize=null,vptr,alignment,object-size'] : []
if not get_option('dereference_checks')
  add_project_arguments(test_check_args, language: 'cpp')
endif
test_check_args += unoptimised_args

# Every third-party dependency, named once, with the packages that provide it.
libraries = {
  'libsodium': {'version': '>=1.0.18', 'apt': 'libsodium-dev', 'dnf': 'libsodium-devel', 'conda': 'libsodium'},
  'openssl': {'version': '>=3.0', 'apt': 'libssl-dev', 'dnf': 'openssl-devel', 'conda': 'openssl'},
  'libxxhash': {'apt': 'libxxhash-dev', 'dnf': 'xxhash-devel', 'conda': 'xxhash', 'wrap': 'xxhash'},
  'yaml-cpp': {'apt': 'libyaml-cpp-dev', 'dnf': 'yaml-cpp-devel', 'conda': 'yaml-cpp'},
  'prometheus-cpp-core': {'apt': 'prometheus-cpp-dev', 'conda': 'prometheus-cpp'},
  'spdlog': {'apt': 'libspdlog-dev', 'dnf': 'spdlog-devel', 'conda': 'spdlog'},
  'fmt': {'apt': 'libfmt-dev', 'dnf': 'fmt-devel', 'conda': 'fmt'},
  'CLI11': {'apt': 'libcli11-dev', 'dnf': 'cli11-devel', 'conda': 'cli11', 'wrap': 'cli11'},
  'nlohmann_json': {'apt': 'nlohmann-json3-dev', 'dnf': 'json-devel', 'conda': 'nlohmann_json', 'wrap': 'nlohmann_json'},
  'pugixml': {'apt': 'libpugixml-dev', 'dnf': 'pugixml-devel', 'conda': 'pugixml'},
  'libzstd': {'apt': 'libzstd-dev', 'dnf': 'libzstd-devel', 'conda': 'zstd'},
  'zlib': {'apt': 'zlib1g-dev', 'dnf': 'zlib-devel', 'conda': 'zlib'},
  'tomlplusplus': {'apt': 'libtomlplusplus-dev', 'dnf': 'tomlplusplus-devel', 'conda': 'tomlplusplus'},
}
if get_option('tests')
  libraries += {'doctest': {'apt': 'doctest-dev', 'dnf': 'doctest-devel', 'conda': 'doctest', 'wrap': 'doctest'}}
endif
found = {}
missing = {}
if not find_program('pkg-config', 'pkgconf', required: false).found()
  missing += {'pkg-config': {'apt': 'pkg-config', 'dnf': 'pkgconf-pkg-config', 'conda': 'pkg-config'}}
endif
foreach name, library : libraries
  found += {name: dependency(name, version: library.get('version', []), required: false)}
  if not found[name].found()
    missing += {name: library}
  endif
endforeach

boost_dep = dependency('boost', version: '>=1.81', modules: ['system', 'url'], required: false)
if not boost_dep.found()  # from 1.89 on, Boost.System has headers only
  boost_dep = dependency('boost', version: '>=1.81', modules: ['url'], required: false)
endif
if not boost_dep.found()
  missing += {'Boost with Boost.URL': {'version': '>=1.81', 'dnf': 'boost-devel', 'conda': 'libboost-devel',
    'apt': 'libboost-url-dev (Debian 12: libboost1.81-dev libboost-url1.81-dev)'}}
endif

fs = import('fs')
msgpack_args = ['-DMSGPACK_NO_BOOST']
msgpack_include = meson.project_source_root() / get_option('msgpack_prefix') / 'include'
if fs.exists(msgpack_include / 'msgpack.hpp')
  msgpack_args += '-isystem' + msgpack_include
elif not cpp.has_header('msgpack.hpp')
  missing += {'msgpack-cxx': {'apt': 'libmsgpack-cxx-dev (Debian 12, where it would replace Boost: run dev.d/build/msgpack.sh)',
    'dnf': 'msgpack-devel', 'conda': 'msgpack-cxx'}}
endif
msgpack_dep = declare_dependency(compile_args: msgpack_args)

# BLAKE3 is the system's library, or else is compiled from the sources that dev.d/build/blake3.sh fetches, or from those in
# Debian's package of the Rust crate, which needs no Rust.
blake3_dep = dependency('libblake3', method: 'pkg-config', required: false)
blake3_root = meson.project_source_root() / (get_option('blake3_sources') != '' ? get_option('blake3_sources') : '.deps/blake3')
if not blake3_dep.found() and not fs.exists(blake3_root / 'blake3.c')
  blake3_root = run_command('sh', '-c', 'ls -dv /usr/share/cargo/registry/blake3-1.*/c | tail -n 1', check: false).stdout().strip()
  if blake3_root == ''
    missing += {'BLAKE3': {'apt': 'librust-blake3-dev, or libblake3-dev where it exists', 'dnf': 'blake3-devel', 'wrap': 'blake3',
      'other': 'run dev.d/build/blake3.sh, which needs cargo, or set -Dblake3_sources=DIR to the folder c of its sources'}}
  endif
endif

# conda-forge's solver can pair an old spdlog with a new fmt, and the compiler then needs minutes to fail.
if found['spdlog'].found() and found['fmt'].found() and found['fmt'].version().version_compare('>=11')
  if found['spdlog'].version().version_compare('<1.14')
    missing += {'spdlog for fmt ' + found['fmt'].version() + ':': libraries['spdlog'] + {'version': '>=1.14'}}
  endif
endif

complaint = ''
foreach name, library : missing
  complaint += '\n  ' + ' '.join(name, library.get('version', '')).strip()
  foreach key, system : {'apt': 'Debian, Ubuntu', 'dnf': 'Fedora, RHEL', 'conda': 'conda-forge', 'other': 'elsewhere'}
    complaint += key in library ? '\n    @0@: @1@'.format(system, library[key]) : ''
  endforeach
  complaint += 'wrap' in library ? '\n    or let Meson download it: --force-fallback-for=' + library['wrap'] : ''
endforeach
if complaint != ''
  error('Install these missing dependencies:' + complaint)
endif

sodium_dep = found['libsodium']
ssl_dep = found['openssl']
crypto_dep = dependency('libcrypto')
xxhash_dep = found['libxxhash']
yaml_dep = found['yaml-cpp']
prometheus_dep = found['prometheus-cpp-core']
spdlog_dep = found['spdlog']
fmt_dep = found['fmt']
cli11_dep = found['CLI11']
json_dep = found['nlohmann_json']
# Header only: one file uses it, and `waggle` needs no library more.
toml_dep = found['tomlplusplus'].partial_dependency(includes: true)
xml_dep = found['pugixml']
zlib_dep = found['zlib']
zstd_dep = found['libzstd']
doctest_dep = found.get('doctest', [])
threads_dep = dependency('threads')

blake3_origin = blake3_dep.found() ? 'libblake3 ' + blake3_dep.version() : blake3_root
if not blake3_dep.found()
  add_languages('c', native: false)
  blake3_files = [blake3_root / 'blake3.c', blake3_root / 'blake3_dispatch.c', blake3_root / 'blake3_portable.c']
  if host_machine.cpu_family() == 'x86_64'
    foreach set : ['sse2', 'sse41', 'avx2', 'avx512']
      blake3_files += blake3_root / 'blake3_@0@_x86-64_unix.S'.format(set)
    endforeach
  elif host_machine.cpu_family() == 'aarch64'
    blake3_files += blake3_root / 'blake3_neon.c'
  endif
  # As fast in every build: its own tests have checked it.
  blake3_library = static_library('blake3', blake3_files, c_args: '-O3',
    override_options: ['warning_level=0', 'werror=false', 'unity=off', 'b_sanitize=none'])
  blake3_dep = declare_dependency(compile_args: '-isystem' + blake3_root, link_with: blake3_library)
endif

# AEGIS is optional: the system's libaegis, or the sources that dev.d/build/aegis.sh fetches with cargo.
aegis_option = get_option('aegis')
aegis_root = meson.project_source_root() / get_option('aegis_sources')
aegis_dep = dependency('libaegis', required: aegis_option.disabled() ? aegis_option : false)
# Older releases have another signature.
has_aegis = aegis_dep.found() and cpp.compiles('''#include <aegis.h>
  int f(aegis128l_state* state) { return aegis128l_state_encrypt_update(state, nullptr, nullptr, 0); }''',
  dependencies: aegis_dep, name: 'libaegis is recent')
if not has_aegis and aegis_option.allowed() and fs.is_dir(aegis_root)
  add_languages('c', native: false)
  aegis_files = ['src/transfer/session/aegis_variants.c', aegis_root / 'common/common.c', aegis_root / 'common/cpu.c', aegis_root / 'common/softaes.c']
  foreach part : ['', '_aesni', '_altivec', '_neon_aes', '_neon_sha3', '_soft']
    aegis_files += aegis_root / 'aegis128l/aegis128l@0@.c'.format(part)
  endforeach
  aegis_include = aegis_root / 'include'
  aegis_library = static_library('aegis', aegis_files, c_args: ['-O3', '-I' + aegis_include],
    override_options: ['warning_level=0', 'werror=false', 'unity=off', 'b_sanitize=none'])
  aegis_dep = declare_dependency(compile_args: '-isystem' + aegis_include, link_with: aegis_library)
  has_aegis = true
endif
aegis_option.require(has_aegis, error_message: 'install a recent libaegis, or install cargo and run dev.d/build/aegis.sh')
if not has_aegis
  aegis_dep = declare_dependency(compile_args: '-DWAGGLE_WITHOUT_AEGIS')
endif
summary({
  'AEGIS': has_aegis ? 'yes' : 'no, AES-GCM instead; dev.d/build/aegis.sh fetches it with cargo',
  'BLAKE3': blake3_origin,
  'hardening': is_hardened ? 'yes' : 'no',
  'optimisation': is_quick ? 'reduced by -Dquick=true; not for production' : get_option('optimization'),
  'tests': get_option('tests') ? 'yes' : 'no; -Dtests=true builds them',
})

subdir('src')

# The two programs, at the top of the build directory.
# Of several copies of an inline function the linker keeps the first, so a quick build's most optimised libraries lead.
waggled_libraries = [transfer_core_lib, transfer_lib, asio_lib, http_lib, node_lib, gossip_core_lib, handlers_lib]
waggled = executable('waggled', 'src/daemon/main.cpp', include_directories: src_include, implicit_include_directories: false,
  link_whole: waggled_libraries,
  override_options: control_options, dependencies: [daemon_dep, cli11_dep], install: true)
waggle = executable('waggle', 'src/cli/main.cpp', include_directories: src_include, implicit_include_directories: false,
  override_options: control_options, dependencies: cli_dep, install: true)
configure_file(input: 'api/openapi.yaml', output: 'openapi.yaml', copy: true)
configure_file(input: 'deploy/systemd/waggled.service', output: 'waggled.service', copy: true)
programs_dir = meson.current_build_dir()
built_programs = [waggled, waggle]
csi_programs = []
if has_csi
  waggle_csi = executable('waggle-csi', csi_sources, include_directories: src_include, implicit_include_directories: false,
    override_options: csi_options, cpp_args: csi_args, dependencies: csi_dep, install: true)
  csi_programs = [waggle_csi]
endif
summary({'waggle-csi': has_csi ? 'yes' : 'no; it needs gRPC and protoc'})
subdir('deploy')
if get_option('tests')
  subdir('tests')
  subdir('bench/floor')
endif
if get_option('tests') or get_option('fuzz')
  subdir('tests/fuzz')
endif
if get_option('tests')
  alias_target('quick_unit_tests', unit_executables, noise_tool)
  alias_target('unit_tests', unit_executables, slow_unit_executables, noise_tool)
endif
if get_option('bench')
  subdir('bench')
endif
