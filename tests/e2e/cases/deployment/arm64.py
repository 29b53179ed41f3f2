"""The cross build under qemu-user. `./dev soak arm64` sets WAGGLE_ARM64_TARBALL."""

import os
import pathlib

from harness.clients.basic import http_pull
from harness.mocks.mock_registry import MockRegistry
from harness.network.outside import run
from harness.nodes.cluster import ROOT
from harness.origins.image import MIB, make_image
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

TARBALL = os.environ.get("WAGGLE_ARM64_TARBALL")
QEMU = f"{ROOT}/.deps/arm64/run"


def arm64_case(name):
    return case(name) if TARBALL else lambda function: function


def unpacked(context):
    directory = context.scratch.dir("tarball")
    run("tar", "-xf", TARBALL, "--strip-components=1", "-C", directory)
    return pathlib.Path(directory, "usr")


def share_both_ways(context, *command):
    registry = MockRegistry(context.scratch)
    cluster = context.idle_cluster(registry, 2)
    arm, native = cluster.nodes
    arm.process = context.scratch.start(arm.name, [QEMU, *command, "--config", arm.config_path])
    native.start()
    cluster.wait_joined(120)
    for first, second in ((arm, native), (native, arm)):
        image = make_image(context.scratch.dir("images", first.name), f"team/{first.name}", [12 * MIB, MIB])
        registry.push(image)
        http_pull(first.mirror, image)
        for blob in image.blobs:
            wait_for(lambda node=second, blob=blob: (node.api(f"blobs/{blob.digest}") or {}).get("holders"), 60, "a holder")
        sent = registry.blob_bytes()
        http_pull(second.mirror, image)
        expect_equal(registry.blob_bytes() - sent, 0, f"bytes from the registry for {second.name}")
    arm.stop()


@arm64_case("the tarball's waggled on glibc 2.28 shares downloads with an x86-64 node in both directions")
def _(context):
    share_both_ways(context, f"{unpacked(context)}/bin/waggled")


@arm64_case("the payload cipher is AEGIS, also with Debian 12's libsodium, which has no AES on Arm")
def _(context):
    debian, log = f"{ROOT}/.deps/arm64/bookworm", pathlib.Path(context.scratch.path, "translated")
    # qemu names each function of which it translates a part.
    share_both_ways(context, "-L", debian, "-E", f"LD_PRELOAD={debian}/usr/lib/aarch64-linux-gnu/libsodium.so.23",
                    "-d", "in_asm", "-D", str(log), f"{ROOT}/build-release-arm64/waggled")
    with log.open() as lines:
        functions = {line.split()[-1] for line in lines if line.startswith("IN: ") and "aegis" in line}
    for step in ("encrypt", "decrypt"):
        expect(any(step in name for name in functions), f"AEGIS did not {step}; it ran {sorted(functions)}")


@arm64_case("the cross build has made the manual and the completions")
def _(context):
    share = unpacked(context) / "share"
    expect("containerd" in (share / "bash-completion/completions/waggle").read_text(), "a verb is missing in the completions")
    expect("containerd apply" in run("zcat", f"{share}/man/man1/waggle.1.gz"), "a verb is missing in the manual")
