"""A restart under socket activation, for the clients that have no fallback."""

import http.client
import os
import urllib.parse

from harness.activation import Activated
from harness.cases import case, expect, expect_equal, long_case
from harness.cluster import HUGGINGFACE_PORT, MIRROR_PORT
from harness.hub_clients import HubClient, hashes_in, hashes_of, in_background
from harness.image import MIB
from harness.mock_hub import Lfs, MockHub
from harness.origins.content import HubFile, expect_at_most
from harness.process import wait_for

OBJECTS_PORT = 30006
STOP_SECONDS_MAX = 90  # systemd's default


def activated_node(context, hub):
    node = context.idle_cluster(hub, 1, hub.config()).nodes[0]
    service = Activated(context.scratch, node, (OBJECTS_PORT, MIRROR_PORT, HUGGINGFACE_PORT))  # the order has no meaning
    service.start().wait_ready()
    return node, service


@case("requests to all three ports that arrive while no waggled runs are served by the next one")
def _(context):
    hub = MockHub(context.scratch)
    file = HubFile(hub, 100_000)
    node, service = activated_node(context, hub)
    file.expect_read(node, timeout=5)
    expect_equal(node.terminate(), 0, "exit code")
    waiting = []
    for port, path, content in ((MIRROR_PORT, "/v2/", b"{}"), (OBJECTS_PORT, "/", b"<ListAllMyBucketsResult"),
                                (HUGGINGFACE_PORT, urllib.parse.urlsplit(file.url()).path, file.body)):
        connection = http.client.HTTPConnection(node.address, port, timeout=20)
        context.scratch.defer(connection.close)
        connection.request("GET", path, headers={"Connection": "close"})
        waiting.append((connection, content))
    service.start()
    for connection, content in waiting:
        response = connection.getresponse()
        body = response.read()
        expect(response.status == 200 and content in body, f"port {connection.port}: {response.status} {body[:200]!r}")
    expect_equal(file.origin_bytes(), file.size, "bytes from the Hub")


def expect_snapshot_across_restart(context, sizes):
    """The Hub gives 1 MiB/s until the first waggled has ended."""
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", {f"part-{number}.bin": Lfs(os.urandom(size)) for number, size in enumerate(sizes)})
    # The mock's xet service has no content, so the control uses the CDN as waggled does.
    snapshot = "hf.snapshot_download('org/model', max_workers=1)"
    _, direct = HubClient(context.scratch, "0.36", hub.endpoint).evaluate(
        "setattr(__import__('huggingface_hub.constants').constants, 'HF_HUB_DISABLE_XET', True)", snapshot)
    expect_equal(hashes_in(direct), hashes_of(repo), "the files of the direct download")
    hub.requests.clear()
    hub.rate = MIB
    node, service = activated_node(context, hub)
    download = in_background(HubClient(context.scratch, "0.36", node.huggingface).evaluate, snapshot)
    wait_for(lambda: download.done() or hub.file_bytes() >= 1.5 * MIB, 30, "the download is under way")
    expect_equal(node.terminate(STOP_SECONDS_MAX), 0, "exit code")
    hub.rate = None
    service.start()
    expect_equal(hashes_in(download.result()[0]), hashes_in(direct), "the files")
    expect_at_most(hub.file_bytes(), 1.5 * repo.size(), "bytes from the Hub")


@long_case("huggingface_hub 0.36 completes a model of small files across a restart")
def _(context):
    expect_snapshot_across_restart(context, [MIB] * 12)


@long_case("huggingface_hub 0.36 completes a file that needs another 20 s when waggled restarts")
def _(context):
    expect_snapshot_across_restart(context, [22 * MIB, MIB])
