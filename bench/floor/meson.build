# Programs that only benchmarks run. They are never installed.
executable('floor_node', 'floor_node.cpp', implicit_include_directories: false, dependencies: crypto_dep, build_by_default: false)

# waggled's own libraries, with the functions that touch payload replaced by those of hollow.cpp.
hollow_link_args = []
foreach symbol : ['SHA256_Update', 'SHA256_Final', 'blake3_hasher_update', 'pread64', 'pwritev64', 'sendfile64',
    '_ZN6waggle12sha256_lanesEv',
    'XXH3_64bits_withSeed', 'xxh3_hash_avx2', 'xxh3_hash_avx512f', 'xxh3_update_avx2', 'xxh3_update_avx512f',
    '_ZN6waggle8transfer13SessionSealer12seal_payloadERKNS0_13PayloadHeaderESt4spanIKSt4byteLm18446744073709551615EES5_IS6_Lm18446744073709551615EE',
    '_ZN6waggle8transfer13SessionOpener12open_payloadERKNS0_6RecordERKSt8functionIFSt4spanISt4byteLm18446744073709551615EERKNS0_13PayloadHeaderEEE',
    '_ZNK6waggle8transfer11ChunkPieces4joinESt4spanISt4byteLm18446744073709551615EEm']
  hollow_link_args += '-Wl,--wrap=' + symbol
endforeach
executable('waggled_hollow', 'hollow.cpp', objects: waggled.extract_all_objects(recursive: false), link_whole: waggled_libraries,
  include_directories: src_include, implicit_include_directories: false, link_args: hollow_link_args, dependencies: daemon_dep,
  build_by_default: false)
