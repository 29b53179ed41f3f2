# The unit test programs: unit_MODULE, and unit_MODULE_driver for tests that do I/O. Each folder adds to unit_programs.
doctest_main = static_library('doctest_main', 'doctest_main.cpp', dependencies: doctest_dep)
# Assertions without their own try block compile faster; an exception then fails the whole case.
unit_header_deps = [doctest_dep, declare_dependency(include_directories: include_directories('..'),
  compile_args: [test_check_args, '-DDOCTEST_CONFIG_SUPER_FAST_ASSERTS',
    get_option('b_sanitize').contains('address') ? '-DWAGGLE_SANITIZED' : []])]
unit_deps = [unit_header_deps, declare_dependency(link_whole: doctest_main)]
# The tests themselves compile twice as fast without optimisation.
unit_options = ['optimization=0', 'unity=off']

unit_programs = {}
foreach folder : ['base', 'http', 'gossip', 'transfer', 'cache', 'mirror', 'objects', 'table', 'k8s', 'ops', 'config', 'node', 'control', 'content', 'cli']
  subdir(folder)
endforeach

combine_tests = [python, files('../../dev.d/build/combine_tests.py'), '@OUTPUT@', '@INPUT@']
unit_executables = []
slow_unit_executables = []
foreach name, program : unit_programs
  sources = program['sources']
  if get_option('unity') != 'off' and sources.length() > 1
    sources = []
    parts = (program['sources'].length() - 1) / get_option('unity_size') + 1
    foreach part : range(parts)
      members = []
      foreach index : range(part, program['sources'].length(), parts)
        members += program['sources'][index]
      endforeach
      sources += custom_target(output: '@0@_@1@.cpp'.format(name, part), input: members, command: combine_tests)
    endforeach
  endif
  # The linker keeps the tests' copy of an inline function. Under sanitizers an unoptimised copy makes the long tests of
  # these modules several times slower.
  is_long = get_option('b_sanitize') != 'none' and name in ['gossip', 'transfer']
  built = executable('unit_' + name, sources, dependencies: [program['dependencies'], unit_deps],
    override_options: is_long ? ['optimization=1', 'unity=off'] : unit_options)
  test(name, built, timeout: 150)
  # CI's sanitizer build leaves these two out: they take minutes to compile.
  if name in ['cli', 'k8s']
    slow_unit_executables += built
  else
    unit_executables += built
  endif
endforeach
