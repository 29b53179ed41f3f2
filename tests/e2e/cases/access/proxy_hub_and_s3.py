"""Clients that name the Hub port or the S3 port in http_proxy or https_proxy."""

import contextlib
import http.client
import urllib.parse

from harness.mocks.mock_hub import MockHub
from harness.nodes.cluster import HUGGINGFACE_PORT
from harness.runner.cases import case, expect, expect_equal
from harness.servers.objects import BACKED, OBJECTS_PORT, Store, start_nodes


def ask_proxy(node, port, method, target, headers=None):
    """(status, body)"""
    with contextlib.closing(http.client.HTTPConnection(node.address, port, timeout=30)) as connection:
        connection.request(method, target, headers={"Host": urllib.parse.urlsplit(target).netloc or target, **(headers or {})})
        response = connection.getresponse()
        return response.status, response.read()


def expect_refused(*request):
    status, body = ask_proxy(*request)
    expect(status == 400 and b"http_proxy" in body, f"{request[2:4]}: {status} {body!r}")


@case("the Hub port refuses proxy requests, and their tokens go nowhere")
def _(context):
    hub, other = MockHub(context.scratch), MockHub(context.scratch)
    hub.add("org/model", {"config.json": b"{}"})
    node = context.cluster(hub, 1, hub.config()).nodes[0]
    for method, target in (("GET", f"{other.endpoint}/org/model/resolve/main/config.json"),
                           ("POST", f"{other.endpoint}/api/whoami-v2"), ("CONNECT", other.endpoint.removeprefix("http://"))):
        expect_refused(node, HUGGINGFACE_PORT, method, target, {"Authorization": "Bearer hf_other"})
    expect_equal(hub.requests + other.requests, [], "requests at either server")


@case("the S3 port takes a proxy request only for itself or for the bucket's own store")
def _(context):
    store, other = Store(context.scratch), Store(context.scratch)
    store.put("key", b"ours")
    config = {"objects": {"domains": ["s3.test"], "buckets": {store.bucket: store.bucket_config()}}}
    node = start_nodes(context, 1, store, config).nodes[0]
    for method in ("GET", "PUT", "DELETE"):
        for bucket in (f"{other.endpoint}/{BACKED}", f"{other.endpoint}/{store.bucket}", f"{store.endpoint}/{BACKED}"):
            expect_refused(node, OBJECTS_PORT, method, f"{bucket}/key")
    expect_refused(node, OBJECTS_PORT, "CONNECT", other.relay.address)
    expect_refused(node, OBJECTS_PORT, "GET", "http://another.s3.test/key", {"Host": f"{BACKED}.s3.test"})
    for bucket in (f"http://{node.address}:{OBJECTS_PORT}/{BACKED}", f"http://{BACKED}.s3.test",
                   f"{store.endpoint}/{store.bucket}"):
        expect_equal(ask_proxy(node, OBJECTS_PORT, "GET", f"{bucket}/key"), (200, b"ours"), bucket)
