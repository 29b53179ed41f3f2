"""Streamed uploads to a backing store: every framing, and bodies that must never become objects."""

import base64
import hashlib
import os
import socket
import ssl
import zlib

from harness.clients.s3_client import error_code, path_of, texts
from harness.origins.image import MIB
from harness.runner import process
from harness.runner.cases import case, expect, expect_equal
from harness.servers.objects import BACKED, OBJECTS_PORT, Store, s3, start_nodes, tls_config, write_private

BODY = os.urandom(MIB + 5)
TWO_PARTS = BODY * 9


def put_with_trailer(client, key, body, checksummed, is_sized=True):
    """As boto3 sends it over https: aws-chunked inside chunked transfer."""
    checksum = base64.b64encode(zlib.crc32(checksummed).to_bytes(4, "big"))
    headers = {"Content-Encoding": "aws-chunked", "x-amz-content-sha256": "STREAMING-UNSIGNED-PAYLOAD-TRAILER",
               "x-amz-trailer": "x-amz-checksum-crc32", **({"x-amz-decoded-content-length": len(body)} if is_sized else {})}
    pieces = [b"%x\r\n" % len(body), body, b"\r\n0\r\nx-amz-checksum-crc32:" + checksum + b"\r\n\r\n"]
    return client.request("PUT", path_of(BACKED, key), None, headers, iter(pieces))


def open_uploads(store, key):
    return texts(store.direct.must("GET", path_of(store.bucket), {"uploads": "", "prefix": key}).body, "Upload/UploadId")


@case("bodies with a trailing checksum or without a length reach the store, and wrong or cut ones do not")
def streamed_uploads(context):
    store = Store(context.scratch)
    node = start_nodes(context, 1, store, tls=True).nodes[0]
    client = s3(node, tls=True)
    for key, body in (("small", BODY[:100]), ("large", BODY)):
        expect_equal(put_with_trailer(client, key, body, body).status, 200, f"a {key} body with a trailer")
        expect(client.read(BACKED, key) == store.direct.read(store.bucket, key) == body, f"the {key} object differs")
        expect_equal(put_with_trailer(client, "wrong", body, b"other").status, 400, f"a {key} body with a wrong trailer")
    client.put(BACKED, "piped", iter([TWO_PARTS]), {"x-amz-meta-a": "b"})
    piped = store.direct.get(store.bucket, "piped")
    expect_equal((piped.body == TWO_PARTS, piped.headers["x-amz-meta-a"], piped.headers["etag"][-3:]), (True, "b", '-2"'),
                 "a body without a length: intact, its metadata, the end of its ETag")
    other_md5 = {"Content-MD5": base64.b64encode(hashlib.md5(b"other").digest()).decode()}
    expect_equal(error_code(client.request("PUT", path_of(BACKED, "wrong"), None, other_md5, iter([TWO_PARTS]))), "BadDigest",
                 "a body without a length and with a wrong MD5")
    expect_equal(open_uploads(store, "wrong"), [], "multipart uploads left by it")
    for framing, body in ((b"Content-Length: %d\r\n\r\n" % (len(BODY) + 1), BODY),
                          (b"Transfer-Encoding: chunked\r\n\r\n%x\r\n" % len(TWO_PARTS), TWO_PARTS + b"\r\n")):
        with socket.create_connection((node.address, OBJECTS_PORT), 30) as connection:
            connection.sendall(f"PUT /{BACKED}/cut HTTP/1.1\r\nHost: x\r\n".encode() + framing + body)
            connection.shutdown(socket.SHUT_WR)
            while connection.recv(4096):
                pass
    expect_equal((list(store.direct.etags(store.bucket)), open_uploads(store, "cut")), (["large", "piped", "small"], []),
                 "the store's objects, and uploads left by cut bodies")

    write_private(store.credentials_file, "revoked:revoked-secret")
    process.wait_for(lambda: client.request("GET", path_of(BACKED)).status == 403, 20, "the node uses the revoked key")
    with socket.create_connection((node.address, OBJECTS_PORT), 30) as connection:
        connection.sendall(f"PUT /{BACKED}/k HTTP/1.1\r\nHost: x\r\nContent-Length: {len(TWO_PARTS)}\r\n\r\n".encode())
        connection.sendall(TWO_PARTS)
        expect_equal(connection.recv(12), b"HTTP/1.1 403", "the store's early refusal, for a client that sends before it reads")

    with open(tls_config(context.scratch, [node.address])["objects"]["tls_cert"]) as file:
        renewed = file.read()
    process.wait_for(lambda: ssl.get_server_certificate((node.address, OBJECTS_PORT)) == renewed, 20,
                     "the node serves the renewed certificate", every=0.1)
