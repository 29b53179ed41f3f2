"""Requests that a node does not serve itself reach the store of a backed bucket, and mean what they mean there."""

import os

from harness.buckets.hosts import run_client
from harness.cases import case, expect, expect_equal
from harness.objects import BACKED, Store, s3, start_nodes, tool
from harness.s3_client import error_code, path_of, texts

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
    expect_equal((copy.body, copy.headers["x-amz-meta-color"], copy.headers["x-amz-tagging-count"]), (b"content", "dark red", "1"),
                 "a copy of an object whose headers were in the query")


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
        expect_equal(error_code(client.request("PUT", path_of(BACKED, "key"), query, headers)), "NoSuchBucket", f"a copy: {query}")
    store.put("key", b"content")
    for method, key, name, body in (("PUT", "key", "tagging", TAGS), ("DELETE", "key", "tagging", None),
                                    ("POST", "key", "restore", b""), ("PUT", None, "versioning", VERSIONING)):
        expect_equal(client.request(method, path_of("frozen", key), {name: ""}, None, body).status, 403, f"{method} ?{name}")
    expect_equal(texts(client.must("GET", path_of("frozen", "key"), {"tagging": ""}).body, "TagSet/Tag"), [], "the tags")
    expect_equal([request.method for request in store.relay.requests], ["GET"], "the requests at the store")
