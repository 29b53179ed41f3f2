"""A restart with and without systemd, for the clients that have no fallback."""

import contextlib
import errno
import http.client
import os
import pathlib
import signal
import socket
import ssl
import urllib.parse

from harness.clients.basic import http_get
from harness.clients.hub_clients import HubClient, hashes_in, hashes_of, in_background
from harness.deployment.chart import render
from harness.mocks.mock_hub import Lfs, MockHub
from harness.mocks.mock_registry import MockRegistry
from harness.network.namespace import enter_private_network
from harness.nodes.activation import Activated, Storing
from harness.nodes.cluster import HUGGINGFACE_PORT, MIRROR_PORT, ROOT, merged
from harness.origins.content import HubFile, Layer, expect_at_most
from harness.origins.image import MIB
from harness.runner.cases import Skip, case, expect, expect_equal, long_case
from harness.runner.process import Timeout, free_port, wait_for
from harness.servers.objects import tls_config

OBJECTS_PORT = 30006
CLIENT_PORTS = (MIRROR_PORT, HUGGINGFACE_PORT, OBJECTS_PORT)
STOP_SECONDS_MAX = 90  # TimeoutStopSec in waggled.service


def activated_node(context, hub):
    node = context.idle_cluster(hub, 1, hub.config()).nodes[0]
    service = Activated(context.scratch, node, (OBJECTS_PORT, MIRROR_PORT, HUGGINGFACE_PORT))  # the order has no meaning
    service.start().wait_ready()
    return node, service


def storing_node(context, hub, ports=(MIRROR_PORT,), config=None):
    """As the package runs it: the socket unit has the mirror port, and the service has a store."""
    node = context.idle_cluster(hub, 1, merged(hub.config(), config or {})).nodes[0]
    service = Storing(context.scratch, node, ports)
    service.start().wait_ready()
    return node, service


def send_request(context, address, port, path):
    connection = http.client.HTTPConnection(address, port, timeout=20)
    context.scratch.defer(connection.close)
    connection.request("GET", path)
    return connection


def is_refused(address, port):
    with socket.socket() as probe:
        return probe.connect_ex((address, port)) == errno.ECONNREFUSED


def expect_next_process_serves(context, node, service, file, waggled=None):
    """Sends a request to each port while no waggled runs, and then starts one."""
    waiting = []
    for port, path, content in ((MIRROR_PORT, "/v2/", b"{}"), (OBJECTS_PORT, "/", b"<ListAllMyBucketsResult"),
                                (HUGGINGFACE_PORT, urllib.parse.urlsplit(file.url()).path, file.body)):
        waiting.append((send_request(context, node.address, port, path), content))
    service.start(waggled)
    for connection, content in waiting:
        response = connection.getresponse()
        body = response.read()
        expect(response.status == 200 and content in body, f"port {connection.port}: {response.status} {body[:200]!r}")
        connection.close()


@case("requests to all three ports that arrive while no waggled runs are served by the next one")
def _(context):
    hub = MockHub(context.scratch)
    file = HubFile(hub, 100_000)
    node, service = activated_node(context, hub)
    file.expect_read(node, timeout=5)
    expect_equal(node.terminate(), 0, "exit code")
    expect_next_process_serves(context, node, service, file)
    expect_equal(file.origin_bytes(), file.size, "bytes from the Hub")


@case("stored listeners stay open across a restart and a crash, and close with the service")
def _(context):
    hub = MockHub(context.scratch)
    file = HubFile(hub, 100_000)
    node, service = storing_node(context, hub, ports=())
    expect_equal(node.terminate(), 0, "exit code")
    expect_next_process_serves(context, node, service, file)
    node.kill9()
    expect_next_process_serves(context, node, service, file)
    node.kill9()
    expect_equal(service.stored(), [(node.address, port) for port in CLIENT_PORTS], "the store")
    service.deactivate()
    expect(all(is_refused(node.address, port) for port in CLIENT_PORTS), "a port is open after the service has stopped")


@case("a stored listener that the configuration no longer has makes room for the new address")
def _(context):
    hub = MockHub(context.scratch)
    port = free_port("0.0.0.0")
    node, service = storing_node(context, hub, config={"huggingface": {"bind": [f"127.0.0.1:{port}"]}})
    expect_equal(service.stored(), sorted([("127.0.0.1", port), (node.address, OBJECTS_PORT)]), "the first store")
    node.kill9()
    node.change_config({"huggingface": {"bind": [f"0.0.0.0:{port}"]}, "objects": {"bind": []}})
    service.start().wait_ready()
    expect(is_refused(node.address, OBJECTS_PORT), "the S3 port is still open")
    path = urllib.parse.urlsplit(HubFile(hub, 1000).url()).path
    expect_equal(send_request(context, node.address, port, path).getresponse().status, 200, "status on the new address")
    expect_equal((service.stored(), service.removals), ([("0.0.0.0", port)], 2), "the second store, and removals")


@case("a stored listener that serves two configured addresses is used again")
def _(context):
    hub = MockHub(context.scratch)
    port = free_port("0.0.0.0")
    node, service = storing_node(context, hub, ports=(), config={"mirror": {"bind": [f"0.0.0.0:{port}", f"[::]:{port}"]}})
    node.kill9()
    waiting = send_request(context, node.address, port, "/v2/")
    service.start()
    expect_equal(waiting.getresponse().status, 200, "status")


@case("without a store or a notification socket, waggled stores nothing and drains as without systemd")
def _(context):
    for node, store_max in zip(context.idle_cluster(MockHub(context.scratch), 2).nodes, (0, 64), strict=True):
        service = Storing(context.scratch, node, (), store_max)
        if store_max:
            del service.environment["NOTIFY_SOCKET"]
        wait_for(service.start().alive, 20, "waggled listens")
        expect_equal(node.terminate(), 0, "exit code")
        expect_equal((service.stored(), service.offers), ([], 0), "the store, and offers")
        expect(all(is_refused(node.address, port) for port in CLIENT_PORTS), "a port is still open")


@case("responses on all ports outlast a restart, and new requests are served meanwhile")
def _(context):
    hub, registry = MockHub(context.scratch), MockRegistry(context.scratch)
    size = 16 * MIB  # more than the socket buffers hold
    file, layer = HubFile(hub, size), Layer(registry, size)
    node, service = storing_node(context, hub, config={"objects": {"replicas": 1}, "upstream": {"allow_local": ["127.0.0.1"]}})
    bucket = f"http://{node.address}:{OBJECTS_PORT}/bucket"

    def put(url, body):
        connection = http.client.HTTPConnection(node.address, OBJECTS_PORT, timeout=20)
        with contextlib.closing(connection):
            connection.request("PUT", urllib.parse.urlsplit(url).path, body)
            expect_equal(connection.getresponse().status, 200, f"status of PUT {url}")

    put(bucket, b"")
    put(f"{bucket}/large", file.body)
    downloads = [(MIRROR_PORT, f"/blobs/{layer.url()}", layer.body), (OBJECTS_PORT, "/bucket/large", file.body),
                 (HUGGINGFACE_PORT, urllib.parse.urlsplit(file.url()).path, file.body)]
    running = [(send_request(context, node.address, port, path).getresponse(), body) for port, path, body in downloads]
    expect_equal([response.status for response, _ in running], [200] * 3, "statuses")
    node.process.signal(signal.SIGTERM)
    wait_for(lambda: not node.ready(), 20, "the drain begins")
    put(f"{bucket}/small", b"written during the drain")
    HubFile(hub, 100_000, "org/other").expect_read(node)
    for response, body in running:
        expect(response.read() == body, "wrong bytes")
    expect_equal(node.process.wait(20), 0, "exit code")
    service.start()
    expect_equal(http_get(f"{bucket}/small").body, b"written during the drain", "the object")


@long_case("a TLS client that pauses gets the end of its response before waggled exits")
def _(context):
    enter_private_network(context.scratch)
    for name in ("tcp_rmem", "tcp_wmem"):
        pathlib.Path("/proc/sys/net/ipv4", name).write_text("4096 16384 16384")
    hub = MockHub(context.scratch)
    file = HubFile(hub, 150_000)  # fits into waggled's buffers for TLS, but not into those of TCP
    pair = tls_config(context.scratch, ["127.0.0.1"])["objects"]
    port = free_port()
    node, _ = storing_node(context, hub, config={"huggingface": {**pair, "bind": [f"127.0.0.1:{port}"]}})
    connection = http.client.HTTPSConnection("127.0.0.1", port, timeout=20,
                                             context=ssl.create_default_context(cafile=pair["tls_cert"]))
    context.scratch.defer(connection.close)
    connection.request("GET", urllib.parse.urlsplit(file.url()).path)
    response = connection.getresponse()
    with contextlib.suppress(Timeout):
        node.terminate(4)
    expect(response.read() == file.body, "wrong bytes")
    expect_equal(node.process.wait(20), 0, "exit code")


@long_case("the listeners stay open across a rollback to the last release and the next upgrade")
def _(context):
    release = os.path.join(ROOT, ".deps", "release", "f09dcbf5", "waggled")
    if not os.path.exists(release):
        raise Skip("run dev.d/release/release.sh f09dcbf5")
    hub = MockHub(context.scratch)
    file = HubFile(hub, 100_000)
    node, service = storing_node(context, hub)
    for waggled in (release, None):
        expect_equal(node.terminate(), 0, "exit code")
        expect_next_process_serves(context, node, service, file, waggled)


def expect_snapshot_across_restart(context, sizes):
    """The Hub gives 1 MiB/s until the first waggled has ended."""
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", {f"part-{number}.bin": Lfs(os.urandom(size)) for number, size in enumerate(sizes)})
    # The control uses the CDN as waggled does.
    snapshot = "hf.snapshot_download('org/model', max_workers=1)"
    _, direct = HubClient(context.scratch, "0.36", hub.endpoint).evaluate(
        "setattr(__import__('huggingface_hub.constants').constants, 'HF_HUB_DISABLE_XET', True)", snapshot)
    expect_equal(hashes_in(direct), hashes_of(repo), "the files of the direct download")
    hub.requests.clear()
    hub.rate = MIB
    node, service = storing_node(context, hub)
    download = in_background(HubClient(context.scratch, "0.36", node.huggingface).evaluate, snapshot)
    wait_for(lambda: download.done() or hub.file_bytes() >= 1.5 * MIB, 30, "the download is under way")
    expect_equal(node.terminate(STOP_SECONDS_MAX), 0, "exit code")
    hub.rate = None
    service.start().wait_ready()
    expect_equal(hashes_in(download.result()[0]), hashes_in(direct), "the files")
    expect_at_most(hub.file_bytes(), 1.5 * repo.size(), "bytes from the Hub")


@long_case("huggingface_hub 0.36 completes a model of small files across a restart")
def _(context):
    expect_snapshot_across_restart(context, [MIB] * 12)


@long_case("huggingface_hub 0.36 completes a file that needs another 20 s when waggled restarts")
def _(context):
    expect_snapshot_across_restart(context, [22 * MIB, MIB])


@long_case("huggingface_hub 0.36 completes a file that needs longer than a stopping waggled waits")
def _(context):
    expect_snapshot_across_restart(context, [100 * MIB])


@case("without systemd, a stopping node serves new downloads on all ports while one is running")
def _(context):
    hub, registry = MockHub(context.scratch), MockRegistry(context.scratch)
    node = context.cluster(registry, 1, merged(hub.config(), {"node": {"stop_timeout": "1h"}})).nodes[0]
    layer = Layer(registry, 16 * MIB)
    running = send_request(context, node.address, MIRROR_PORT, layer.path).getresponse()
    node.process.signal(signal.SIGTERM)
    wait_for(lambda: not node.ready(), 20, "the drain begins")
    Layer(registry, 1000).expect_read(node)
    HubFile(hub, 1000).expect_read(node)
    expect(running.read() == layer.body, "wrong bytes")
    expect_equal(node.process.wait(30), 0, "exit code, although the connection stays open")


@case("the chart tells waggled the pod's grace period, unless the timeout is set")
def _(_context):
    for values, seconds in (({}, 300), ({"terminationGracePeriodSeconds": 45}, 45)):
        manifests = render(values)[1]
        expect(f"terminationGracePeriodSeconds: {seconds}" in manifests and f'STOP_TIMEOUT, value: "{seconds}s"' in manifests,
               str(values))
    expect("STOP_TIMEOUT" not in render({"config": {"node": {"stop_timeout": "20s"}}})[1], "the variable overrides the key")


@long_case("without systemd, a client that stops reading does not keep waggled beyond its stop timeout")
def _(context):
    registry = MockRegistry(context.scratch)
    node = context.cluster(registry, 1, {"node": {"stop_timeout": "15s"}}).nodes[0]
    with send_request(context, node.address, MIRROR_PORT, Layer(registry, 32 * MIB).path).getresponse():
        expect_equal(node.terminate(15), 0, "exit code")


def add_unheld_case(where, env, sizes):
    @long_case(f"without systemd, huggingface_hub 0.36 completes a long file and later ones {where}")
    def _(context):
        hub = MockHub(context.scratch)
        repo = hub.add("org/model", {f"part-{number}.bin": Lfs(os.urandom(size)) for number, size in enumerate(sizes)})
        hub.rate = MIB
        node = context.idle_cluster(hub, 1, hub.config()).nodes[0].start(env).wait_ready()
        client = HubClient(context.scratch, "0.36", node.huggingface)
        download = in_background(client.evaluate, "hf.snapshot_download('org/model', max_workers=1)")
        wait_for(lambda: download.done() or hub.file_bytes() >= 1.5 * MIB, 60, "the download is under way")
        expect_equal(node.terminate(300), 0, "exit code")
        node.start(env).wait_ready()
        expect_equal(hashes_in(download.result()[0]), hashes_of(repo), "the files")
        expect_at_most(hub.file_bytes(), 1.05 * repo.size(), "bytes from the Hub")


add_unheld_case("with default settings", None, [22 * MIB, MIB, 1000, MIB])
add_unheld_case("in the chart's pod", {"WAGGLE_NODE_STOP_TIMEOUT": "300s"}, [100 * MIB, MIB, 1000, MIB])
