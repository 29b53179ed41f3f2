"""Real clients pull a private image of several layers through waggled, by tag and by digest.

The clients have no password of the registry: waggled alone buys tokens. Where they have one, it is for the registry
behind the mirror.
"""

import os
import subprocess
import threading

from harness.clients.runtimes import Buildah, Containerd2WithCri, ContainerdWithCri, SkopeoWithMirror
from harness.nodes.cluster import ROOT
from harness.origins.image import MIB, add_index, make_image
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.token_auth import PrivateRegistry

PULLER = ("puller", "a secret of 1 node")


def private_image(context, *layer_sizes, rate=None):
    """A registry that wants a token, and an image with an index of platforms, whose containers can run."""
    program = os.path.join(context.scratch.dir("program"), "show")
    subprocess.run(["cc", "-static", "-Os", "-o", program, os.path.join(ROOT, "tests", "e2e", "tools", "show.c")],
                   check=True, timeout=60)
    registry = PrivateRegistry(context.scratch, {PULLER[0]: (PULLER[1], ["team/app"])}, rate)
    image = make_image(context.scratch.dir("images"), "team/app", layer_sizes, program)
    add_index(context.scratch.dir("images"), image)
    registry.push(image)
    return registry, image


def private_nodes(context, registry, count, **mirror):
    return context.cluster(registry, count, {**registry.config_for(PULLER[0]), "mirror": mirror}).nodes


def runtime(context, kind, name, node, registry):
    client = kind(context.scratch, name).start()
    client.use_mirror(node.mirror, registry.endpoint)
    return client


def by_tag_and_digest(image):
    return ":v1", "@" + image.top.digest


def expect_one_download_by_waggle(registry, image):
    """As the registry counts it: each byte left once, and nobody but waggled ever asked."""
    registry.settle()
    sent = registry.log.blob_bytes()
    expect(image.blob_bytes <= sent <= 1.05 * image.blob_bytes, f"{sent} of {image.blob_bytes} bytes left the registry")
    asked = {request["user_agent"].partition("/")[0] for request in registry.log.records()}
    expect_equal(asked, {"waggle"}, "who asked the registry")
    expect_equal(registry.tokens.tokens_given(), 1, "tokens that were bought")


def containerd2_case(name):
    """A case for machines where dev.d/tools/containerd2.sh has built containerd 2.x: `./dev soak clients` does that."""
    return case(name) if Containerd2WithCri.can_be_tried() else lambda function: function


@case("containerd 1.6 pulls a private image by ctr, by tag and by digest, and runs a container of it")
def _(context):
    registry, image = private_image(context, 12 * MIB, 3 * MIB)
    node = private_nodes(context, registry, 1)[0]
    client = runtime(context, ContainerdWithCri, "ctr", node, registry)
    client.pull(None, image, reference="@" + image.top.digest)
    client.verify(image)
    client.forget_all()
    client.pull(None, image, reference=":v1", unpack=True)
    client.verify(image)
    expect_one_download_by_waggle(registry, image)
    output = client.run_container(image, "/bin/program", "/srv/layer-0.txt", "/srv/layer-1.txt")
    expect_equal(output, b"layer 0\nlayer 1\n", "what the container wrote")


@case("containerd 1.6 pulls a private image by CRI as kubelet asks it, by tag and by digest")
def _(context):
    registry, image = private_image(context, 12 * MIB, 3 * MIB)
    node = private_nodes(context, registry, 1)[0]
    client = runtime(context, ContainerdWithCri, "cri", node, registry)
    for reference in by_tag_and_digest(image):
        client.pull_by_cri(image, reference)
        client.verify(image)
        client.forget_all()
    expect_one_download_by_waggle(registry, image)


@containerd2_case("containerd 2.x pulls a private image in parallel pieces, by its transfer service and by CRI")
def _(context):
    registry, image = private_image(context, 12 * MIB, 3 * MIB)
    node = private_nodes(context, registry, 1)[0]
    client = runtime(context, Containerd2WithCri, "two", node, registry)
    for reference in by_tag_and_digest(image):
        for pull in (lambda to: client.pull(None, image, reference=to), lambda to: client.pull_by_cri(image, to)):
            pieces = node.metrics().total("waggle_requests_total", code="206")
            pull(reference)
            client.verify(image)
            client.forget_all()
            expect(node.metrics().total("waggle_requests_total", code="206") >= pieces + 15, "it asks for pieces")
    expect_one_download_by_waggle(registry, image)


@case("skopeo and buildah pull a private image through a mirror of registries.conf, by tag and by digest")
def _(context):
    registry, image = private_image(context, 12 * MIB, 3 * MIB)
    node = private_nodes(context, registry, 1)[0]
    for kind in (SkopeoWithMirror, Buildah):
        client = kind(context.scratch, "mirror", node.mirror, registry)
        for reference in by_tag_and_digest(image):
            client.pull(image, reference)
    expect_one_download_by_waggle(registry, image)


@case("containerd ends with the right image when waggled refuses it, dies in the middle of a layer, and is down")
def _(context):
    pull_past_waggled(context, ContainerdWithCri)


@containerd2_case("containerd 2.x ends with the right image, too; a death in the middle of a layer may cost it a second pull")
def _(context):
    # It asks for later pieces at the host of the first one alone, and gives up when that refuses: kubelet pulls again.
    pull_past_waggled(context, Containerd2WithCri, pulls_at_a_death=2)


@containerd2_case("containerd 2.x, which fetches a layer in pieces, does not notice that waggled leaves in the middle of one")
def _(context):
    registry, _ = private_image(context, MIB, rate=40_000_000)
    node = private_nodes(context, registry, 1)[0]
    client = runtime(context, Containerd2WithCri, "leaving", node, registry)
    client.pull_flags = ("--user", ":".join(PULLER))
    image = make_image(context.scratch.dir("images", "more"), "team/app", [24 * MIB, 3 * MIB])
    registry.push(image)
    leaver = threading.Thread(target=act_in_the_middle, args=(node, image.biggest, node.terminate))
    leaver.start()
    client.pull(None, image, unpack=True)
    leaver.join()
    client.verify(image)


def pull_past_waggled(context, kind, pulls_at_a_death=1):
    registry, image = private_image(context, 24 * MIB, 3 * MIB, rate=40_000_000)
    node = private_nodes(context, registry, 1, on_miss="not_found")[0]
    client = runtime(context, kind, "fallback", node, registry)
    client.pull_flags = ("--user", ":".join(PULLER))

    def pull(tries=1):
        while tries:
            tries -= 1
            try:
                client.pull(None, image, reference=":v1", unpack=True)
                break
            except AssertionError:
                if not tries:
                    raise
        client.verify(image)
        client.forget_all()

    pull()
    expect_equal(node.source_bytes()["upstream"], 0, "bytes that waggled fetched")

    expect_equal(node.terminate(), 0, "exit code on SIGTERM")
    node.change_config({"mirror": {"on_miss": "fetch"}})
    node.start().wait_ready()
    killer = threading.Thread(target=act_in_the_middle, args=(node, image.biggest, node.kill9))
    killer.start()
    pull(pulls_at_a_death)
    killer.join()
    expect(not node.process.running(), "it was killed while the layer was under way")
    registry.settle()
    ends = [request["range"] for request in registry.log.records()
            if request["path"].endswith(image.biggest.digest) and request["user_agent"].startswith("containerd")]
    expect(ends[-1], f"containerd took the rest of the layer alone: {ends}")

    pull()


def act_in_the_middle(node, blob, act):
    wait_for(lambda: node.have_bytes(blob.digest) >= 0.3 * blob.size, 60, "30 % of the layer is here", every=0.005)
    act()


@case("the registry and its token server die when one node has the image: the others get it by tag and by digest")
def _(context):
    registry, image = private_image(context, 12 * MIB, 3 * MIB)
    nodes = private_nodes(context, registry, 3)
    clients = [runtime(context, ContainerdWithCri, node.name, node, registry) for node in nodes]
    clients[0].pull(None, image, reference=":v1")
    for node in nodes[1:]:
        wait_for(lambda node=node: all(nodes[0].name in node.holders(digest)
                                       for digest in image.digests), 20, f"{node.name} knows who has everything")
    registry.stop()
    registry.tokens.stop()
    for node, client, references in zip(nodes[1:], clients[1:], (by_tag_and_digest(image),
                                                                 reversed(by_tag_and_digest(image)))):
        for reference in references:
            client.pull(None, image, reference=reference)
            client.verify(image)
            client.forget_all()
        expect_equal(node.source_bytes()["upstream"], 0, f"{node.name}: bytes from upstream")
