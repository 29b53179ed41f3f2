"""A disk dies while a response is sent from it, or just before its parts become an object."""

import contextlib
import functools
import hashlib
import http.client
import os
import socket
import urllib.parse

from harness.buckets.replicas import ONE_REPLICA, Upload, client, create_bucket, expect_readable, insist, succeeded
from harness.clients.basic import HOST, http_get
from harness.clients.hub_clients import file_url
from harness.clients.s3_client import path_of
from harness.clients.xet_client import XetSession, unframed
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import MockRegistry
from harness.nodes.disk_list import add_disks, blobs_in, entry_of
from harness.operations.commands import run
from harness.origins.image import MIB, make_image
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, LOCAL, Store, idle_nodes, s3

from ..volumes.mount import MODEL
from .several_disks import add_model

SIZE = 24 * MIB  # far more than the sockets take


def holding(disks):
    found = [disk for disk in disks if any(size > MIB for size in blobs_in(entry_of(disk)).values())]
    expect(found, "no disk has the content")
    return found


def read_across_death(response, disks):
    """The client has only the head when the disks die."""
    expect(response.status in (200, 206), f"the status is {response.status}")
    with contextlib.ExitStack() as stack:
        for disk in holding(disks):
            stack.enter_context(disk.dead())
        return response.read()


def download(url, disks, headers=None, earlier_ranges=0):
    parts = urllib.parse.urlsplit(url)
    target = f"{parts.path}?{parts.query}".rstrip("?")
    with contextlib.closing(http.client.HTTPConnection(parts.hostname, parts.port, timeout=60)) as connection:
        connection.connect()
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 * 1024)
        for _ in range(earlier_ranges):
            connection.request("GET", target, headers={"Range": "bytes=0-99"})
            connection.getresponse().read()
        connection.request("GET", target, headers=headers or {})
        body = read_across_death(connection.getresponse(), disks)
        connection.request("GET", "/livez")
        expect(connection.getresponse().status, "the connection takes no further request")
        return body


def start(context, cluster):
    """The first node and its disks."""
    disks = add_disks(context.scratch, cluster.nodes[0], 2)
    return cluster.start().nodes[0], disks


def layer(context, earlier_ranges):
    registry, image = MockRegistry(context.scratch), make_image(context.scratch.dir("image"), "team/app", [SIZE])
    registry.push(image)
    config = {"upstream": {"registries": {HOST: {"endpoint": registry.endpoint}}}}
    node, disks = start(context, context.idle_cluster(registry, 1, config))
    run(node, "warm", f"{HOST}/team/app:v1")
    blob = max(image.blobs, key=lambda one: one.size)
    body = download(f"{node.mirror}/v2/team/app/blobs/{blob.digest}?ns={HOST}", disks, earlier_ranges=earlier_ranges)
    expect_equal("sha256:" + hashlib.sha256(body).hexdigest(), blob.digest, "the layer")


@case("a layer goes on from the registry")
def _(context):
    layer(context, 0)


@case("a layer that a sendfile worker answers by itself goes on from the registry")
def _(context):
    layer(context, 4)


def warm_model(context, count):
    hub = MockHub(context.scratch)
    repo = add_model(hub, count=1, size=SIZE)
    cluster = context.idle_cluster(hub, count, hub.config())
    node, disks = start(context, cluster)
    for each in cluster.nodes:
        run(each, "warm", MODEL)
    weights = "sha256:" + repo.files()["weights/0.bin"].sha256
    wait_for(lambda: len(node.holders(weights)) == count, 30, "the node knows all holders")
    return hub, repo, node, disks


@case("a Hub file goes on from a peer")
def _(context):
    hub, repo, node, disks = warm_model(context, 2)
    before = hub.file_bytes()
    body = download(file_url(node.huggingface, repo, "weights/0.bin"), disks)
    expect_equal(hashlib.sha256(body).hexdigest(), repo.files()["weights/0.bin"].sha256, "the file")
    expect_equal(hub.file_bytes(), before, "the bytes from the Hub")


@case("a range that is too short for a sendfile worker goes on from the Hub")
def _(context):
    _, repo, node, disks = warm_model(context, 1)
    url = file_url(node.huggingface, repo, "weights/0.bin")
    wanted = http_get(url).body[MIB:8 * MIB]
    expect(download(url, disks, {"Range": f"bytes={MIB}-{8 * MIB - 1}"}) == wanted, "the range has other content")


@case("a xet term goes on from the Hub")
def _(context):
    _, repo, node, disks = warm_model(context, 1)
    file = repo.files()["weights/0.bin"]
    first, *others = XetSession(node.huggingface, repo).terms(file)
    body = unframed(download(first.url, disks, first.headers)) + b"".join(term.read() for term in others)
    expect_equal(hashlib.sha256(body).hexdigest(), file.sha256, "the file")


@case("an object of a backed bucket goes on from the store")
def _(context):
    store, content = Store(context.scratch), os.urandom(SIZE)
    store.put("key", content)
    node, disks = start(context, idle_nodes(context, 1, store))
    run(node, "warm", f"s3://{BACKED}/key")
    with s3(node).open("GET", path_of(BACKED, "key")) as response:
        expect(read_across_death(response, disks) == content, "the object has other content")


@case("an object of a local bucket goes on from its other replica")
def _(context):
    cluster, content = idle_nodes(context, 2, config={"objects": {"replicas": 2}}), os.urandom(SIZE)
    node, disks = start(context, cluster)
    create_bucket(cluster.nodes)
    insist(node, "PUT", "key", content)
    with client(node).open("GET", path_of(LOCAL, "key")) as response:
        expect(read_across_death(response, disks) == content, "the object has other content")


def complete(context, fault, part_count):
    node, disks = start(context, idle_nodes(context, 1, config=ONE_REPLICA))
    create_bucket([node])
    upload, parts = Upload(node, "key"), [os.urandom(5 * MIB) for _ in range(part_count)]

    def put_parts():
        return all(upload.put_part(node, number, part).status == 200 for number, part in enumerate(parts, 1))

    expect(put_parts(), "a part is refused")
    with getattr(holding(disks)[0], fault)():
        expect(not succeeded(upload.complete(node)), "the upload is complete without a part")
        expect_equal(client(node).request("HEAD", path_of(LOCAL, "key")).status, 404, "the object's status")
        wait_for(put_parts, 40, "the parts are stored again", every=0.2)
        expect(succeeded(upload.complete(node)), "the second completion is refused")
        expect_readable(node, {"key": b"".join(parts)})


for _fault, _count in (("dead", 1), ("dead", 3), ("unmounted", 3), ("emptied", 3)):
    case(f"{_fault} before an upload of {_count} parts is completed: it is refused until they are sent again")(
        functools.wraps(complete)(functools.partial(complete, fault=_fault, part_count=_count)))
