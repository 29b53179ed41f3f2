"""While a client without a fallback still waits, the node waits too. It stops its work when the client has gone."""

import contextlib
import hashlib
import os
import re
import socket
import time
import urllib.parse

from harness.access.tenants import socket_api
from harness.clients.basic import http_get
from harness.clients.connections import need_descriptors
from harness.clients.hub_clients import HubClient, file_url, model_files, snapshot_call
from harness.clients.xet_client import XetSession
from harness.datasets.cloud_stores import MockGcs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_hub import Response as HubResponse
from harness.mocks.mock_registry import Response
from harness.nodes.cluster import merged
from harness.operations.commands import run
from harness.origins.content import expect_at_most
from harness.origins.image import MIB
from harness.origins.streamed import STYLES, StreamedImage
from harness.paired.real_clients import Client, warm_directory
from harness.paired.troubled_origins import FIRST_FILE, MAIN, Content, new_origin
from harness.paired.troubles import CANCELLED_RATE, Download, Late, Stray, Troubles
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, idle_nodes

IMPATIENT = {"upstream": {"idle_timeout": "1s"}}
LATE_SECONDS = 3
WEIGHTS = "model.safetensors"


def start(context, protocol, troubles, sizes=(9 * MIB,), config=None):
    """(origin, node)"""
    origin = new_origin(context.scratch, protocol, Content(1, sizes))
    base = merged(origin.config(), {"cluster": {"warm_directories": [warm_directory(context.scratch)]}})
    [node] = context.cluster(origin.server, 1, merged(base, config or {})).nodes
    origin.begin(troubles)
    return origin, node


def expect_download(context, origin, node, download):
    client = Client(context.scratch, origin, node, download, is_patient=True)
    client.process.wait(90)
    expect_equal(client.failure(), "", f"the failure of {download}")


for protocol, client, step in (("hub", "hub-http", "storage"), ("hub", "hub-http", "head"), ("hub", "xet", "storage"),
                               ("hub", "get", "storage"), ("s3", "boto3", "storage"), ("s3", "boto3", "head"),
                               ("s3", "warm", "storage")):
    @case(f"{client} gets one copy from {protocol} although each {step} answer comes after idle_timeout")
    def _(context, protocol=protocol, client=client, step=step):
        origin, node = start(context, protocol, Troubles(late=Late(step, LATE_SECONDS, False)), config=IMPATIENT)
        expect_download(context, origin, node, Download(client, is_by_file=True))
        expect_at_most(origin.sent[MAIN, FIRST_FILE], 1.5 * 9 * MIB, "bytes from the origin")


for name, style in STYLES.items():
    @case(f"/blobs waits for a first byte that comes after idle_timeout, for {name}")
    def _(context, style=style):
        image = StreamedImage(context, MIB, **style)
        [node] = image.cluster(1, IMPATIENT).nodes
        image.storage.filters.append(lambda request, proceed: time.sleep(LATE_SECONDS) or proceed(request))
        image.expect_served(node, image.signed_url(), "with late storage")


@case("the files of a cancelled xet download stop, although another client asks for a file of their repository")
def _(context):
    sizes = [12 * MIB] * 5
    origin, node = start(context, "hub", Troubles(rate=CANCELLED_RATE), sizes)
    unwanted = [(MAIN, name) for name in origin.content.files[MAIN] if name != FIRST_FILE]
    cancelled = Client(context.scratch, origin, node, Download("xet"))
    wait_for(lambda: sum(origin.sent[key] for key in unwanted) >= MIB, 60, "the download is under way")
    cancelled.cancel()
    before = origin.sent.copy()
    expect_download(context, origin, node, Download("xet", "one"))
    expect_at_most(sum(origin.sent[key] - before[key] for key in unwanted), sum(sizes[1:]) / 4, "bytes that nobody wants")


for verb in ("get", "warm"):
    for step, seconds in (("head", 8), ("storage", 8), ("api", 2)):
        @case(f"{verb} outlasts {seconds} s of 503 at the Hub's {step} step")
        def _(context, verb=verb, step=step, seconds=seconds):
            origin, node = start(context, "hub", Troubles((Stray(step, 503, 0, seconds, False),)), (MIB,))
            expect_download(context, origin, node, Download(verb))
            expect(origin.met, "the Hub never answered 503")


@case("a 429 whose time exceeds any client's patience is passed on, and a client then uses its own copy")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    [node] = context.cluster(hub, 1, hub.config()).nodes
    client = HubClient(context.scratch, "2", node.huggingface)
    [directory] = client.evaluate(f"hf.snapshot_download('org/model', endpoint={hub.endpoint!r})")
    hub.throttle(240)
    try:
        answer = http_get(f"{node.huggingface}/api/models/org/model/revision/main", timeout=40)
    except TimeoutError:
        raise AssertionError("the node holds the request back") from None
    expect_equal(answer.status, 429, "the status")
    named = re.search(r"\bt=(\d+)", answer.headers.get("ratelimit", ""))
    expect(named and int(named[1]) > 60, f"the Hub's time is not passed on: {answer.headers}")
    expect_equal(client.evaluate(snapshot_call(repo)), [directory], "the client's snapshot")


@case("a cached file is served while 1,100 requests for xet terms wait")
def _(context):
    need_descriptors(16384)
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files(40 * MIB))
    [node] = context.cluster(hub, 1, hub.config()).nodes
    config, url = repo.files()["config.json"], file_url(node.huggingface, repo, "config.json", repo.resolve())
    expect_equal(http_get(url).status, 200, "the first read")
    hub.rate = 100_000
    terms = XetSession(node.huggingface, repo).terms(repo.files()[WEIGHTS])
    with contextlib.ExitStack() as connections:
        for number in range(1100):
            term = terms[1 + number % (len(terms) - 1)]
            place = urllib.parse.urlsplit(term.url)
            connection = connections.enter_context(socket.create_connection((place.hostname, place.port), 30))
            connection.sendall(f"GET {place.path}?{place.query} HTTP/1.1\r\nHost: {place.netloc}\r\n"
                               f"Range: {term.headers['Range']}\r\n\r\n".encode())
        for _ in range(10):
            answer = http_get(url, timeout=60)
            expect_equal((answer.status, answer.body[:200]), (200, config.read(0, config.size)), "the cached file")
    hub.rate = None


for provider, scheme, status in (("gcs", "gs", 503), ("azure", "az", 410)):
    @case(f"get waits while the identity service of {provider} answers {status}")
    def _(context, provider=provider, scheme=scheme, status=status):
        store = MockGcs(context.scratch)  # a read of one object with a bearer token is the same at Azure
        content, first = store.put("key", os.urandom(1000)), []

        def start_slowly(request, proceed):
            first.append(time.monotonic())
            return Response(status) if first[-1] < first[0] + 12 else proceed(request)

        store.identity.filters.append(start_slowly)
        bucket = {**store.config, "provider": provider, "instance_role": True}
        [node] = idle_nodes(context, 1, config={"objects": {"buckets": {BACKED: bucket}}}).nodes
        node.start(store.identity.environment).wait_ready()
        run(node, "get", f"{scheme}://{BACKED}/key", "-o", f"{node.home}/got")
        with open(f"{node.home}/got", "rb") as file:
            expect(file.read() == content, "wrong bytes")


def hang(server):
    server.filters.insert(0, lambda *_: server.stopped.wait())


@case("a silent store is not waited for if stale_if_error allows the cached object")
def _(context):
    config = merged(IMPATIENT, {"objects": {"buckets": {BACKED: {"revalidate": "1ms", "stale_if_error": "24h"}}}})
    config["upstream"]["idle_timeout"] = "4s"  # a patient request would outlast the client's 90 s
    origin, node = start(context, "s3", Troubles(), (MIB,), config)
    expect_download(context, origin, node, Download("boto3", is_by_file=True))
    hang(origin.server)
    expect_download(context, origin, node, Download("boto3", is_by_file=True))


for protocol, client in (("s3", "boto3"), ("hub", "hub-http")):
    @case(f"a request whose {client} client has left a silent origin does not keep the daemon from stopping")
    def _(context, protocol=protocol, client=client):
        origin, node = start(context, protocol, Troubles(late=Late("head", 400, False)), (MIB,))
        waiting = Client(context.scratch, origin, node, Download(client), is_patient=True)
        wait_for(lambda: any(entry.step == "head" for entry in origin.log), 60, "the origin is asked")
        waiting.cancel()
        expect_equal(node.terminate(60), 0, "the exit code")


@case("a pull waits for a token server that answers after idle_timeout")
def _(context):
    origin = new_origin(context.scratch, "registry", Content(1, (MIB,)), True)
    [node] = context.cluster(origin.server, 1, merged(origin.config(), IMPATIENT)).nodes
    origin.server.filters.insert(0, lambda request, proceed:
                                 time.sleep(LATE_SECONDS * (request.path == "/token")) or proceed(request))
    expect_download(context, origin, node, Download("skopeo"))


@case("skopeo outlasts a 429 that names no time")
def _(context):
    origin = new_origin(context.scratch, "registry", Content(1, (MIB,)), True)
    [node] = context.cluster(origin.server, 1, origin.config()).nodes
    origin.begin(Troubles(strays=(Stray("api", 429, 0, 3, False),)))
    expect_download(context, origin, node, Download("skopeo"))


@case("after the Hub has refused a token, an outage gives it none of its kept answers")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/private", model_files(), private=True, readers={"hf_a"})
    overview = "/api/organizations/org/overview"
    hub.filters.append(lambda request, proceed: HubResponse(200, {"Content-Type": "application/json"}, b'{"name": "org"}')
                       if request.path == overview else proceed(request))
    [node] = context.cluster(hub, 1, hub.config(revalidate="1ms")).nodes
    paths = (overview, f"/api/models/org/private/tree/{repo.resolve()}", "/org/private/resolve/main/config.json")

    def statuses():
        return [http_get(node.huggingface + path, {"Authorization": "Bearer hf_a"}).status for path in paths]

    expect_equal(statuses(), [200] * 3, "with the Hub")
    hub.stop()
    wait_for(lambda: statuses() == [200] * 3, 30, "the answers are kept")
    hub.start()
    repo.readers = set()
    wait_for(lambda: http_get(node.huggingface + paths[-1], {"Authorization": "Bearer hf_a"}).status == 401, 30, "the refusal")
    hub.stop()
    expect(200 not in (after := statuses()), f"statuses after the refusal: {after}")


@case("a wrong byte in a short range on /v2 is replaced from a node that has proven the layer")
def _(context):
    origin = new_origin(context.scratch, "registry", Content(1, (30 * MIB,)))
    reader, puller = context.cluster(origin.server, 2, origin.config()).nodes
    layer, at = origin.content.files[MAIN][FIRST_FILE], 17 * MIB
    url = f"{reader.mirror}/v2/team/app/blobs/sha256:{hashlib.sha256(layer).hexdigest()}"

    def is_right():
        return http_get(url, {"Range": f"bytes={at}-{at + 4095}"}).body == layer[at:at + 4096]

    origin.begin(Troubles(wrong_at=at + 5))
    expect(not is_right(), "the origin sent no wrong byte")
    reader.stop()
    expect_download(context, origin, puller, Download("skopeo"))
    reader.start()
    wait_for(reader.ready, 30, "the reader is ready")
    wait_for(lambda: reader.alive_members() == 2, 30, "the reader is back")
    digest = url.rpartition("/")[2]
    wait_for(lambda: puller.name in socket_api(reader, f"blobs/{digest}").get("holders", ()), 30, "the holder is known")
    expect(is_right(), "the wrong byte is still served")


@case("two nodes do not take a late store's claims from each other for ever")
def _(context):
    origin = new_origin(context.scratch, "s3", Content(1, (9 * MIB,)))
    nodes = context.cluster(origin.server, 2, origin.config()).nodes
    origin.begin(Troubles(late=Late("storage", 25, False)))
    clients = [Client(context.scratch, origin, node, Download("boto3"), is_patient=True) for node in nodes]
    for client in clients:
        client.process.wait(150)
        expect_equal(client.failure(), "", "the client's failure")
    expect_at_most(origin.sent[MAIN, FIRST_FILE], 2.5 * 9 * MIB, "bytes from the origin")
