"""/blobs/<url> for URLs without a digest: shared if the server gives a strong ETag, and only with those it lets in."""

import os

from harness.clients.basic import http_get
from harness.clients.s3_client import byte_range
from harness.mocks import store as plain
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_copies, expect_equal
from harness.servers.objects import Store, start_nodes, wait_cached


def through(node, url, headers=None):
    return http_get(plain.blobs_url(node, url), headers)


@case("nodes share an object that each names by a differently signed URL; a wrongly signed URL gets nothing")
def _(context):
    store = Store(context.scratch)
    content = store.put("dir/layer", os.urandom(20 * MIB))
    nodes = start_nodes(context, 3, store).nodes
    for number, node in enumerate(nodes):
        url = store.presign("dir/layer", expires=600 + number)
        answer = through(node, url)
        expect(answer.status == 200 and answer.body == content, f"{node.name}: {answer.status} {answer.body[:200]!r}")
        answer = through(node, url, byte_range(8 * MIB - 5, 10))
        expect_equal((answer.status, answer.headers.get("content-range"), answer.body),
                     (206, f"bytes {8 * MIB - 5}-{8 * MIB + 4}/{len(content)}", content[8 * MIB - 5:8 * MIB + 5]), "a range")
    share = store.relay.sent_bytes() / len(content)
    expect_copies(share, store.relay.requests)

    wait_cached(nodes[0], len(content))
    good = store.presign("dir/layer")
    for what, url in (("a wrong signature", good[:-8] + "0" * 8), ("no signature", good.partition("?")[0]),
                      ("an expired signature", store.presign("dir/layer", expires=60, age=3600))):
        for headers in ({}, byte_range(0, 100)):
            answer = through(nodes[0], url, headers)
            expect(answer.status == 403 and content[:100] not in answer.body, f"{what}, {headers}: {answer.status}")


@case("a newly signed URL of an object that was overwritten gives the new content")
def _(context):
    store = Store(context.scratch)
    node = start_nodes(context, 1, store).nodes[0]
    for number in range(2):
        content = store.put("key", os.urandom(2 * MIB))
        expect(through(node, store.presign("key", expires=600 + number)).body == content, f"version {number}")


@case("a URL is passed through if its server gives no ETag, or with share_unproven: false")
def _(context):
    store, without_etag, content = Store(context.scratch), plain.Store(context.scratch), os.urandom(2 * MIB)
    store.put("key", content)
    cluster = start_nodes(context, 1, config={"upstream": {"allow_local": [store.relay.address, without_etag.host]}})
    sharing, private = cluster.nodes[0], cluster.add({"mirror": {"share_unproven": False}}).start().wait_ready()
    for _ in range(2):
        changed = os.urandom(len(content))
        url = without_etag.url(without_etag.add("/file", changed))
        expect(through(sharing, url, byte_range(0, len(changed))).body == changed, "the content of the server without ETag")
        expect(through(private, store.presign("key")).body == content, "the content with share_unproven: false")
    expect(store.relay.sent_bytes() >= 2 * len(content), "each read went to the store")
    for node in cluster.nodes:
        expect_equal(node.api("blobs")["blobs"], [], f"blobs of {node.name}")
