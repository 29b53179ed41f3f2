slow_sync = shared_module('slow_sync', 'slow_sync.cpp', name_prefix: '', override_options: ['b_sanitize=none'], install: false)
sync_gate = shared_module('sync_gate', 'sync_gate.cpp', name_prefix: '', override_options: ['b_sanitize=none'], install: false)
