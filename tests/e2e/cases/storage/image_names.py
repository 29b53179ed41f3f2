"""What containerd calls its images, learned over gRPC. `./dev soak names` builds waggled with it."""

import os
import subprocess

from harness.cases import case, expect, expect_equal
from harness.clients import HOST, Containerd, http_get
from harness.image import MIB
from harness.cluster import program
from harness.process import wait_for


def with_grpc(name):
    """A case for builds that can ask containerd."""
    return case(name) if os.environ.get("WAGGLE_IMAGE_NAMES") else lambda function: function


@with_grpc("tags that only containerd knows are answered in the whole cluster while upstream is down; `waggle ls` names them")
def _(context):
    registry = context.registry()
    image = context.image(registry, 2 * MIB)
    client = Containerd(context.scratch, "named").start()
    client.use_mirror(registry.endpoint, registry.endpoint)
    client.pull(None, image, reference=":v1", unpack=True)  # without waggle
    cluster = context.idle_cluster(registry, 2)
    cluster.nodes[0].change_config({"cache": {"containerd": {
        "content_store": os.path.join(client.home, "root", "io.containerd.content.v1.content"),
        "images": client.address, "namespace": "default"}}})
    one, two = cluster.start().nodes
    name = f"{HOST}/{image.repo}:v1"
    wait_for(lambda: name in (one.api(f"blobs/{image.manifest.digest}") or {}).get("names", []), 30, "the first node knows the name")
    shown = subprocess.run([program("waggle"), "ls", "--api", one.config["ops"]["socket"]], capture_output=True, text=True,
                           check=True, timeout=20).stdout
    expect(name in shown, shown)

    registry.stop()
    target = f"/v2/{image.repo}/manifests/v1?ns={HOST}"
    for node in (one, two):
        wait_for(lambda node=node: http_get(node.mirror + target).status == 200, 30, "the tag is answered")
        answer = http_get(node.mirror + target)
        expect_equal(answer.headers["docker-content-digest"], image.manifest.digest, "digest of the tag")
