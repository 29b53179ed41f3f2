# Decoders under fuzzing: fuzz_NAME for each with -Dfuzz=true (clang), and one program that runs all kept inputs.
fuzz_targets = {
  'announcement_wire': gossip_core_dep, 'auth_challenge': handlers_dep, 'claim_wire': transfer_core_dep,
  'config': config_dep, 'datagram': gossip_core_dep, 'docker_config': handlers_dep,
  'exchange': transfer_core_dep, 'gossip_session': gossip_core_dep, 'gossip_wire': gossip_core_dep, 'handshake': transfer_core_dep,
  'http_server': handlers_dep, 'journal': cache_dep, 'range': handlers_dep, 'repeat_request': handlers_dep, 'router': handlers_dep,
  'object_table': object_table_dep, 'offers': transfer_core_dep, 'records': node_core_dep, 'writes': node_core_dep,
  'session_frames': transfer_core_dep, 'session_message': transfer_core_dep, 'sidecar': cache_dep,
  'state_files': node_core_dep, 'text': node_core_dep, 'url': handlers_dep,
  'aws_chunked': handlers_dep, 's3_xml': handlers_dep, 'sigv4': handlers_dep, 'cloud_formats': handlers_dep,
  'commands': [], 'hub_listing': [boost_dep, json_dep], 'provenance': xxhash_dep, 'reports': json_dep,
  's3_listing': [boost_dep, fmt_dep, xml_dep, xxhash_dep], 'snapshot_files': xxhash_dep,
  'publications': [boost_dep, fmt_dep, json_dep, object_table_dep, zstd_dep], 'xet': [boost_dep, json_dep],
}
# These targets compile a few files of src/, in place of libraries that take minutes.
fuzzed_files = {
  'commands': ['control/commands/command_message.cpp', 'control/commands/command_receiver.cpp',
    'control/commands/node_selector.cpp', 'ops/commands.cpp'],
  'hub_listing': ['base/files/json_text.cpp', 'http/error.cpp', 'http/url.cpp', 'mirror/huggingface/hub_record.cpp',
    'mirror/huggingface/hub_route.cpp', 'mirror/huggingface/offline/stored_listing.cpp'],
  'provenance': ['content/place.cpp', 'node/access/provenance.cpp', 'node/access/provenance_format.cpp',
    'node/access/provenance_table.cpp'],
  'publications': ['content/place.cpp', 'control/sources/publications/delta.cpp', 'control/snapshots/publication.cpp',
    'control/sources/publications/publication_history.cpp', 'control/sources/publications/published_version.cpp',
    'control/sources/publications/version_access.cpp', 'http/error.cpp', 'http/url.cpp',
    'naming/publication_name.cpp', 'node/names/name_records.cpp',
    'trees/file_filter.cpp', 'trees/file_names.cpp', 'trees/tree_manifest.cpp'],
  'reports': ['base/files/json_text.cpp', 'control/commands/node_selector.cpp', 'control/reports/cluster_views.cpp',
    'control/reports/node_report.cpp', 'control/reports/report_asker.cpp'],
  's3_listing': ['http/date.cpp', 'http/error.cpp', 'http/url.cpp', 'node/objects/segments/pack_format.cpp', 'objects/s3/conditions.cpp',
    'objects/s3/listing.cpp', 'objects/s3/s3_error.cpp', 'objects/s3/s3_request.cpp', 'objects/s3/xml_document.cpp'],
  'snapshot_files': ['control/snapshots/snapshot.cpp'],
  'state_files': ['node/system/user_file_driver.cpp', 'node/system/state_files_driver.cpp'],
  'xet': ['base/files/json_text.cpp', 'http/error.cpp', 'http/url.cpp', 'mirror/huggingface/hub_document.cpp',
    'mirror/huggingface/hub_record.cpp', 'mirror/huggingface/hub_route.cpp', 'mirror/huggingface/xet/early_terms.cpp',
    'mirror/huggingface/xet/xet_grant.cpp', 'mirror/huggingface/xet/xet_protocol.cpp'],
}
fuzz_include = include_directories('..')  # for the samples in tests/unit
fuzz_sources = []
foreach name : fuzz_targets.keys()
  fuzz_sources += name + '_fuzz.cpp'
endforeach
# In the sanitizer build, where replaying says most; elsewhere on request: compiling it takes a minute of CPU.
sanitized = get_option('b_sanitize').contains('address')
if get_option('tests')
  fuzz_replay = executable('fuzz_replay', 'target.cpp', 'replay_main.cpp', fuzz_sources,
    build_by_default: sanitized, override_options: ['optimization=0', 'unity=off'],
    include_directories: fuzz_include, cpp_args: test_check_args, dependencies: daemon_dep)
  if sanitized
    unit_executables += fuzz_replay
    test('fuzz_corpus', fuzz_replay, args: meson.current_source_dir() / 'corpus', timeout: 120)
  endif
endif
# The sanitizer build links each target too, from the objects of fuzz_replay: that finds a file missing in fuzzed_files.
if get_option('fuzz') or (sanitized and cpp.get_id() == 'clang')
  fuzz_main_lib = static_library('fuzz_main', 'target.cpp', 'fuzz_main.cpp', dependencies: base_dep)
  foreach name, dep : fuzz_targets
    fuzzed_sources = []
    foreach path : fuzzed_files.get(name, [])
      fuzzed_sources += '../../src' / path
    endforeach
    fuzzed_lib = name in fuzzed_files ? static_library('fuzzed_' + name, fuzzed_sources, dependencies: [dep, base_dep]) : []
    source = name + '_fuzz.cpp'
    target = get_option('fuzz') ? {'sources': source} : {'objects': fuzz_replay.extract_objects(source)}
    fuzz_program = executable('fuzz_' + name, kwargs: target, link_whole: fuzz_main_lib, link_with: fuzzed_lib,
      link_args: '-fsanitize=fuzzer', override_options: ['unity=off'],
      include_directories: fuzz_include, dependencies: [dep, base_dep])
    if get_option('tests')
      unit_executables += fuzz_program
    endif
  endforeach
endif
