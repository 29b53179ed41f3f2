# Throws garbage at real nodes; the end-to-end case `garbage` drives it.
garbage_blaster = executable('garbage_blaster', 'blaster.cpp', 'seeds.cpp', implicit_include_directories: true)
