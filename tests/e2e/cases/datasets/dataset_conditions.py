"""A cached version never makes a node refuse what its store would grant."""

import os
import time

from harness.clients.s3_client import byte_range, path_of
from harness.datasets.meter import SMALL_BYTES, backed_nodes, enable_versioning
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store, s3


def wait_next_second():
    """Last-Modified has whole seconds."""
    second = int(time.time())
    wait_for(lambda: time.time() > second + 1.02, 5, "the next second")


@case("after an overwrite through another node, a read with If-Match of the listed ETag gets the new version")
def _(context):
    store = Store(context.scratch)
    writer, reader = map(s3, backed_nodes(context, 2, store))
    for method in ("GET", "HEAD"):
        store.put(method, os.urandom(SMALL_BYTES))
        reader.read(BACKED, method)
        new = os.urandom(SMALL_BYTES)
        etag = writer.put(BACKED, method, new).headers["etag"]
        expect_equal(reader.etags(BACKED, method), {method: etag.strip('"')}, "the listing")
        answer = reader.request(method, path_of(BACKED, method), None, {"If-Match": etag})
        expect_equal((answer.status, answer.headers.get("etag")), (200, etag), f"{method} with If-Match")
        expect(reader.read(BACKED, method) == new, "a later read gets the old version")


@case("a condition that the cached version fails is decided by the store's current version")
def _(context):
    store = Store(context.scratch)
    enable_versioning(store)
    keys = ("If-Match", "If-None-Match", "If-Modified-Since", "If-Range", "If-Unmodified-Since")
    written = {key: store.direct.put(store.bucket, key, b"first version").headers for key in keys}
    client = s3(backed_nodes(context, 1, store)[0])
    first = {key: client.get(BACKED, key).headers for key in keys[:-1]}
    first_date = store.direct.head(store.bucket, "If-Unmodified-Since").headers["last-modified"]
    wait_next_second()
    second = {key: store.direct.put(store.bucket, key, b"second version").headers for key in keys}
    # Deleting the cached version makes an older one current.
    client.read(BACKED, "If-Unmodified-Since")
    store.direct.must("DELETE", path_of(store.bucket, "If-Unmodified-Since"),
                      {"versionId": second["If-Unmodified-Since"]["x-amz-version-id"]})

    conditions = {"If-Match": second["If-Match"]["etag"], "If-None-Match": written["If-None-Match"]["etag"],
                  "If-Modified-Since": first["If-Modified-Since"]["last-modified"], "If-Unmodified-Since": first_date,
                  "If-Range": second["If-Range"]["etag"]}
    found, wanted = {}, {}
    for name, value in conditions.items():
        headers = {name: value, **byte_range(0, 6)}
        ours, theirs = client.get(BACKED, name, headers), store.direct.get(store.bucket, name, headers)
        expect_equal(theirs.status, 206, f"the store's status for {name}")
        found[name], wanted[name] = (ours.status, ours.body[:14]), (theirs.status, theirs.body)
    expect_equal(found, wanted, "responses")


@case("a client that names the current version in If-None-Match gets 304, and not an older version from the cache")
def _(context):
    store = Store(context.scratch)
    store.put("key", b"first version")
    client = s3(backed_nodes(context, 1, store)[0])
    client.read(BACKED, "key")
    etag = store.direct.put(store.bucket, "key", b"second version").headers["etag"]
    expect_equal(client.get(BACKED, "key", {"If-None-Match": etag}).status, 304, "status")


@case("a key that a listing names does not give a cached 404")
def _(context):
    store = Store(context.scratch)
    writer, reader = map(s3, backed_nodes(context, 2, store))
    for key, write in (("through-node", lambda key: writer.put(BACKED, key, b"new")),
                       ("at-store", lambda key: store.put(key, b"new"))):
        expect_equal(reader.get(BACKED, key).status, 404, f"{key} before it is written")
        write(key)
        expect_equal(list(reader.etags(BACKED, key)), [key], "the listing")
        expect_equal((reader.head(BACKED, key).status, reader.get(BACKED, key).status), (200, 200), f"HEAD and GET of {key}")
