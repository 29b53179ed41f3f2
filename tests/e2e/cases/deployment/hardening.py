"""The programs have the hardening that docs/reference/systems.md lists, and BLAKE3's vector code."""

import re
from pathlib import Path

from harness.deployment.elf import Elf, binutils
from harness.deployment.packages import PACKAGE, package_case
from harness.nodes.cluster import ROOT, program
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.needs import IS_SANITIZED

from .arm64 import arm64_case, unpacked
from .package_contents import unpack, unpack_image

OBJDUMP = {"x86-64": "objdump", "arm64": f"{ROOT}/.deps/conda/cross/bin/aarch64-conda-linux-gnu-objdump"}
# BLAKE3 rotates 32-bit words by 12 bits. Nothing else in waggled does that in vector registers.
ROTATIONS = {
    "x86-64": {"SSE": r"\tpsrld +\$0xc,%xmm", "AVX2": r"\tvpsrld +\$0xc,%ymm", "AVX-512": r"\tvprord +\$0xc,%zmm"},
    "arm64": {"NEON": r"\t(?:sri|ushr|usra)\tv\d+\.4s, v\d+\.4s, #12\b"},
}
ROTATIONS_MIN = 28  # four in each of seven rounds


def expect_hardened(programs, libraries=()):
    missing = {path.name: Elf(path).missing_hardening() for path in programs}
    missing |= {path.name: Elf(path).missing_link_hardening() for path in libraries}
    expect_equal({name: lacks for name, lacks in missing.items() if lacks}, {}, "missing")


def expect_hardened_tree(usr, *names):
    libraries = list(usr.glob("lib/waggle/*.so*"))
    expect(libraries, f"no libraries in {usr}")
    programs = [usr / "bin" / name for name in names]
    expect_hardened(programs, libraries)
    # This covers the objects of C and assembly too. On arm64, the start-up files of glibc 2.28 have no such mark.
    unmarked = [elf.path.name for elf in map(Elf, programs) if elf.arch == "x86-64" and not elf.has_cet_mark()]
    expect_equal(unmarked, [], "programs with an object that lacks branch protection")


def expect_vector_code(path):
    arch = Elf(path).arch
    code = binutils(OBJDUMP[arch], "--disassemble", "--no-show-raw-insn", path)
    counts = {name: len(re.findall(pattern, code)) for name, pattern in ROTATIONS[arch].items()}
    expect(min(counts.values()) >= ROTATIONS_MIN, f"BLAKE3's rotations in {path.name}: {counts}")


@case("waggled and waggle are compiled with the hardening flags")
def _(_context):
    if IS_SANITIZED:
        raise Skip("a build with sanitizers is not hardened")
    expect_hardened([Path(program(name)) for name in ("waggled", "waggle")])


@package_case("the programs and libraries of the package and the image are hardened")
def _(context):
    expect_hardened_tree(unpack(context, "deb", 'dpkg-deb -x "$1" .', PACKAGE) / "usr", "waggled", "waggle")
    expect_hardened_tree(unpack_image(context) / "usr", "waggled", "waggle", "waggle-csi")


@package_case("the package's waggled has BLAKE3's vector code")
def _(context):
    expect_vector_code(unpack(context, "deb", 'dpkg-deb -x "$1" .', PACKAGE) / "usr/bin/waggled")


@arm64_case("arm64: the tarball's programs and libraries are hardened, and so is waggle-csi")
def _(context):
    expect_hardened_tree(unpacked(context), "waggled", "waggle")
    expect_hardened([Path(ROOT, "build-release-arm64/waggle-csi")])


@arm64_case("arm64: the tarball's waggled has BLAKE3's vector code")
def _(context):
    expect_vector_code(unpacked(context) / "bin/waggled")
