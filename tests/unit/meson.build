# One executable per folder of src/, so that an edit reruns only its own.
doctest_main = static_library('doctest_main', 'doctest_main.cpp', dependencies: doctest_dep)
# What they test is compiled as it ships; the tests themselves compile twice as fast this way. Under sanitizers they are
# optimised: of an inline function the linker keeps one copy, and that would be theirs.
unit_options = [get_option('b_sanitize') == 'none' ? 'optimization=0' : 'optimization=1', 'unity=off']
unit_header_deps = [doctest_dep,
  declare_dependency(include_directories: include_directories('..'), compile_args: test_check_args)]
unit_deps = [unit_header_deps, declare_dependency(link_whole: doctest_main)]
foreach folder : ['base', 'http', 'gossip', 'transfer', 'cache', 'mirror', 'k8s', 'ops', 'node', 'content', 'cli']
  subdir(folder)
endforeach
