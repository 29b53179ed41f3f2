"""A download goes on although this node can make no further request to the origin."""

import contextlib
import dataclasses
import threading
import time
from http.client import HTTPConnection

from harness.clients.basic import HOST
from harness.clients.hub_clients import in_background
from harness.mocks.mock_registry import MockRegistry, TokenAuth
from harness.nodes.cluster import CLOSED_PORT
from harness.origins.content import Layer
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for


@contextlib.contextmanager
def by_proxy(node, layer):
    with contextlib.closing(HTTPConnection(node.mirror.removeprefix("http://"), timeout=60)) as proxy:
        proxy.request("GET", f"http://{HOST}{layer.path}",
                      headers={"User-Agent": "curl/7.88.1", "Authorization": "Bearer short-lived"})
        yield proxy.getresponse()


@case("through http_proxy, a large layer outlasts the clients' token, also if the fetcher's own client leaves")
def _(context):
    registry = MockRegistry(context.scratch)
    layer = Layer(registry, 260 * MIB)  # a smaller one begins with a request for all of it anyway
    auth = TokenAuth(registry, public=[])
    auth.tokens["short-lived"] = ["team/app"]
    has_left = threading.Event()

    def expire(request, proceed):
        if request.method == "GET":
            auth.tokens.clear()
        return dataclasses.replace(proceed(request), before_piece=lambda offset: offset < 2 * MIB or has_left.wait(0.1))

    registry.filters += [auth, expire]
    fetcher, other = context.cluster(registry, 2).nodes
    with contextlib.ExitStack() as stack:
        with by_proxy(fetcher, layer):
            response = stack.enter_context(by_proxy(other, layer))
            start = response.read(MIB)
        has_left.set()
        expect(start + response.read() == layer.body, "wrong bytes")


@long_case("a node without a route to the origin waits for the download that a peer has begun")
def _(context):
    registry = MockRegistry(context.scratch)
    cluster = context.idle_cluster(registry, 2, {"upstream": {"registries": {HOST: {"endpoint": "http://behind-proxy.test"}}}})
    peer, cut_off = cluster.nodes
    for node, proxy in ((peer, registry.endpoint), (cut_off, f"http://{cluster.net}.254:{CLOSED_PORT}")):
        node.start({"http_proxy": proxy, "HTTP_PROXY": proxy, "no_proxy": "", "NO_PROXY": ""})
    cluster.wait_joined()
    expect_equal(Layer(registry, MIB).get(cut_off).status, 502, "a layer that no peer wants")

    def answer_late(request, proceed):
        time.sleep(4)
        return proceed(request)

    registry.filters.append(answer_late)
    layer = Layer(registry, 2 * MIB)
    first = in_background(layer.expect_read, peer)
    wait_for(layer.requests, 20, "the peer's request")
    layer.expect_read(cut_off)
    first.result()
