"""A listing revalidates the objects that it names, and is itself cached and shared."""

import os
import signal
import time

from harness.clients.s3_client import path_of
from harness.datasets.meter import Meter, backed_nodes
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store, s3

REVALIDATE_SECONDS = 2
NAMES = ("plain", "a b", "a+b", "a%20b", "ä/日本", "a&b<c>'\"", "a=b?c#d")
LISTINGS = {"v1/": {}, "v1-url/": {"encoding-type": "url"},
            "v2/": {"list-type": 2}, "v2-url/": {"list-type": 2, "encoding-type": "url"}}


def read_everywhere(clients, contents, prefix=""):
    for client in clients:
        for key, content in contents.items():
            if key.startswith(prefix):
                expect(client.read(BACKED, key) == content, f"{client.endpoint}: {key} has other content")


@case("after revalidate, one listing through one node renews its objects on all nodes, except one that has changed")
def _(context):
    store = Store(context.scratch)
    contents = {prefix + name: store.put(prefix + name, os.urandom(5000)) for prefix in LISTINGS for name in NAMES}
    changing = {"changing/key": store.put("changing/key", b"old")}
    clients = [s3(node) for node in backed_nodes(context, 3, store, f"{REVALIDATE_SECONDS}s")]
    read_everywhere(clients[:2], {**contents, **changing})  # the third node has never seen them
    clients[0].etags(BACKED, "changing/")
    changing["changing/key"] = store.put("changing/key", b"new")
    requests = {}

    def measure_rest():
        """A result counts only if the reads end before the listing expires. On a slow machine it is measured again."""
        time.sleep(REVALIDATE_SECONDS)
        for prefix in LISTINGS.keys() - requests.keys():
            meter, began = Meter(store), time.monotonic()
            clients[0].must("GET", path_of(BACKED), {"prefix": prefix, **LISTINGS[prefix]})
            read_everywhere(clients, contents, prefix)
            if time.monotonic() - began < REVALIDATE_SECONDS / 2:
                requests[prefix] = len(meter.object_requests())
        return len(requests) == len(LISTINGS)

    wait_for(measure_rest, 60, "each listing and its reads fit into revalidate")
    clients[0].etags(BACKED, "changing/")
    read_everywhere(clients, changing)
    expect_equal(requests, dict.fromkeys(LISTINGS, 0), "requests for objects after each kind of listing")


@case("identical listings reach the store once for all nodes, until a write through any node")
def _(context):
    store = Store(context.scratch)
    store.put("set/old", b"old")
    store.put("other/key", b"other")
    clients, meter = [s3(node) for node in backed_nodes(context, 3, store)], Meter(store)
    for client in clients * 2:
        expect_equal(list(client.etags(BACKED, "set/")), ["set/old"], "the listing")
    expect_equal(len(meter.requests()), 1, "requests for six identical listings")
    expect_equal(list(clients[1].etags(BACKED, "other/")), ["other/key"], "a listing of another prefix")

    for writer, write, keys in ((clients[1], lambda writer: writer.put(BACKED, "set/new", b"new"), ["set/new", "set/old"]),
                                (clients[2], lambda writer: writer.delete(BACKED, "set/old"), ["set/new"])):
        write(writer)
        expect_equal(list(writer.etags(BACKED, "set/")), keys, "the writer's listing")
        # The deadline is far below the minute for which a listing is cached.
        wait_for(lambda keys=keys: all(list(client.etags(BACKED, "set/")) == keys for client in clients), 20, f"all list {keys}")


@long_case("a node's listing shows its own write, also if the node that keeps the bucket's writes was away for it")
def _(context):
    store = Store(context.scratch)
    nodes, keys = backed_nodes(context, 2, store), []
    for writer, away in (nodes, nodes[::-1]):  # one of them is that node
        s3(writer).etags(BACKED)
        os.kill(away.process.pid, signal.SIGSTOP)
        try:
            wait_for(lambda writer=writer: writer.alive_members() == 1, 30, "the other node is missed")
            keys.append(f"key-{len(keys)}")
            s3(writer).put(BACKED, keys[-1], b"new")
        finally:
            os.kill(away.process.pid, signal.SIGCONT)
        wait_for(lambda: all(node.alive_members() == 2 for node in nodes), 30, "it is back")
        expect_equal(list(s3(writer).etags(BACKED)), keys, "the writer's listing")


@case("with a revalidate of one second, every listing goes to the store")
def _(context):
    store = Store(context.scratch)
    client = s3(backed_nodes(context, 1, store, "1s")[0])
    expect_equal(list(client.etags(BACKED)), [], "the first listing")
    store.put("key", b"new")
    expect_equal(list(client.etags(BACKED)), ["key"], "the second listing")
