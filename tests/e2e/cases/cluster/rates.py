"""What a node takes from and gives to its cluster: rates that change while it runs, and the mark on its packets."""

import os
import time

from harness.clients.basic import http_get
from harness.mocks.mock_pulls import ask, mock_with_image
from harness.network.lan import MIRROR, Lan
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import start_nodes

RATE, SIZE = 6 * MIB, 12 * MIB
CS1 = 8  # "lower effort": beside training traffic


def pull(host, digest):
    """Seconds until the mirror on `host` has given all of the blob."""
    began = time.monotonic()
    with host.inside():
        answer = http_get(f"{MIRROR}/v2/team/app/blobs/{digest}", timeout=60)
    expect_equal((answer.status, len(answer.body)), (200, SIZE), "the pull")
    return time.monotonic() - began


@case("containerd is not sent to the registry while its layer waits for max_download")
def _(context):
    registry, image = mock_with_image(context, 250_000)
    node = start_nodes(context, 1, config={
        "transfer": {"max_download": "64KiB"}, "mirror": {"first_byte": "2s"},
        "upstream": {"registries": {"registry.test": {"endpoint": registry.endpoint}}}}).nodes[0]
    layer = max(image.blobs, key=lambda blob: blob.size)
    answer = ask(node, image, f"blobs/{layer.digest}", headers={"User-Agent": "containerd/v2.0.0"})
    expect_equal((answer.status, len(answer.body)), (200, layer.size), "the layer")


@case("a node keeps to max_download, after a reload another to max_upload; its packets carry the DSCP")
def _(context):
    lan = Lan(context.scratch)
    wire = lan.switch("wire")
    hosts = [lan.host(f"n{i}", (wire, [f"10.9.0.{i}/24"])) for i in (1, 2)]
    giver = lan.node(hosts[0], ["10.9.0.2:7947"], {"transfer": {"dscp": CS1}}).start()
    taker = lan.node(hosts[1], ["10.9.0.1:7947"], {"transfer": {"max_download": RATE}}).start()
    wait_for(lambda: taker.members() == {"n1"}, 15, "they know each other")
    digests = [giver.announce(os.urandom(SIZE)) for _ in range(2)]
    for digest in digests:
        wait_for(lambda digest=digest: taker.knows(digest, "n1"), 10, "the taker knows the holder")
    hosts[0].count(marked="output meta l4proto tcp ip dscp cs1", plain="output meta l4proto tcp ip dscp 0")

    expect(pull(hosts[1], digests[0]) >= 0.9 * SIZE / RATE, "faster than max_download")
    sent = hosts[0].counted("bytes")
    expect(sent["marked"] >= SIZE, f"bytes with the mark: {sent}")
    expect(sent["plain"] < MIB, f"bytes without: {sent}")

    giver.change_config({"transfer": {"max_upload": RATE}})
    taker.change_config({"transfer": {"max_download": 0}})
    for node in (giver, taker):
        done = node.waggle("reload")
        expect_equal(done.returncode, 0, f"{node.name} reload: {done.stderr}")
    expect(pull(hosts[1], digests[1]) >= 0.9 * SIZE / RATE, "faster than max_upload")
