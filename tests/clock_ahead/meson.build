clock_ahead = shared_module('clock_ahead', 'clock_ahead.cpp', name_prefix: '', override_options: ['b_sanitize=none'], install: false)
machine_faults = shared_module('machine_faults', 'machine_faults.cpp', name_prefix: '', override_options: ['b_sanitize=none'], install: false)
