"""A response that cannot be completed does not look complete, even to a client that ignores Content-Length."""

import functools
import os
import re
import socket
import ssl
import urllib.parse

from harness.clients import overlaybd
from harness.clients.hub_clients import ALL_VERSIONS, HubClient, in_background
from harness.datasets.meter import credentials_file
from harness.datasets.mock_aws import MockAws
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import Authority, MockRegistry, Response, ranged, redirect
from harness.mocks.store import allow, blobs_url
from harness.nodes.cluster import merged
from harness.operations.commands import cached
from harness.origins.content import HubFile, Layer
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED

SIZE = 24 * MIB  # more than the sockets between a node and a client hold


def begin_response(url, version="1.1", agent="overlaybd/1.0"):
    """The socket, after the first bytes of a 200."""
    parts = urllib.parse.urlsplit(url)
    connection = socket.create_connection((parts.hostname, parts.port), timeout=90)
    if parts.scheme == "https":
        connection = ssl._create_unverified_context().wrap_socket(connection, suppress_ragged_eofs=False)
    target = url.removeprefix(f"{parts.scheme}://{parts.netloc}")
    connection.sendall(f"GET {target} HTTP/{version}\r\nHost: {parts.netloc}\r\nUser-Agent: {agent}\r\n"
                       "Connection: close\r\n\r\n".encode())
    expect_equal(connection.recv(12), b"HTTP/1.1 200", url)
    return connection


def end_of(connection):
    """How the TCP connection ends, below any TLS."""
    count = 0
    with socket.socket(fileno=connection.detach()) as plain:
        plain.settimeout(90)
        try:
            while piece := plain.recv(MIB):
                count += len(piece)
        except ConnectionResetError:
            return "reset"
    return "whole" if count > SIZE - 16 * 1024 else "closed early"


def first_offset(request):
    return int(re.match(r"bytes=(\d*)", request.headers.get("range", "bytes=0"))[1] or 0)


def fail_from(offset, request, proceed):
    """A filter: bodies break off at the offset, and requests for later bytes are refused."""
    def check(start):
        if first_offset(request) + start >= offset:
            raise ConnectionError

    if first_offset(request) >= offset:
        return Response(403)
    response = proceed(request)
    response.before_piece = check
    return response


class Ports:
    """A node, and `urls` of SIZE bytes on each of its ports."""

    def __init__(self, context, has_tls):
        scratch = context.scratch
        self.registry, self.store, self.hub = MockRegistry(scratch), MockAws(scratch), MockHub(scratch)
        self.file, body = HubFile(self.hub, SIZE), os.urandom(SIZE)
        self.store.put("key", os.urandom(SIZE))
        self.registry.filters.append(
            lambda request, proceed: ranged(request, body, {"ETag": '"1"'}) if request.path == "/plain" else proceed(request))
        config = merged(self.hub.config(), {"objects": {"access": "open", "buckets": {BACKED: {
            "endpoint": self.store.endpoint, "credentials_file": credentials_file(scratch)}}}})
        config["node"] = {"stop_timeout": "10s"}
        config["upstream"]["allow_local"].append(self.registry.host)
        if has_tls:
            pair = dict(zip(("tls_cert", "tls_key"), Authority(scratch).issue("node", "127.0.0.1"), strict=True))
            config = merged(config, dict.fromkeys(("mirror", "huggingface", "objects"), pair))
        [self.node] = context.cluster(self.registry, 1, config).nodes
        urls = {"/v2": Layer(self.registry, SIZE).url(self.node), "Hub": self.file.url(self.node),
                "digest URL": blobs_url(self.node, Layer(self.registry, SIZE).url()),
                "plain URL": blobs_url(self.node, self.registry.endpoint + "/plain"),
                "S3": f"http://{self.node.address}:30006/{BACKED}/key"}
        self.urls = {name: url.replace("http", "https", has_tls) for name, url in urls.items()}

    def begin_all(self):
        return {name: begin_response(url) for name, url in self.urls.items()}


def expect_ends(connections, end):
    ends = {name: in_background(end_of, connection) for name, connection in connections.items()}
    expect_equal({name: future.result() for name, future in ends.items()}, dict.fromkeys(ends, end), "the ends")


for transport in ("plain HTTP", "TLS"):
    @case(f"every port resets a response whose origin fails, with {transport}")
    def _(context, has_tls=transport == "TLS"):
        ports = Ports(context, has_tls)
        for origin in (ports.registry, ports.store):
            origin.filters.insert(0, functools.partial(fail_from, 16 * MIB))
        ports.hub.corrupt(ports.file.lfs, SIZE - 1)
        expect_ends(ports.begin_all(), "reset")

    for ending in ("is killed", "runs out of time to stop"):
        @case(f"every port resets its responses if waggled {ending}, and closes complete ones, with {transport}")
        def _(context, has_tls=transport == "TLS", is_killed=ending == "is killed"):
            ports = Ports(context, has_tls)
            expect_ends(ports.begin_all(), "whole")
            wait_for(lambda: ports.file.lfs.sha256 in cached(ports.node), 30, "a file is cached")
            connections = ports.begin_all()
            if is_killed:
                ports.node.kill9()
            else:
                ports.node.stop()
            expect_ends(connections, "reset")


@case("containerd gets a normal close, after which it resumes, unless only the close would end the body")
def _(context):
    registry = MockRegistry(context.scratch)
    registry.filters.append(functools.partial(fail_from, 16 * MIB))
    [node] = context.cluster(registry, 1, {"huggingface": {"endpoint": registry.endpoint}}).nodes
    url = Layer(registry, SIZE).url(node) + "?ns=registry.test"
    expect_ends({agent: begin_response(url, agent=agent) for agent in ("containerd/1.6.20", "own-program/1")}, "closed early")
    registry.serve = lambda _: Response(200, {}, bytes(SIZE), "chunked")
    expect_equal(end_of(begin_response(node.huggingface + "/other", "1.0", "hf_hub/2.9.0")), "reset", "a body without a length")


for client_version in ALL_VERSIONS[1:]:
    @case(f"huggingface_hub {client_version} goes on after waggled has cut an HTTP response")
    def _(context, version=client_version):
        hub = MockHub(context.scratch)
        file = HubFile(hub, SIZE)
        [node] = context.cluster(hub, 1, hub.config(xet=False)).nodes  # hf_xet cannot take bytes back: see xet_faults
        hub.corrupt(file.lfs, SIZE // 2, times=1)
        HubClient(context.scratch, version, node.huggingface).expect_snapshots(file.repo)
        expect("aborted" in str(node.api("recent")) + node.log(), "no response was cut")


for url_kind in ("without a digest", "of a layer that exceeds the cache"):
    @case(f"overlaybd gets all of a range or an error status if a URL {url_kind} expires during the read")
    def _(context, has_digest=url_kind != "without a digest"):
        registry, storage = MockRegistry(context.scratch), MockRegistry(context.scratch)
        layer, signatures = Layer(storage, SIZE), ["first"]
        path = layer.path if has_digest else "/0f1e2d3c"
        registry.serve = lambda _: redirect(f"{storage.endpoint}{path}?X-Amz-Signature={signatures[-1]}")
        storage.serve = lambda request: ranged(request, layer.body, {"ETag": '"1"'})
        storage.filters.append(
            lambda request, proceed: fail_from(16 * MIB, request, proceed) if "first" in request.target else proceed(request))
        config = {**allow(storage), "cache": {"max_bytes": "16MiB" if has_digest else "1GiB"}}
        [node] = context.cluster(registry, 1, config).nodes
        reader = overlaybd.Layer(registry.endpoint + layer.path, node.mirror + "/blobs")
        signatures.append("second")
        first, count = 16 * MIB - MIB // 4, MIB // 2
        body = reader.pread(count, first)
        expect_equal(len(body), count, "the bytes of a read that has succeeded")
        expect(body == layer.body[first:first + count], "wrong bytes")
