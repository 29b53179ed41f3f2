# The CSI driver, if gRPC is installed.
csi_option = get_option('csi')
grpc_dep = dependency('grpc++', required: csi_option)
protobuf_dep = dependency('protobuf', required: csi_option)
protoc = find_program('protoc', required: csi_option)
grpc_plugin = find_program('grpc_cpp_plugin', required: csi_option)
has_csi = grpc_dep.found() and protobuf_dep.found() and protoc.found() and grpc_plugin.found()
if has_csi
  # The headers of a recent Abseil otherwise call functions that only its debug build has.
  if grpc_dep.version().version_compare('>=1.60')
    grpc_dep = declare_dependency(dependencies: grpc_dep, compile_args: '-DNDEBUG')
  else
    # An older one includes <ciso646>, about which libstdc++ warns.
    grpc_dep = declare_dependency(dependencies: grpc_dep, compile_args: cpp.get_supported_arguments('-Wno-cpp'))
  endif
  csi_stubs = []
  foreach name : ['csi', 'registration']
    csi_stubs += custom_target(name + ' stubs', input: name + '.proto',
      output: [name + '.pb.cc', name + '.pb.h', name + '.grpc.pb.cc', name + '.grpc.pb.h'],
      command: [protoc, '--proto_path=@CURRENT_SOURCE_DIR@', '--cpp_out=@OUTDIR@', '--grpc_out=@OUTDIR@',
        '--plugin=protoc-gen-grpc=' + grpc_plugin.full_path(), '@INPUT@'])
  endforeach
  # The two generated files cannot share a unity file.
  registration_lib = static_library('waggle_csi_registration', csi_stubs[1],
    override_options: csi_options + ['warning_level=0'], cpp_args: csi_args, dependencies: [grpc_dep, protobuf_dep])
  csi_sources = [csi_stubs[0], csi_stubs[1][1], csi_stubs[1][3], files('main.cpp', 'publisher_driver.cpp', 'services_driver.cpp', 'volume_request.cpp')]
  # As a system directory, so that the generated headers cause no warnings.
  csi_dep = declare_dependency(link_with: registration_lib, compile_args: '-isystem' + meson.current_build_dir(),
    dependencies: [cli_dep, cli11_dep, grpc_dep, protobuf_dep])
endif
