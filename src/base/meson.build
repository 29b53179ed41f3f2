base_lib = static_library('waggle_base',
  'assert.cpp',
  'bitfield.cpp',
  'blob_layout.cpp',
  'bytes.cpp',
  'digest.cpp',
  'endpoint.cpp',
  'error.cpp',
  'host_list.cpp',
  'ids.cpp',
  'msg.cpp',
  'prng.cpp',
  'text.cpp',
  'user_text.cpp',
  'crypto/identity.cpp',
  'crypto/keys.cpp',
  'crypto/random_source.cpp',
  'crypto/sha256.cpp',
  'crypto/sha256_lanes.cpp',
  'crypto/sha256_steps.cpp',
  'crypto/siphash.cpp',
  cpp_args: '-DOPENSSL_SUPPRESS_DEPRECATED',  # for crypto/sha256.cpp, which may not come first in a unity file
  include_directories: src_include, override_options: core_options, implicit_include_directories: false,
  dependencies: [boost_dep.partial_dependency(includes: true, compile_args: true), sodium_dep, crypto_dep, msgpack_dep])
base_dep = declare_dependency(link_with: base_lib, include_directories: src_include,
  dependencies: [boost_dep.partial_dependency(includes: true, compile_args: true), sodium_dep, crypto_dep])

# A library of its own, so that a new commit compiles one line and links the programs again.
version_lib = static_library('waggle_version',
  vcs_tag(command: ['sh', meson.current_source_dir() / 'commit.sh'], fallback: 'unknown',
    input: 'build_version.cpp.in', output: 'build_version.cpp'),
  include_directories: src_include, override_options: ['unity=off'], implicit_include_directories: false)

# What drivers link: Asio's declarations everywhere, its bodies (and its TLS) compiled once.
asio_args = ['-DBOOST_ASIO_SEPARATE_COMPILATION']
asio_lib = static_library('waggle_asio',
  'io/asio_driver.cpp',
  'io/async_driver.cpp',
  'io/waits_driver.cpp',
  'io/process_limits_driver.cpp',
  'io/name_lookup_driver.cpp',
  'io/socket_address_driver.cpp',
  'io/sodium_driver.cpp',
  'io/udp_socket_driver.cpp',
  cpp_args: asio_args, override_options: request_options,
  include_directories: src_include, implicit_include_directories: false, dependencies: [base_dep, boost_dep, ssl_dep, threads_dep])
asio_dep = declare_dependency(link_with: asio_lib, compile_args: asio_args,
  dependencies: [boost_dep, ssl_dep, threads_dep])

# JSON, and files as people write them.
files_lib = static_library('waggle_files',
  'files/json_document.cpp',
  'files/json_text.cpp',
  'files/secret_text.cpp',
  'files/toml_document.cpp',
  override_options: request_options, implicit_include_directories: false,
  dependencies: [base_dep, json_dep, toml_dep])
files_dep = declare_dependency(link_with: files_lib, dependencies: [base_dep])
