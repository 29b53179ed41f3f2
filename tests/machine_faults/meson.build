machine_faults = shared_module('machine_faults', 'machine_faults.cpp', name_prefix: '', override_options: ['b_sanitize=none'], install: false)
