# Live sessions with an independent implementation. Needs PyPI once: `meson test --suite interop`.
noise_tool = executable('noise_tool', 'noise_tool.cpp', dependencies: transfer_core_dep)
test('noise', python, args: [files('run.py'), noise_tool], suite: 'interop', timeout: 180)
