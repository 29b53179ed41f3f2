"""A bucket at Azure between a release and this tree, whose clients see different ETags."""

import os

from harness.clients.s3_client import path_of, texts
from harness.datasets.cloud_stores import MockDataLake
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.servers.objects import BACKED, idle_nodes, s3, wait_cached, wait_same_index

from .release_builds import builds, close, expect_no_blame, needs_release


@case("Azure: old and new nodes share objects, and an upgrade keeps the cache, ETags, tokens and the files of get")
def _(context):
    needs_release((0, 5, 0), "buckets at Azure")
    (old, new), store = builds(), MockDataLake(context.scratch)
    contents = {f"dir/{name}": store.put(f"dir/{name}", os.urandom(9 * MIB)) for name in "abcd"}
    cluster = idle_nodes(context, 2, config={"objects": {"buckets": {BACKED: {**store.config, "revalidate": "1h"}}}})
    first, second = (build.start(context.scratch, node) for build, node in zip((old, new), cluster.nodes, strict=True))
    cluster.wait_joined()
    got = ("get", f"az://{BACKED}/dir/", "-o", f"{first.home}/got")
    old.must(first, *got)
    wait_cached(first, 36 * MIB)
    wait_same_index(cluster.nodes)
    etags, sent = s3(first).etags(BACKED), store.body_bytes()
    query = {"list-type": "2", "prefix": "dir/", "max-keys": 2}
    [token] = texts(s3(first).must("GET", path_of(BACKED), query).body, "NextContinuationToken")
    close(first)
    for build in (old, new):
        build.start(context.scratch, first)
        cluster.wait_joined()
        node = second if build is old else first
        for key, etag in etags.items():
            answer = s3(node).get(BACKED, key, {"If-Match": etag})
            expect(answer.body == contents[key] and answer.headers["etag"].endswith('-1"'), f"{key} on {node.name}")
        rest = s3(node).must("GET", path_of(BACKED), {**query, "continuation-token": token}).body
        expect_equal(texts(rest, "Contents/Key"), ["dir/c", "dir/d"], "the keys after the old node's token")
        expect_equal(new.json(first, *got)["fetched_bytes"], 0, "bytes that get has fetched again")
        expect_no_blame(cluster.nodes)
        close(first)
    expect(store.body_bytes() - sent < MIB, "objects were fetched again")
