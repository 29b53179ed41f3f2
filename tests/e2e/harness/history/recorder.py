"""Sends S3 operations and records them in the checker's format.

An operation also has `how`, the kind of request, and `error` if it ended otherwise than the client intended."""

import array
import base64
import contextlib
import hashlib
import http.client
import itertools
import time

from ..clients.s3_client import error_code, path_of, texts
from ..origins.image import MIB
from ..runner.cases import expect, expect_equal
from .testbed import LOSE_RESPONSE

WORD_BYTES = 4
PART_BYTES = 5 * MIB
UNKNOWN_VERSION = -1
VERSION_HEADER = "x-amz-meta-version"


def delete_batch(client, bucket, keys):
    """DeleteObjects, which has to succeed."""
    body = ("<Delete>" + "".join(f"<Object><Key>{key}</Key></Object>" for key in keys) + "</Delete>").encode()
    checksum = base64.b64encode(hashlib.md5(body).digest()).decode()
    answer = client.must("POST", path_of(bucket), {"delete": ""}, {"Content-MD5": checksum}, body)
    expect_equal(texts(answer.body, "Error/Code"), [], "errors of DeleteObjects")


def _versions_in(body):
    """A body repeats its version in every word."""
    if body == body[:WORD_BYTES] * (len(body) // WORD_BYTES):
        body = body[:WORD_BYTES]
    return [UNKNOWN_VERSION] if len(body) % WORD_BYTES else sorted(set(array.array("I", body)))[:8]


class _HangUp(Exception):
    """Raised from a request's body, so that the client closes the connection."""


class Recorder:
    """Any number of threads may use it."""

    def __init__(self, testbed):
        self.history = []
        self._testbed, self._bucket, self._began = testbed, testbed.bucket, time.monotonic()
        self._versions, self._by_etag, self._sizes = itertools.count(1), {}, {}

    def now(self):
        return time.monotonic() - self._began

    @contextlib.contextmanager
    def _record(self, op, how, node, *keys, **fields):
        operation = {"op": op, "how": how, "node": node.name, "version": None, "ok": True, "begin": self.now(), **fields}
        try:
            yield self._testbed.client(node), operation
        except (OSError, http.client.HTTPException, AssertionError) as error:
            operation.update(ok=False, error=f"{error!r:.400}", is_cut=isinstance(error, http.client.IncompleteRead))
            if isinstance(error, ConnectionRefusedError):
                operation["refused"] = True
        operation["end"] = self.now()
        self.history.extend([{**operation, "key": key} for key in keys])

    def _new_version(self, size_min):
        """(version, content, headers). Sizes vary, but some versions share one, so that a size alone reveals no change."""
        version = next(self._versions)
        content = array.array("I", [version]).tobytes() * (size_min // WORD_BYTES + version % 5)
        self._by_etag[hashlib.md5(content).hexdigest()], self._sizes[version] = version, len(content)
        return version, content, {VERSION_HEADER: version}

    def put(self, node, key, size):
        version, content, headers = self._new_version(size)
        with self._record("put", "PUT", node, key, version=version) as (client, _):
            client.put(self._bucket, key, content, headers)

    def put_parts(self, node, key, size):
        version, content, _ = self._new_version(size)
        parts = [content[at:at + PART_BYTES] for at in range(0, len(content), PART_BYTES)]
        digests = b"".join(hashlib.md5(part).digest() for part in parts)
        self._by_etag[f"{hashlib.md5(digests).hexdigest()}-{len(parts)}"] = version
        with self._record("put", "multipart", node, key, version=version) as (client, _):
            client.put_parts(self._bucket, key, parts)

    def copy(self, node, key, size):
        """The source is a new object below sources/, so the version is unique."""
        version, content, headers = self._new_version(size)
        self._testbed.store.put(source := f"sources/{version}", content, headers)
        with self._record("put", "copy", node, key, version=version) as (client, _):
            answer = client.put(self._bucket, key, b"", {"x-amz-copy-source": path_of(self._bucket, source)})
            expect_equal(error_code(answer), None, "the error in CopyObject's response")

    def put_with_bad_condition(self, node, key, size):
        version, content, headers = self._new_version(size)
        with self._record("put", "bad If-Match", node, key, version=version) as (client, operation):
            answer = client.request("PUT", path_of(self._bucket, key), None, {**headers, "If-Match": f'"{0:032}"'}, content)
            # Some versions of MinIO ignore the condition if the key is absent.
            expect(answer.status in (200, 404, 412), f"{answer.status} {answer.body!r}")
            operation.update(ok=answer.status == 200, refused=answer.status != 200)

    def put_half(self, node, key, size):
        self._put_and_hang_up(node, key, size, is_complete=False)

    def put_without_waiting(self, node, key, size):
        self._put_and_hang_up(node, key, size, is_complete=True)

    def _put_and_hang_up(self, node, key, size, is_complete):
        version, content, headers = self._new_version(size)

        def body():
            yield content if is_complete else content[:size // 2]
            raise _HangUp

        how = "client left" if is_complete else "cut upload"
        with (self._record("put", how, node, key, version=version, ok=False, refused=not is_complete) as (client, _),
              contextlib.suppress(_HangUp)):
            client.put(self._bucket, key, body(), {**headers, "Content-Length": len(content)})

    def put_with_lost_response(self, node, key, size):
        version, content, headers = self._new_version(size)
        with self._record("put", "lost response", node, key, version=version) as (client, operation):
            answer = client.request("PUT", path_of(self._bucket, key), None, {**headers, LOSE_RESPONSE: 1}, content)
            operation["ok"] = answer.status == 200

    def delete(self, node, key):
        with self._record("delete", "DELETE", node, key) as (client, _):
            client.delete(self._bucket, key)

    def delete_batch(self, node, keys):
        with self._record("delete", "batch", node, *keys) as (client, _):
            delete_batch(client, self._bucket, keys)

    def list(self, node, prefix):
        with self._record("list", "listing", node, prefix, listed={}) as (client, operation):
            operation["listed"] = {key: self._by_etag.get(etag, UNKNOWN_VERSION)
                                   for key, etag in client.etags(self._bucket, prefix).items()}

    def get(self, node, key, method="GET", span=""):
        """`span` is a range of whole words, such as "0-7". `is_hit`: the bytes came without a GET at the store."""
        requests = self._testbed.relay.requests
        first = len(requests)
        with self._record("get", f"{method} {span}".strip(), node, key) as (client, operation):
            answer = client.request(method, path_of(self._bucket, key), None, {"Range": f"bytes={span}"} if span else None)
            if answer.status == 404:
                return
            expect(answer.status == (206 if span else 200), f"{answer.status} {answer.body[:300]!r}")
            parts = self._parts(answer)
            is_fetched = any(request.method == "GET" and request.target.endswith(key) for request in requests[first:])
            operation.update(version=parts[0], parts=parts, is_hit=method == "GET" and not is_fetched)

    def _parts(self, answer):
        """The versions of the ETag, the size, the metadata and the body. Multipart uploads have no metadata."""
        etag = answer.headers.get("etag", "").strip('"')
        version = self._by_etag.get(etag, UNKNOWN_VERSION)
        size = int(answer.headers.get("content-range", answer.headers["content-length"]).rpartition("/")[2])
        return [version, version if self._sizes.get(version) == size else UNKNOWN_VERSION,
                int(answer.headers.get(VERSION_HEADER, version if "-" in etag else UNKNOWN_VERSION)), *_versions_in(answer.body)]
