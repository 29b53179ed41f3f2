# Decoders under fuzzing: fuzz_NAME for each with -Dfuzz=true (clang), and one program that runs all kept inputs.
fuzz_targets = {
  'announcement_wire': gossip_core_dep, 'auth_challenge': handlers_dep, 'claim_wire': transfer_core_dep,
  'config': config_dep, 'datagram': gossip_core_dep, 'docker_config': handlers_dep,
  'exchange': transfer_core_dep, 'gossip_session': gossip_core_dep, 'gossip_wire': gossip_core_dep, 'handshake': transfer_core_dep,
  'http_server': handlers_dep, 'journal': cache_dep, 'range': handlers_dep, 'repeat_request': handlers_dep, 'router': handlers_dep,
  'object_table': object_table_dep, 'records': node_core_dep,
  'session_frames': transfer_core_dep, 'session_message': transfer_core_dep, 'sidecar': cache_dep,
  'state_files': node_core_dep, 'text': node_core_dep, 'url': handlers_dep,
  'aws_chunked': handlers_dep, 's3_xml': handlers_dep, 'sigv4': handlers_dep,
}
# Two files of the daemon's, without its other drivers.
state_files_source = files(
  '../../src/node/settings/user_file_driver.cpp',
  '../../src/node/system/state_files_driver.cpp',
)
fuzz_sources = [state_files_source]
fuzz_include = include_directories('..')  # for the samples in tests/unit
fuzz_deps = []
fuzz_programs = []
foreach name, dep : fuzz_targets
  fuzz_sources += name + '_fuzz.cpp'
  fuzz_deps += dep
  if get_option('fuzz')
    fuzz_programs += executable('fuzz_' + name, 'target.cpp', 'fuzz_main.cpp', name + '_fuzz.cpp',
      name == 'state_files' ? state_files_source : [], link_args: '-fsanitize=fuzzer',
      include_directories: fuzz_include, dependencies: [dep, base_dep])
  endif
endforeach
if get_option('fuzz')
  alias_target('fuzz_targets', fuzz_programs)
endif
# In the sanitizer build, where replaying says most; elsewhere on request: compiling it takes a minute of CPU.
if get_option('tests')
  sanitized = get_option('b_sanitize').contains('address')
  fuzz_replay = executable('fuzz_replay', 'target.cpp', 'replay_main.cpp', fuzz_sources,
    build_by_default: sanitized, override_options: ['optimization=0', 'unity=off'],
    include_directories: fuzz_include, cpp_args: test_check_args, dependencies: [fuzz_deps, base_dep])
  if sanitized
    unit_executables += fuzz_replay
    test('fuzz_corpus', fuzz_replay, args: meson.current_source_dir() / 'corpus', timeout: 120)
  endif
endif
