#!/bin/bash
# Prepares the cross build for arm64 in .deps/arm64: Meson's file cross.ini, and `run`, which starts a program under qemu.
set -euo pipefail
cd "$(dirname "$0")/../.."
. dev.d/build/toolchain.sh

dev.d/build/setup.sh arm64
home=$PWD/.deps/arm64 target=aarch64-conda-linux-gnu
sysroot=$(sed -n 's/^sysroot_linux-64/sysroot_linux-aarch64/p' dev.d/conda/native.txt)
tools=$(dev.d/tools/conda.sh cross gxx_impl_linux-aarch64=15.2.0 "$sysroot")
mapfile -t packages < <(entries dev.d/conda/libraries.txt)
conda=$(CONDA_OVERRIDE_GLIBC=2.28 dev.d/tools/conda.sh arm64 --platform linux-aarch64 "${packages[@]}")
conda=${conda%/bin}

debian=$home/debian/usr
if ! cmp -s dev.d/packages/arm64-libraries.txt "$home/packages"; then
  rm -rf "$home"
  mapfile -t packages < <(entries dev.d/packages/arm64-libraries.txt)
  dev.d/tools/debian_files.sh arm64 "$home/debian" "${packages[@]}"
  find "$debian" -name '*.pc' -exec sed -i "s,=/usr,=$debian," {} +
  cp dev.d/packages/arm64-libraries.txt "$home/packages"
fi
libraries=$debian/lib/aarch64-linux-gnu

cat >"$home/run" <<TEXT
#!/bin/sh
exec qemu-aarch64 -L '${tools%/bin}/$target/sysroot' "\$@"
TEXT
chmod +x "$home/run"
cat >"$home/cross.ini.new" <<TEXT
[host_machine]
system = 'linux'
cpu_family = 'aarch64'
cpu = 'aarch64'
endian = 'little'

[binaries]
c = ['ccache', '$tools/$target-gcc']
cpp = ['ccache', '$tools/$target-g++']
ar = '$tools/$target-ar'
strip = '$tools/$target-strip'
pkg-config = 'pkg-config'
exe_wrapper = '$home/run'

[properties]
pkg_config_libdir = ['$conda/lib/pkgconfig', '$conda/share/pkgconfig', '$libraries/pkgconfig', '$debian/share/pkgconfig']
boost_includedir = '$debian/include'
boost_librarydir = '$libraries'

[built-in options]
cpp_args = ['-isystem$conda/include', '-isystem$debian/include']
cpp_link_args = ['-L$conda/lib', '-L$libraries', '-Wl,-rpath,$conda/lib:$libraries', '-Wl,-rpath-link,$conda/lib']
TEXT
# Meson configures again whenever the file is written.
cmp -s "$home"/cross.ini{.new,} || cp "$home"/cross.ini{.new,}
