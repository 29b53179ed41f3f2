clock_ahead = shared_module('clock_ahead', 'clock_ahead.cpp', name_prefix: '', override_options: ['b_sanitize=none'], install: false)
