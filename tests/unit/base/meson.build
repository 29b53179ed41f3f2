unit_programs += {'base': {'sources': files(
  'backoff_test.cpp',
  'bitfield_test.cpp',
  'blob_layout_test.cpp',
  'bytes_test.cpp',
  'deadlines_test.cpp',
  'digest_test.cpp',
  'endpoint_test.cpp',
  'msg_test.cpp',
  'prng_test.cpp',
  'rate_limit_test.cpp',
  'timer_table_test.cpp',
  'user_text_test.cpp',
  'crypto/identity_test.cpp',
  'crypto/sha256_lanes_test.cpp',
  'crypto/sha256_test.cpp',
  'crypto/siphash_test.cpp',
  'files/json_document_test.cpp',
  'files/secret_text_test.cpp',
  'files/toml_document_test.cpp',
), 'dependencies': [files_dep]}}
unit_programs += {'base_driver': {'sources': files(
  'io/process_limits_test.cpp',
), 'dependencies': [base_dep, asio_dep]}}
