"""What a daemon tells of its downloads: log lines, events, names and bytes by source."""

import concurrent.futures
import http.client
import json
import os
import urllib.parse

from harness.clients.basic import HOST, http_get, http_pull, http_request
from harness.clients.s3_client import byte_range
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import MockRegistry, error
from harness.nodes.cluster import merged
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, LOCAL, Store, create_local_bucket, s3, start_nodes, wait_cached, wait_same_index

STREAMS_MAX = 32


def open_stream(context, node, query="", headers=None):
    connection = http.client.HTTPConnection(urllib.parse.urlsplit(node.ops).netloc, timeout=20)
    context.scratch.defer(connection.close)
    connection.request("GET", "/api/v1/events" + query, headers=headers or {})
    response = connection.getresponse()
    context.scratch.defer(response.close)
    return response


def stream_events(response):
    return (json.loads(line.removeprefix(b"data:")) for line in response if line.startswith(b"data:"))


def events(node, kind, **fields):
    return [event for event in node.api("recent")["events"]
            if event["type"] == kind and all(event.get(key) == value for key, value in fields.items())]


def lines(node, *parts):
    return [line for line in node.log().splitlines() if all(part in line for part in parts)]


def only_download(node, name, **fields):
    """The event of a download that has exactly one event and one line in the log."""
    wait_for(lambda: events(node, "download_completed", name=name, **fields), 10, f"{node.name} reports {name}")
    found = events(node, "download_completed", name=name, **fields)
    logged = lines(node, f"downloaded {name}", fields.get("digest", "")[:19])
    expect_equal((len(found), len(logged)), (1, 1), f"events and lines of {name}: {found} {logged}")
    return found[0]


def sources(local=0, peer=0, upstream=0):
    return {"local": local, "peer": peer, "upstream": upstream}


def pull_by_tag(node, image):
    """As containerd does it."""
    expect_equal(http_request("HEAD", f"{node.mirror}/v2/{image.repo}/manifests/v1?ns={HOST}").status, 200, "the tag")
    http_pull(node.mirror, image)


def check_failures(node, registry, image):
    layer = image.biggest.digest
    registry.filters.append(lambda request, proceed: error(403, "DENIED") if layer in request.path else proceed(request))
    expect_equal(http_get(f"{node.mirror}/v2/team/broken/blobs/{layer}?ns={HOST}").status, 404, "a refused layer")
    wait_for(lambda: events(node, "fallback", digest=layer), 10, "the request is recorded, which follows its response")
    failed = events(node, "download_failed", digest=layer)
    expect_equal([(event["name"], event["level"], "403" in event["cause"]) for event in failed],
                 [(f"{HOST}/team/broken", "warning", True)], f"failures: {failed}")
    expect_equal(len(lines(node, f"{HOST}/team/broken", layer[:19])), 1, "lines about the layer")
    expect_equal([event["cause"] for event in events(node, "fallback", digest=layer)], [failed[0]["cause"]], "fallbacks")
    expect_equal(http_get(f"{node.mirror}/v2/team/app/manifests/none?ns={HOST}").status, 404, "a missing tag")
    wait_for(lambda: lines(node, f"request for {HOST}/team/app:none"), 10, "a line about the tag")
    expect_equal(len(lines(node, f"request for {HOST}/team/app:none")), 1, "lines about the tag")
    wait_for(lambda: events(node, "problem"), 10, "the warning about the registry is an event")


def check_streams(context, node):
    kept = node.api("recent")["events"]
    resumed = open_stream(context, node, "?after=0", {"Last-Event-ID": str(kept[1]["id"])})
    expect_equal(next(stream_events(resumed)), kept[2], "the event after Last-Event-ID")
    expect_equal(http_request("HEAD", node.ops + "/api/v1/events").status, 200, "HEAD")
    expect_equal(http_get(node.ops + "/api/v1/events?after=x").status, 400, "an id that is no number")
    statuses = [open_stream(context, node).status for _ in range(STREAMS_MAX)]
    expect_equal(statuses, [200] * (STREAMS_MAX - 1) + [503], "streams up to the limit")


@case("each download of an image has one named line, one event, and bytes that add up")
def _(context):
    registry = MockRegistry(context.scratch)
    image = context.image(registry, MIB, 3 * MIB)
    broken = context.image(registry, MIB, repo="team/broken")
    name, size, layer = f"{HOST}/team/app:v1", image.blob_bytes + image.manifest.size, image.biggest
    cluster = context.cluster(registry, 2)
    n1, n2 = cluster.nodes
    wait_for(lambda: events(n1, "member", name="n2") and lines(n1, "member n2 joined"), 10, "n1 reports n2")
    stream = open_stream(context, n2)
    expect_equal(stream.getheader("Content-Type"), "text/event-stream", "the stream's type")

    pull_by_tag(n1, image)
    expect_equal(only_download(n1, name, digest=layer.digest)["bytes"], sources(upstream=layer.size), "n1's layer")
    wait_same_index([n1, n2])
    pull_by_tag(n2, image)
    pull_by_tag(n2, image)
    expect_equal(only_download(n2, name, digest=layer.digest)["bytes"], sources(peer=layer.size), "n2's layer")
    expect_equal(registry.blob_bytes(), image.blob_bytes, "bytes that the registry sent")
    expect_equal(n1.api("status")["bytes"], {**sources(upstream=size), "uploaded": size, "saved": 0}, "n1's bytes")
    expect_equal(n2.api("status")["bytes"], {**sources(local=size, peer=size), "uploaded": 0, "saved": 2 * size}, "n2's bytes")
    expect_equal({blob["name"] for blob in n2.api("blobs")["blobs"]}, {name}, "names of blobs")
    expect_equal([(group["name"], group["bytes"]) for group in n2.api("content")["content"]], [(name, size)], "content")

    check_failures(n1, registry, broken)
    check_streams(context, n1)
    wait_for(lambda: sum(sample["peer"] for sample in n2.api("history")["samples"]) == size, 10, "the history adds up")
    n2.stop()
    streamed = [event["type"] for event in stream_events(stream) if event.get("digest") == layer.digest]
    expect_equal(streamed, ["download_started", "download_completed"], "the stream, which the drain has ended")
    wait_for(lambda: lines(n1, "member n2 left"), 10, "n1 reports that n2 left")


def read_in_ranges(node, key, size):
    """As the AWS CLI does it."""
    part = 8 * MIB
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        return b"".join(pool.map(lambda first: s3(node).read(BACKED, key, byte_range(first, min(part, size - first))),
                                 range(0, size, part)))


@case("an object or model file has one line, with the bytes that its server counted")
def _(context):
    hub, store = MockHub(context.scratch), Store(context.scratch)
    weights = os.urandom(MIB)
    hub.add("org/model", {"a b.bin": Lfs(weights)})
    data = store.put("dir/big", os.urandom(17 * MIB))
    allowed = {"upstream": {"allow_local": [store.relay.address, hub.cdn.removeprefix("http://")]}}
    n1, n2 = start_nodes(context, 2, store, merged(hub.config(), allowed)).nodes
    name, size = f"s3://{BACKED}/dir/big", len(data)

    expect(read_in_ranges(n1, "dir/big", size) == data, "the object on n1")
    expect_equal(store.relay.requested_bytes(size), size, "bytes that the store was asked for")
    expect_equal(only_download(n1, name)["bytes"], sources(upstream=size), "n1's download")
    wait_cached(n1, size)  # the event comes before the commit
    wait_same_index([n1, n2])
    for _ in range(2):
        expect(s3(n2).read(BACKED, "dir/big") == data, "the object on n2")
    expect_equal(only_download(n2, name)["bytes"], sources(peer=size), "n2's download")
    expect_equal(n1.api("status")["bytes"], {**sources(upstream=size), "uploaded": size, "saved": 0}, "n1's bytes")
    expect_equal(n2.api("status")["bytes"], {**sources(local=size, peer=size), "uploaded": 0, "saved": 2 * size}, "n2's bytes")

    small = store.put("small", os.urandom(1000))
    expect(s3(n1).request("GET", f"/{BACKED}/small", {"versionId": "null"}).body == small, "a version")
    s3(n1).request("GET", f"/{BACKED}/small", None, {"x-amz-server-side-encryption-customer-algorithm": "AES256"})
    wait_for(lambda: events(n1, "fallback", name=f"s3://{BACKED}/small"), 10, "a request that is passed through is an event")
    expect_equal(n1.api("status")["bytes"]["upstream"], size + len(small), "its bytes")
    url = store.presign("small")
    expect(http_get(f"{n1.mirror}/blobs/{url}").body == small, "a signed URL")
    expect_equal(only_download(n1, url.partition("?")[0])["bytes"], sources(upstream=len(small)), "its download")
    expect("X-Amz" not in n1.log() + json.dumps(n1.api("recent")), "a signature in the log or the events")

    hub_address = n1.api("status")["listeners"]["huggingface"][0]
    expect(http_get(f"http://{hub_address}/org/model/resolve/main/a%20b.bin").body == weights, "a model file")
    expect_equal(only_download(n1, "hf:org/model/a b.bin")["bytes"], sources(upstream=hub.file_bytes()), "its download")
    create_local_bucket([n1, n2])
    s3(n1).put(LOCAL, "key", data[:MIB])
    descriptions = f"s3://{BACKED}/"  # their pack is written some seconds after the read
    expect_equal({group["name"]: group["bytes"] for group in n2.api("content")["content"] if group["name"] != descriptions},
                 {name: size, f"s3://{LOCAL}/key": MIB}, "n2's content, with a replica")
