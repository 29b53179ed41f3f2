"""What the packages and the image contain."""

import json
import pathlib
import tarfile

from harness.deployment.packages import PACKAGE, beside_package, package_case, rpm, tarball
from harness.network.outside import run
from harness.nodes.cluster import ROOT
from harness.runner.cases import expect, expect_equal

LICENCES = "usr/share/doc/waggle/THIRD-PARTY-LICENSES"
# For each bundled library and each that is compiled in, words of its own licence.
NOTICES = {
    "libboost_url": "Boost Software License",
    "libcrypto": "openssl",
    "libssl": "Apache License",
    "libfmt": "Victor Zverovich",
    "libgcc_s": "GCC RUNTIME LIBRARY EXCEPTION",
    "libstdc++": "GNU GENERAL PUBLIC LICENSE",
    "libprometheus-cpp-core": "Jupp Mueller",
    "libpugixml": "Arseny Kapoulkine",
    "libsodium": "ISC License",
    "libspdlog": "Gabi Melman",
    "libxxhash": "Yann Collet",
    "libyaml-cpp": "Jesse Beder",
    "libz": "Jean-loup Gailly",
    "libzstd": "Zstandard",
    "CLI11": "University of Cincinnati",
    "nlohmann-json": "Niels Lohmann",
    "toml++": "Mark Gillard",
    "msgpack": "FURUHASHI",
    "BLAKE3": "Jack O'Connor",
    "aegis": "aegis 0.",
}


def unpack(context, name, script, archive):
    directory = context.scratch.dir(name)
    run("sh", "-ec", f'cd "$0"; {script}', directory, archive)
    return pathlib.Path(directory)


def unpack_image(context):
    directory = unpack(
        context, "image", 'skopeo --insecure-policy copy --quiet "oci-archive:$1" dir:.', beside_package("*-image.tar")
    )
    [layer] = json.loads((directory / "manifest.json").read_text())["layers"]
    return unpack(context, "layer", 'tar -xf "$1"', str(directory / layer["digest"].removeprefix("sha256:")))


@package_case("the .deb, the .rpm, the tarball and the image have the same programs and libraries, and their licences")
def _(context):
    deb, image = unpack(context, "deb", 'dpkg-deb -x "$1" .', PACKAGE), unpack_image(context)
    libraries = list(deb.glob("usr/lib/waggle/*.so*"))
    expect_equal({path.name.partition(".so")[0] for path in libraries} - NOTICES.keys(), set(), "libraries without a notice")
    for root in (
        deb,
        unpack(context, "rpm", 'rpm2archive - <"$1" | tar -xz', rpm()),
        unpack(context, "tarball", 'tar -xf "$1" --strip-components=1', tarball()),
        image,
    ):
        for path in (deb / "usr/bin/waggled", deb / "usr/bin/waggle", *libraries):
            expect((root / path.relative_to(deb)).read_bytes() == path.read_bytes(), f"{root.name} has another {path.name}")
        licences = (root / LICENCES).read_text()
        expect_equal([name for name, words in NOTICES.items() if words not in licences], [], f"{root.name} lacks the licences")
    for name in ("waggled", "waggle", "waggle-csi"):
        run("chroot", str(image), f"/usr/bin/{name}", "--help")


@package_case("no bundled library looks for files where it was built")
def _(context):
    with tarfile.open(tarball()) as archive:
        libraries = {member.name: archive.extractfile(member).read() for member in archive if ".so." in member.name}
    expect(any("libcrypto" in name for name in libraries), f"no OpenSSL among {list(libraries)}")
    expect_equal([name for name, content in libraries.items() if f"{ROOT}/.deps".encode() in content], [], "libraries")


@package_case("SHA256SUMS covers every file of a release")
def _(context):
    checked = run("sh", "-ec", 'cd "$(dirname "$0")"; sha256sum --check SHA256SUMS', PACKAGE)
    for path in (PACKAGE, rpm(), tarball(), beside_package("*-image.tar")):
        expect(f"{pathlib.Path(path).name}: OK" in checked, f"{path} is not in:\n{checked}")
