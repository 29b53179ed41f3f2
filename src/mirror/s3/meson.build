s3_lib = static_library('waggle_s3',
  implicit_include_directories: false, dependencies: [content_dep, xml_dep, zlib_dep, crypto_dep, fmt_dep])
s3_dep = declare_dependency(link_with: s3_lib, dependencies: [content_dep, xml_dep, zlib_dep, crypto_dep, fmt_dep])
