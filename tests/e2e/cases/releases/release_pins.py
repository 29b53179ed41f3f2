"""Pins in a cluster that still has a node of a release."""

import os

from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_kube import MockKube
from harness.origins.image import MIB
from harness.runner.cases import case, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import idle_nodes

from .release_builds import builds, close, needs_release


@case("an old node passes a Pin's record on, reads the new reports, and keeps the pins through a rollback")
def _(context):
    needs_release((0, 5, 0), "name records")
    (old, new), hub, kube = builds(), MockHub(context.scratch), MockKube(context.scratch)
    hub.add("org/model", {"model.safetensors": Lfs(os.urandom(MIB))})
    cluster = idle_nodes(context, 3, config=hub.config())
    elder, first, late = cluster.nodes
    plain = first.config
    for node in (first, late):
        kube.adopt(node)
    kube.change("nodes", "", elder.name, {})
    old.start(context.scratch, elder)
    first.start()
    kube.change("pins", "ml", "model", {"spec": {"source": "hf:org/model", "exclude": ["x" * 5000], "minReady": 1}})
    pin = kube.wait_pin("ml", "model", ready=1, desired=3)
    expect_equal([one["reason"] for one in pin["status"]["problems"]], ["NoDaemon"] * 2, "the other Nodes")
    expect_equal(old.json(elder, "status", "--all")["unanswered"], [], "the nodes whose report the old one cannot read")

    def pinned(node):
        return [row["name"] for row in new.json(node, "ls", "--names")["content"] if row["pinned"] and row["complete"]]

    close(first)
    kube.is_down = True
    late.start().wait_ready()
    wait_for(lambda: pinned(late) == ["hf:org/model"], 60, "a new node gets the Pin from the old one", every=0.2)
    close(late)
    hub.stop()
    with_pins = first.config
    first.write_config(plain)
    old.start(context.scratch, first).wait_ready()
    old.must(first, "gc")
    close(first)
    first.write_config(with_pins)
    first.start().wait_ready()
    expect_equal(pinned(first), ["hf:org/model"], "the pins after a rollback and an upgrade")
    kube.is_down = False
    kube.change("pins", "ml", "model", None)
    wait_for(lambda: not any(row["pinned"] for row in new.json(first, "ls", "--names")["content"]), 60, "the Pin ends", every=0.2)
