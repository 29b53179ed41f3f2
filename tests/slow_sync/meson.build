slow_sync = shared_module('slow_sync', 'slow_sync.cpp', name_prefix: '', override_options: ['b_sanitize=none'], install: false)
