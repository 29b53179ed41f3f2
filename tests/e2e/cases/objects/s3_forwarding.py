"""Requests that a node does not serve itself reach the store of a backed bucket, and mean what they mean there."""

import http.server
import os
import threading

from harness.buckets.hosts import run_client
from harness.clients.s3_client import error_code, path_of, texts
from harness.runner import process
from harness.runner.cases import case, expect, expect_equal
from harness.servers.objects import BACKED, Store, s3, start_nodes, tool

TAGS = b"<Tagging><TagSet><Tag><Key>split</Key><Value>train</Value></Tag></TagSet></Tagging>"
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"

BOTO3 = """
import sys
import boto3
client, name = boto3.client("s3", endpoint_url=sys.argv[1]), {"Bucket": sys.argv[2], "Key": "table.csv"}
client.put_bucket_versioning(Bucket=name["Bucket"], VersioningConfiguration={"Status": "Enabled"})
rows = b"".join(b"%d,%s\\n" % (number, b"x" * 100) for number in range(20000))
first = client.put_object(**name, Body=rows, ChecksumAlgorithm="SHA256")
tags = [{"Key": "split", "Value": "train"}]
client.put_object_tagging(**name, Tagging={"TagSet": tags})
assert client.get_object_tagging(**name)["TagSet"] == tags
attributes = client.get_object_attributes(**name, ObjectAttributes=["ObjectSize", "Checksum"])
assert (attributes["ObjectSize"], attributes["Checksum"]["ChecksumSHA256"]) == (len(rows), first["ChecksumSHA256"]), attributes
assert client.get_object_acl(**name)["Grants"][0]["Permission"] == "FULL_CONTROL"
events = client.select_object_content(**name, Expression="select * from S3Object", ExpressionType="SQL",
                                      InputSerialization={"CSV": {}}, OutputSerialization={"CSV": {}})["Payload"]
assert b"".join(event["Records"]["Payload"] for event in events if "Records" in event) == rows
client.put_object(**name, Body=b"second")
assert client.get_object(**name)["Body"].read() == b"second"
client.copy_object(**name, CopySource={**name, "VersionId": first["VersionId"]})
assert client.get_object(**name)["Body"].read() == rows
client.delete_object_tagging(**name)
assert client.get_object_tagging(**name)["TagSet"] == []
"""


@case("boto3 uses tags, attributes, ACLs, select, versioning and copies of a version")
def _(context):
    node = start_nodes(context, 1, Store(context.scratch), {"objects": {"buckets": {BACKED: {"revalidate": "never"}}}}).nodes[0]
    run_client(context.scratch, tool("python"), "-c", BOTO3, s3(node).endpoint, BACKED)


@case("errors, unknown subresources and headers in the query reach the other side, and a write drops the cached version")
def _(context):
    store = Store(context.scratch)
    node = start_nodes(context, 1, store, {"objects": {"buckets": {BACKED: {"revalidate": "never"}}}}).nodes[0]
    client = s3(node)
    store.put("key", b"first")
    for method, key, name, body in (("GET", "key", "retention", None), ("GET", "key", "legal-hold", None),
                                    ("POST", "key", "restore", b"<RestoreRequest><Days>1</Days></RestoreRequest>"),
                                    ("GET", "missing", "tagging", None), ("PUT", "key", "tagging", b"not XML"),
                                    ("GET", None, "policy", None), ("GET", None, "lifecycle", None), ("GET", None, "cors", None)):
        wanted = store.direct.request(method, path_of(store.bucket, key), {name: ""}, None, body)
        found = client.request(method, path_of(BACKED, key), {name: ""}, None, body)
        expect_equal((found.status, error_code(found)), (wanted.status, error_code(wanted)), f"{method} {key} ?{name}")

    expect_equal(client.read(BACKED, "key"), b"first", "the object")
    client.must("GET", path_of(BACKED, "key"), {"vendorStatus": ""})
    expect(store.relay.requests[-1].target.endswith("/key?vendorStatus="), "the store got the unknown subresource")
    # MinIO ignores the parameter, and so overwrites the object.
    large = os.urandom(300_000)
    client.must("PUT", path_of(BACKED, "key"), {"vendorWrite": ""}, None, large)
    expect(client.read(BACKED, "key") == large, "the object after an unknown write")

    unsigned = s3(node, keys=None)
    unsigned.must("PUT", path_of(BACKED, "tagged"), {"x-amz-tagging": "a=b", "x-amz-meta-color": "dark red"}, None, b"content")
    unsigned.must("PUT", path_of(BACKED, "copy"), {"x-amz-copy-source": f"{BACKED}/tagged"})
    copy = store.direct.get(store.bucket, "copy")
    expect_equal((copy.body, copy.headers["x-amz-meta-color"], copy.headers["x-amz-tagging-count"]),
                 (b"content", "dark red", "1"), "a copy of an object whose headers were in the query")


@case("forwarding does not get around read_only, delete the bucket or reach another one")
def _(context):
    store, other = Store(context.scratch), Store(context.scratch)
    other.put("secret", b"of another bucket")
    node = start_nodes(context, 1, store, {"objects": {"buckets": {"frozen": store.bucket_config(read_only=True)}}}).nodes[0]
    client = s3(node)
    for name in ("acl", "unknown", "versioning"):
        expect_equal(client.request("DELETE", path_of(BACKED), {name: ""}).status, 501, f"DELETE of the bucket with ?{name}")
    source = {"x-amz-copy-source": f"{other.bucket}/secret"}
    for query, headers in ((source, {}), ({"unknown": ""}, source), ({"unknown": "", **source}, {})):
        expect_equal(error_code(client.request("PUT", path_of(BACKED, "key"), query, headers)), "NoSuchBucket", f"copy {query}")
    store.put("key", b"content")
    for method, key, name, body in (("PUT", "key", "tagging", TAGS), ("DELETE", "key", "tagging", None),
                                    ("POST", "key", "restore", b""), ("PUT", None, "versioning", VERSIONING)):
        expect_equal(client.request(method, path_of("frozen", key), {name: ""}, None, body).status, 403, f"{method} ?{name}")
    expect_equal(texts(client.must("GET", path_of("frozen", "key"), {"tagging": ""}).body, "TagSet/Tag"), [], "the tags")
    expect_equal([request.method for request in store.relay.requests], ["GET"], "the requests at the store")


class ArchiveHandler(http.server.BaseHTTPRequestHandler):
    """A requester-pays bucket with archived objects, as AWS documents them. A select ends when the server's `go_on` is set."""

    def log_message(self, *_):
        pass

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        status, body = 200, b"first"
        if self.headers["x-amz-request-payer"] != "requester":
            status, body = 403, b"<Error><Code>AccessDenied</Code></Error>"
        elif "restore" in self.path:
            status, body = 403, b"<Error><Code>InvalidObjectState</Code><Message>Not archived</Message></Error>"
        self.send_response(status)
        self.send_header("x-amz-request-charged", "requester")
        self.end_headers()
        self.wfile.write(body)
        if status == 200 and self.server.go_on.wait(60):
            self.wfile.write(b"last")


@case("requester pays and the store's refusals survive, and a result arrives while the store still sends it")
def _(context):
    server = http.server.ThreadingHTTPServer((f"{process.private_net()}.251", 0), ArchiveHandler)
    server.go_on = threading.Event()
    threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
    for action in (server.server_close, server.shutdown, server.go_on.set):
        context.scratch.defer(action)
    bucket = {"endpoint": "http://{}:{}".format(*server.server_address)}
    client = s3(start_nodes(context, 1, config={"objects": {"buckets": {BACKED: bucket}}}).nodes[0])
    path, payer = path_of(BACKED, "key"), {"x-amz-request-payer": "requester"}
    expect_equal(error_code(client.request("POST", path, {"restore": ""})), "AccessDenied", "a restore that nobody pays")
    refused = client.request("POST", path, {"restore": "", **payer})
    expect_equal((refused.status, error_code(refused), texts(refused.body, "Message"), refused.headers["x-amz-request-charged"]),
                 (403, "InvalidObjectState", ["Not archived"], "requester"), "the store's refusal")
    with client.open("POST", path, {"select": "", "select-type": 2}, payer) as response:
        expect_equal(response.read(5), b"first", "the start of the result")
        server.go_on.set()
        expect_equal(response.read(), b"last", "the rest")
