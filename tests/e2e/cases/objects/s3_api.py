"""The S3 API on both kinds of bucket: answers compared with MinIO's, awkward keys, and who may ask."""

import base64
import hashlib
import os
import urllib.parse
import zlib
from xml.sax.saxutils import escape

from harness.clients.basic import http_get
from harness.clients.s3_client import Keys, S3Client, error_code, path_of, quote, texts
from harness.network.lan import inside_namespace
from harness.network.outside import Outside
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.servers.objects import (BACKED, LOCAL, NODE_KEYS, OBJECTS_PORT, Store, create_local_bucket, idle_nodes, s3,
                                     start_nodes, tls_config)

CONTENT = os.urandom(5 * MIB + 17)
SMALL = CONTENT[:1000]
ETAG = f'"{hashlib.md5(SMALL).hexdigest()}"'
PAST, FUTURE = "Sat, 01 Jan 2000 00:00:00 GMT", "Fri, 01 Jan 2100 00:00:00 GMT"
OBJECT_HEADERS = ("etag", "content-length", "content-range", "content-type", "cache-control", "x-amz-meta-owner")
MINIO_CODES = {"XAmzContentChecksumMismatch": "BadDigest"}  # its own name for an error of S3
LISTED = ("Contents/Key", "Contents/Size", "Contents/ETag", "CommonPrefixes/Prefix", "IsTruncated", "KeyCount")


def content_md5(body):
    return {"Content-MD5": base64.b64encode(hashlib.md5(body).digest()).decode()}


def crc32(body):
    return {"x-amz-checksum-crc32": base64.b64encode(zlib.crc32(body).to_bytes(4, "big")).decode()}


def object_requests(bucket):
    """(method, key, query, headers, body)"""
    yield "PUT", "a", {}, {"Content-Type": "text/x-a", "Cache-Control": "no-cache", "x-amz-meta-owner": "me"}, SMALL
    yield "PUT", "empty", {}, {"Content-Type": "text/x-a"}, b""
    for method in ("GET", "HEAD"):
        yield from ((method, key, {}, {}, None) for key in ("a", "empty", "absent"))
    for wanted in ("0-0", "10-", "-10", "-5000", "990-5000", "1000-", "5000-6000"):
        yield "GET", "a", {}, {"Range": f"bytes={wanted}"}, None
    yield "GET", "empty", {}, {"Range": "bytes=0-0"}, None
    for name, values in (("If-Match", (ETAG, '"other"')), ("If-None-Match", (ETAG, '"other"')),
                         ("If-Modified-Since", (PAST, FUTURE)), ("If-Unmodified-Since", (PAST, FUTURE))):
        yield from (("GET", "a", {}, {name: value}, None) for value in values)
    yield "GET", "a", {"response-content-type": "text/x-b"}, {}, None
    for checksum in (content_md5, crc32, lambda body: {"x-amz-content-sha256": hashlib.sha256(body).hexdigest()}):
        yield "PUT", "checked", {}, checksum(SMALL), SMALL
        yield "PUT", "damaged", {}, checksum(b"other"), SMALL
        yield "GET", "damaged", {}, {}, None
    yield "PUT", "dir/copy", {}, {"x-amz-copy-source": f"/{bucket}/a"}, b""
    yield "PUT", "dir/replaced", {}, {"x-amz-copy-source": f"{bucket}/a", "x-amz-metadata-directive": "REPLACE",
                                      "x-amz-meta-owner": "you", "Content-Type": "text/x-b"}, b""
    yield "PUT", "dir/none", {}, {"x-amz-copy-source": f"/{bucket}/absent"}, b""
    yield from (("GET", key, {}, {}, None) for key in ("dir/copy", "dir/replaced"))
    yield "PUT", "part", {"uploadId": "unknown", "partNumber": 1}, {}, SMALL
    for query in ({}, {"delimiter": "/"}, {"prefix": "dir/"}, {"prefix": "none"}, {"max-keys": 2}):
        yield from (("GET", None, {**query, **version}, {}, None) for version in ({}, {"list-type": 2}))
    yield "GET", None, {"marker": "checked"}, {}, None
    yield "GET", None, {"list-type": 2, "start-after": "checked"}, {}, None
    yield from ((method, "a", {}, {}, None) for method in ("DELETE", "GET", "DELETE"))


def observations(client, bucket):
    """Yields (a request, what a client relies on in its answer)."""
    for method, key, query, headers, body in object_requests(bucket):
        answer = client.request(method, path_of(bucket, key), query, headers, body)
        if answer.status >= 300:
            seen = MINIO_CODES.get(error_code(answer), error_code(answer))
        elif key is None:
            seen = [texts(answer.body, "Name") == [bucket], *(texts(answer.body, path) for path in LISTED)]
        elif method in ("GET", "HEAD"):
            seen = [hashlib.md5(answer.body).hexdigest(), "last-modified" in answer.headers,
                    *map(answer.headers.get, OBJECT_HEADERS)]
        else:
            seen = texts(answer.body, "ETag") if answer.body else answer.headers.get("etag")
        yield f"{method} {key} {query} {headers}", (answer.status, seen)
    yield "a multipart upload", client.put_parts(bucket, "parts", [CONTENT[:5 * MIB], CONTENT[5 * MIB:]])
    yield "a range over two parts", client.read(bucket, "parts", {"Range": f"bytes={5 * MIB - 5}-{5 * MIB + 5}"})
    yield "an unknown bucket", error_code(client.get("no-such-bucket", "a"))


@case("both kinds of bucket answer ranges, conditions, checksums, copies and listings as MinIO does")
def _(context):
    reference = Store(context.scratch)
    wanted = [seen for _, seen in observations(reference.direct, reference.bucket)]
    node = start_nodes(context, 1, Store(context.scratch), {"objects": {"replicas": 1, "access": "challenge"}}).nodes[0]
    differences = [f"{bucket}: {request}: {seen}, but MinIO: {minio}" for bucket in (BACKED, create_local_bucket([node]))
                   for (request, seen), minio in zip(observations(s3(node), bucket), wanted, strict=True) if seen != minio]
    expect(not differences, "\n  ".join(differences))


@case("a local bucket refuses what it cannot do with NotImplemented, and changes nothing")
def _(context):
    node = start_nodes(context, 1, config={"objects": {"replicas": 1}}).nodes[0]
    client = s3(node)
    client.put(create_local_bucket([node]), "a", SMALL)
    for key, query, headers in (("a", {}, {"If-None-Match": "*"}), ("a", {}, {"If-Match": ETAG}), ("a", {"acl": ""}, {}),
                                ("a", {"tagging": ""}, {}), (None, {"versioning": ""}, {}), (None, {"policy": ""}, {})):
        answer = client.request("PUT", path_of(LOCAL, key), query, headers, b"other")
        expect_equal((answer.status, error_code(answer)), (501, "NotImplemented"), f"PUT {key} {query} {headers}")
    expect_equal(client.read(LOCAL, "a"), SMALL, "the object")
    expect_equal(error_code(client.request("DELETE", path_of(LOCAL))), "BucketNotEmpty", "deleting the bucket")


KEYS = ["a..b", "..a/b..", "100%", "%2F", "%zz", "a+b", "a b", " edges ", "ü/日本語/😀", "<a>&amp;\"'", "]]>", "q?x=1#y",
        "a=b;c,d:e@f$", "back\\slash", "tab\there", "~*()!"]
# S3 allows these too, but MinIO does not.
LOCAL_KEYS = ["..", ".", "../up", "a/../b", "a/./b", "a//b", "/first", "last/", "k" * 1024]


@case("keys with dots, percent and plus signs, spaces, Unicode and XML characters round-trip between nodes")
def _(context):
    store = Store(context.scratch)
    nodes = start_nodes(context, 2, store, {"objects": {"access": "challenge"}}).nodes
    writer, reader = map(s3, nodes)
    for bucket, keys in ((BACKED, KEYS), (create_local_bucket(nodes), KEYS + LOCAL_KEYS)):
        ordered = sorted(keys, key=str.encode)
        for key in keys:
            writer.put(bucket, key, key.encode() * 100)
        for key in keys:
            expect_equal(reader.read(bucket, key), key.encode() * 100, f"{bucket}: {key!r}")
            expect_equal(http_get(reader.presign(bucket, key)).body, key.encode() * 100, f"{bucket}: {key!r}, presigned")
        expect_equal(list(reader.etags(bucket)), ordered, f"the listing of {bucket}")
        encoded = reader.must("GET", path_of(bucket), {"list-type": 2, "encoding-type": "url"}).body
        expect_equal([urllib.parse.unquote_plus(key) for key in texts(encoded, "Contents/Key")], ordered, "encoding-type=url")
        if bucket == BACKED:
            expect_equal(list(store.direct.etags(store.bucket)), ordered, "keys at the store")
        for key in keys:
            writer.put(bucket, "copy", b"", {"x-amz-copy-source": f"/{bucket}/{quote(key, '/')}"})
            expect_equal(writer.read(bucket, "copy"), key.encode() * 100, f"{bucket}: a copy of {key!r}")
        body = "<Delete>{}</Delete>".format("".join(f"<Object><Key>{escape(key)}</Key></Object>" for key in keys)).encode()
        writer.must("POST", path_of(bucket), {"delete": ""}, content_md5(body), body)
        expect_equal(list(reader.etags(bucket)), ["copy"], f"{bucket} after DeleteObjects")


@case("a key with .. does not lead out of a backed bucket")
def _(context):
    store, other = Store(context.scratch), Store(context.scratch)
    other.put("private", SMALL)
    client = s3(start_nodes(context, 1, store).nodes[0])
    for path in (f"/{BACKED}/../{other.bucket}/private", f"/{BACKED}/%2E%2E%2F{other.bucket}%2Fprivate"):
        for method, body in (("GET", None), ("PUT", b"other"), ("DELETE", None)):
            answer = client.request(method, path, body=body)
            expect(400 <= answer.status < 500, f"{method} {path}: {answer.status}")
    copied = client.request("PUT", path_of(BACKED, "copy"), None, {"x-amz-copy-source": f"/{other.bucket}/private"}, b"")
    expect_equal(error_code(copied), "NoSuchBucket", "a copy from a bucket that is not configured")
    expect_equal(other.direct.read(other.bucket, "private"), SMALL, "the other bucket's object")


def refused_requests(endpoint, bucket):
    """Yields (what, the answer, S3's error code)."""
    good, nobody, path = S3Client(endpoint, NODE_KEYS), S3Client(endpoint), path_of(bucket, "a")
    for who, keys, code in (("unsigned", None, "AccessDenied"),
                            ("a wrong secret", Keys(NODE_KEYS.access, "wrong"), "SignatureDoesNotMatch"),
                            ("an unknown key", Keys("unknown", NODE_KEYS.secret), "InvalidAccessKeyId")):
        for method, target, body in (("GET", path, None), ("PUT", path, b"other"), ("DELETE", path, None),
                                     ("GET", path_of(bucket), None), ("GET", "/", None), ("PUT", "/new-bucket", None)):
            yield f"{who}: {method} {target}", S3Client(endpoint, keys).request(method, target, body=body), code
    for what, method, signed_path in (("method", "HEAD", path), ("key", "GET", path + "b")):
        yield f"signed for another {what}", nobody.get(bucket, "a", good.signed_headers(method, signed_path)), \
            "SignatureDoesNotMatch"
    yield "signed an hour ago", nobody.get(bucket, "a", good.signed_headers("GET", path, age=3600)), "RequestTimeTooSkewed"
    yield "an expired URL", http_get(good.presign(bucket, "a", expires=60, age=3600)), "AccessDenied"
    yield "an extended URL", http_get(good.presign(bucket, "a").replace("Expires=600", "Expires=900")), "SignatureDoesNotMatch"


@case("off loopback, unsigned and wrongly signed requests get 403, also for cached objects; TLS is required if set")
def _(context):
    cluster = idle_nodes(context, 3, Store(context.scratch), {"objects": {"replicas": 1}})
    outside = Outside(context.scratch, 3, OBJECTS_PORT)
    plain, keyless, secure = addresses = [f"{outside.net}.{11 + index}:{OBJECTS_PORT}" for index in range(3)]
    for node, address in zip(cluster.nodes, addresses, strict=True):
        node.change_config({"objects": {"bind": [f"{node.address}:{OBJECTS_PORT}", address]}})
    cluster.nodes[1].change_config({"objects": {"access_keys_file": ""}})
    tls = tls_config(context.scratch, [f"{outside.net}.13"])
    cluster.nodes[2].change_config(tls)
    inside = s3(cluster.start().nodes[0], keys=None)
    for bucket in (BACKED, create_local_bucket(cluster.nodes)):
        inside.put(bucket, "a", SMALL)
        expect_equal(inside.read(bucket, "a"), SMALL, "unsigned, on loopback")
        with inside_namespace(outside.name):
            for what, answer, code in refused_requests(f"http://{plain}", bucket):
                expect_equal((answer.status, error_code(answer)), (403, code), f"{bucket}: {what}")
            for keys in (None, NODE_KEYS):
                expect_equal(S3Client(f"http://{keyless}", keys).get(bucket, "a").status, 403, "a node without access keys")
            good = S3Client(f"http://{plain}", NODE_KEYS)
            expect_equal(good.read(bucket, "a"), SMALL, "signed")
            expect_equal(http_get(good.presign(bucket, "a")).body, SMALL, "presigned")
    with inside_namespace(outside.name):
        expect_equal(S3Client(f"https://{secure}", NODE_KEYS, tls["objects"]["tls_cert"]).read(BACKED, "a"), SMALL, "over TLS")
        try:
            status = S3Client(f"http://{secure}", NODE_KEYS).get(BACKED, "a").status
        except ConnectionError:
            status = None
        expect(status in (None, 400, 403), f"plain HTTP at the TLS listener: {status}")
