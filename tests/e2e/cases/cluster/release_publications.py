"""A publication in a cluster with a node of the release."""

import hashlib
import os

from harness.cases import case, expect, expect_equal
from harness.clients import HOST, http_get
from harness.mock_registry import MockRegistry
from harness.operations.commands import run_json
from harness.operations.trees import write_tree

from .release_builds import builds


@case("publish --all names the release's node, which gets no private file and goes on serving")
def _(context):
    (old, new), registry = builds(), MockRegistry(context.scratch)
    cluster = context.idle_cluster(registry, 3)
    for build, node in zip((new, new, old), cluster.nodes, strict=True):
        build.start(context.scratch, node)
    cluster.wait_joined()
    private, layer = os.urandom(1 << 20), os.urandom(1 << 20)
    source = write_tree(context.scratch.dir("source"), {"a": private})
    nodes = run_json(cluster.nodes[0], "publish", source, "waggle://a", "--all", status=1)["nodes"]
    expect_equal({node["name"]: node["state"] for node in nodes}, {"n1": "done", "n2": "done", "n3": "too_old"}, "the nodes")
    registry.add_blob("app", layer)
    for content in (private, layer):
        answer = http_get(f"{cluster.nodes[2].mirror}/v2/app/blobs/sha256:{hashlib.sha256(content).hexdigest()}?ns={HOST}")
        expect((answer.body == content) == (content is layer), f"the old node's answer: {answer.status}")
