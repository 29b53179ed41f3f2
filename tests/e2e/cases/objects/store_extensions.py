"""What stores and clients have beyond the core of S3 works through a node as it does directly."""

import gzip
import os
import pathlib

from harness.clients.s3_client import byte_range, path_of
from harness.datasets.mock_stores import MockGoogle, MockWritable, run_client
from harness.operations.commands import run
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_mounts
from harness.servers.objects import BACKED, LOCAL, Store, create_local_bucket, s3, start_nodes

GZIP = {"Accept-Encoding": "gzip"}

OBSTORE_COMMIT = """
import sys, obstore
store = obstore.store.S3Store(sys.argv[1], copy_if_not_exists="header: cf-copy-destination-if-none-match: *",
                              client_options={"allow_http": True})
for commit in ("commit-1", "commit-2"):
    try:
        obstore.copy(store, "staged", commit, overwrite=False)
        print("copied")
    except obstore.exceptions.AlreadyExistsError:
        print("exists")
for _ in range(3):
    obstore.get(store, "staged").bytes()
"""

TORCH_READ = """
import os, sys
from s3torchconnectorclient._mountpoint_s3_client import MountpointS3Client
client = MountpointS3Client("us-east-1", endpoint=os.environ["AWS_ENDPOINT_URL"], force_path_style=True, max_attempts=1)
print([len(b"".join(client.get_object(sys.argv[1], key))) for key in ("_SUCCESS", "_SUCCESS", "data")])
"""

BOTO3_RENAME = """
import boto3
client = boto3.client("s3")
for number, form in enumerate(("", "/", "alias/", "/alias/")):
    client.rename_object(Bucket="alias", Key=f"new/{number}", RenameSource=f"{form}old/{number}")
"""


def tracing_headers():
    return {name: os.urandom(8).hex() for name in (
        "amz-sdk-invocation-id", "amz-sdk-request", "traceparent", "baggage", "x-amzn-trace-id", "x-b3-spanid",
        "x-datadog-parent-id", "x-request-id", "referer", "user-agent", "x-forwarded-for")}


@case("obstore's conditional copy at R2 does not overwrite a commit")
def _(context):
    store = MockWritable(context.scratch)
    store.put("commit-1", b"theirs")
    store.put("staged", b"ours")
    node, _ = store.start_nodes(context, 2)
    expect_equal(run_client(node, OBSTORE_COMMIT, BACKED).split(), ["exists", "copied"], "the two copies")
    expect_equal(store.contents(), {"commit-1": b"theirs", "commit-2": b"ours", "staged": b"ours"}, "the objects")
    expect_equal(store.body_bytes() - store.requests[1].sent, len(b"ours"), "the bytes fetched for three reads")
    s3(node).put(create_local_bucket([node]), "staged", b"ours")
    copy = {"x-amz-copy-source": f"{LOCAL}/staged", "cf-copy-destination-if-none-match": "*"}
    expect_equal(s3(node).request("PUT", path_of(LOCAL, "commit"), None, copy).status, 501, "the same in a local bucket")


@case("unknown headers reach the store, but not the client's identity or another bucket's name")
def _(context):
    store = MockGoogle(context.scratch)
    client = s3(store.start_nodes(context, 1)[0])
    passed = {"x-goog-if-generation-match": "0", "x-goog-meta-copy-source": "a", "x-new": "b", "traceparent": "c"}
    withheld = {"cookie": "a", "x-forwarded-for": "b", "x-http-method-override": "DELETE", "connection": "x-hop", "x-hop": "c"}
    answer = client.must("PUT", path_of(BACKED, "key"), None, passed | withheld, b"content")
    expect_equal({name: value for name, value in store.requests[-1].headers.items() if name in passed | withheld}, passed,
                 "the headers at the store")
    expect("x-guploader-uploadid" in answer.headers, "the store's header is lost")
    source = {"x-goog-copy-source": "other/key"}
    for query, headers in ((source, None), (None, source)):
        expect_equal(client.request("PUT", path_of(BACKED, "key"), query, headers).status, 501, "a foreign copy")
    expect_equal(len(store.requests), 1, "the requests at the store")


@case("cached reads have the store's own headers on every node, and only unknown request headers bypass the cache")
def _(context):
    store = MockGoogle(context.scratch)
    store.put("key", b"content", {"x-goog-meta-a": "b", "a-new-header": "c"})
    wanted = {"x-goog-generation": str(store.generation), "x-goog-meta-a": "b", "a-new-header": "c"}
    clients = [s3(node) for node in store.start_nodes(context, 2)]
    for _ in range(2):
        store.requests.clear()
        for client in clients:
            client.must("GET", path_of(BACKED), {"list-type": 2}, tracing_headers())
            for method in ("GET", "HEAD"):
                headers = client.must(method, path_of(BACKED, "key"), None, tracing_headers()).headers
                expect_equal({name: headers.get(name) for name in wanted}, wanted, f"the headers of a {method}")
    expect_equal([request.target for request in store.requests], [], "the store's requests in the second round")
    for method in ("GET", "HEAD"):
        statuses = [clients[0].request(method, path_of(BACKED, "key"), None, {"x-goog-if-generation-match": generation}).status
                    for generation in ("1", str(store.generation))]
        expect_equal(statuses, [412, 200], f"a {method} with a condition on the generation")


@case("a gzip object at a store that transcodes is warmed, read in ranges, and decompressed only by the store")
def _(context):
    store = MockGoogle(context.scratch)
    plain = {"data/small": b"text " * 1000, "data/large": os.urandom(9_000_000)}
    stored = {key: store.put(key, gzip.compress(content, 0), {"Content-Encoding": "gzip"}) for key, content in plain.items()}
    fixed = store.put("fixed", gzip.compress(b"text"), {"Content-Encoding": "gzip", "Cache-Control": "no-transform"})
    nodes = store.start_nodes(context, 2)
    run(nodes[0], "warm", f"s3://{BACKED}/data/")
    run(nodes[0], "get", f"s3://{BACKED}/data/", "-o", f"{context.scratch.path}/data")
    expect({key: pathlib.Path(context.scratch.path, key).read_bytes() for key in stored} == stored, "the files of get")
    for client in map(s3, nodes):
        for key, content in stored.items():
            part = client.get(BACKED, key, GZIP | byte_range(100, 50))
            expect_equal((part.status, part.headers["content-encoding"], part.body), (206, "gzip", content[100:150]), key)
            whole = client.get(BACKED, key, GZIP)
            expect(whole.body == content and whole.headers["x-waggle-source"] != "upstream", f"{key} is not from the cache")
            other = client.get(BACKED, key, byte_range(100, 50))
            expect((other.status, other.headers.get("content-encoding"), other.body) == (200, None, plain[key]),
                   f"{key} for a client that does not accept gzip")
        expect_equal(client.read(BACKED, "fixed"), fixed, "an object with no-transform")
        expect(client.read(BACKED, "data/small", GZIP | {"x-new": "a"}) == stored["data/small"], "a read past the cache")


@case("RenameObject works under another name of the bucket, and its source is gone at once")
def _(context):
    store = MockWritable(context.scratch)
    [node] = store.start_nodes(context, 1)
    node.stop()
    node.change_config({"objects": {"buckets": {"alias": {**node.config["objects"]["buckets"][BACKED], "bucket": BACKED}}}})
    client = s3(node.start().wait_ready())
    names = [(bucket, number) for bucket in (BACKED, "alias") for number in range(4)]
    for bucket, number in names:
        store.put(f"old/{number}", b"content")
        client.read(bucket, f"old/{number}")
    run_client(node, BOTO3_RENAME)
    for bucket, number in names:
        expect_equal([client.get(bucket, f"{name}/{number}").status for name in ("old", "new")], [404, 200], f"{bucket} {number}")


@case("a mount has the new store's bytes after the endpoint has changed, although ETag and size are equal")
def _(context):
    needs_mounts()
    old, new = MockWritable(context.scratch), MockWritable(context.scratch)
    old.put("data/file", b"old", {"ETag": '"1"'})
    new.put("data/file", b"new", {"ETag": '"1"'})
    [node] = old.start_nodes(context, 1)
    first, second = context.scratch.dir("first"), context.scratch.dir("second")
    run(node, "mount", f"s3://{BACKED}/data/", first)
    node.stop()
    node.change_config({"objects": {"buckets": {BACKED: {"endpoint": new.endpoint}}}})
    run(node.start().wait_ready(), "mount", f"s3://{BACKED}/data/", second)
    expect_equal([pathlib.Path(mount, "file").read_bytes() for mount in (first, second)], [b"old", b"new"], "the files")


@case("PyTorch's S3 client reads an empty object in both kinds of bucket")
def _(context):
    [node] = start_nodes(context, 1, Store(context.scratch), {"objects": {"replicas": 1}}).nodes
    for bucket in (BACKED, create_local_bucket([node])):
        s3(node).put(bucket, "_SUCCESS", b"")
        s3(node).put(bucket, "data", b"12345")
        expect_equal(run_client(node, TORCH_READ, bucket), "[0, 0, 5]", f"the sizes in {bucket}")
    parts = [s3(node).request("GET", path_of(LOCAL, "data"), {"partNumber": number}) for number in (1, 2)]
    expect_equal((parts[0].status, parts[0].body, parts[1].status), (206, b"12345", 416), "the parts of a local object")
