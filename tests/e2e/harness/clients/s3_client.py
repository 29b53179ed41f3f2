"""A small S3 client with Signature Version 4, path style. It uses only the standard library."""

import contextlib
import dataclasses
import datetime
import hashlib
import hmac
import http.client
import ssl
import urllib.parse
from xml.etree import ElementTree

from ..runner.cases import expect, expect_equal
from .basic import Answer

REGION = "us-east-1"
UNSIGNED_PAYLOAD = "UNSIGNED-PAYLOAD"


@dataclasses.dataclass(frozen=True)
class Keys:
    access: str
    secret: str


def quote(text, safe=""):
    return urllib.parse.quote(text, safe=safe)


def path_of(bucket, key=None):
    return f"/{bucket}" + ("" if key is None else "/" + quote(key, "/"))


def canonical_query(query):
    return "&".join(f"{name}={value}" for name, value in sorted((quote(k), quote(str(v))) for k, v in query.items()))


def texts(body, path):
    """The texts of the XML elements at `path`, such as "Contents/Key", in any namespace."""
    steps = "/".join("{*}" + step for step in path.split("/"))
    return [element.text or "" for element in ElementTree.fromstring(body).iterfind(steps)]


def error_code(answer):
    """The Code of an S3 error response, or None."""
    return texts(answer.body, "Code")[0] if b"<Code>" in answer.body[:1000] else None


def byte_range(first, size):
    return {"Range": f"bytes={first}-{first + size - 1}"}


class S3Client:
    """Each request has its own connection. Without `keys`, requests are not signed."""

    def __init__(self, endpoint, keys=None, certificate=None, timeout=60):
        self.endpoint, self.keys, self.certificate, self._timeout = endpoint, keys, certificate, timeout
        self._host = urllib.parse.urlsplit(endpoint).netloc

    def _credential(self, stamp):
        return f"{self.keys.access}/{stamp[:8]}/{REGION}/s3/aws4_request"

    def _signature(self, stamp, method, path, query, headers, payload_hash):
        names = sorted(headers)
        request = "\n".join([method, path, canonical_query(query), *(f"{name}:{headers[name]}" for name in names), "",
                             ";".join(names), payload_hash])
        scope = self._credential(stamp).partition("/")[2]
        key = ("AWS4" + self.keys.secret).encode()
        for part in scope.split("/"):
            key = hmac.digest(key, part.encode(), "sha256")
        text = "\n".join(["AWS4-HMAC-SHA256", stamp, scope, hashlib.sha256(request.encode()).hexdigest()])
        return hmac.digest(key, text.encode(), "sha256").hex()

    @staticmethod
    def _stamp(age):
        return (datetime.datetime.now(datetime.UTC) - datetime.timedelta(seconds=age)).strftime("%Y%m%dT%H%M%SZ")

    def presign(self, bucket, key, method="GET", expires=600, age=0):
        """A URL that was signed `age` seconds ago."""
        stamp, path = self._stamp(age), path_of(bucket, key)
        query = {"X-Amz-Algorithm": "AWS4-HMAC-SHA256", "X-Amz-Credential": self._credential(stamp), "X-Amz-Date": stamp,
                 "X-Amz-Expires": expires, "X-Amz-SignedHeaders": "host"}
        signature = self._signature(stamp, method, path, query, {"host": self._host}, UNSIGNED_PAYLOAD)
        return f"{self.endpoint}{path}?{canonical_query(query)}&X-Amz-Signature={signature}"

    def signed_headers(self, method, path, query=None, headers=None, age=0):
        """`headers` with a signature. The payload is unsigned unless they contain x-amz-content-sha256."""
        stamp = self._stamp(age)
        signed = {"host": self._host, "x-amz-date": stamp, "x-amz-content-sha256": UNSIGNED_PAYLOAD,
                  **{name.lower(): str(value) for name, value in (headers or {}).items()}}
        signature = self._signature(stamp, method, path, query or {}, signed, signed["x-amz-content-sha256"])
        return {**signed, "authorization": f"AWS4-HMAC-SHA256 Credential={self._credential(stamp)}, "
                                           f"SignedHeaders={';'.join(sorted(signed))}, Signature={signature}"}

    @contextlib.contextmanager
    def open(self, method, path, query=None, headers=None, body=None):
        """Yields the response before its body is read. `body` is bytes, or an iterable with a Content-Length header."""
        if self.endpoint.startswith("https:"):
            connection = http.client.HTTPSConnection(self._host, timeout=self._timeout,
                                                     context=ssl.create_default_context(cafile=self.certificate))
        else:
            connection = http.client.HTTPConnection(self._host, timeout=self._timeout)
        with contextlib.closing(connection):
            sent = self.signed_headers(method, path, query, headers) if self.keys else headers or {}
            connection.connect()  # not in the block below: after a reset here there is no socket to read from
            # A server may refuse a request and close the connection before it has read the body.
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                connection.request(method, path + ("?" + canonical_query(query) if query else ""), body, sent)
            with connection.getresponse() as response:
                yield response

    def request(self, method, path, query=None, headers=None, body=None):
        with self.open(method, path, query, headers, body) as response:
            try:
                content = response.read()
            except ConnectionResetError as reset:  # how waggled cuts a body
                raise http.client.IncompleteRead(b"") from reset
            return Answer(response.status, {name.lower(): value for name, value in response.getheaders()}, content)

    def must(self, method, path, query=None, headers=None, body=None):
        """A request that has to succeed."""
        answer = self.request(method, path, query, headers, body)
        expect(answer.status in (200, 204, 206),
               f"{method} {self.endpoint}{path} {query or ''}: {answer.status} {answer.body[:400]!r}")
        return answer

    def create_bucket(self, bucket):
        self.must("PUT", path_of(bucket))
        return bucket

    def put(self, bucket, key, body, headers=None):
        """Has to succeed."""
        return self.must("PUT", path_of(bucket, key), None, headers, body)

    def delete(self, bucket, key):
        """Has to succeed."""
        return self.must("DELETE", path_of(bucket, key))

    def get(self, bucket, key, headers=None):
        return self.request("GET", path_of(bucket, key), None, headers)

    def head(self, bucket, key, headers=None):
        return self.request("HEAD", path_of(bucket, key), None, headers)

    def read(self, bucket, key, headers=None):
        """The content, which has to exist."""
        return self.must("GET", path_of(bucket, key), None, headers).body

    def etags(self, bucket, prefix=""):
        """{key: ETag without quotes} from all pages of ListObjectsV2, in the order of the listing."""
        found, query = {}, {"list-type": 2, "prefix": prefix}
        while True:
            page = self.must("GET", path_of(bucket), query).body
            found.update(zip(texts(page, "Contents/Key"), (tag.strip('"') for tag in texts(page, "Contents/ETag")), strict=True))
            if texts(page, "IsTruncated") != ["true"]:
                return found
            query["continuation-token"] = texts(page, "NextContinuationToken")[0]

    def put_parts(self, bucket, key, parts):
        """A multipart upload that has to succeed; returns the object's ETag."""
        path = path_of(bucket, key)
        upload = {"uploadId": texts(self.must("POST", path, {"uploads": ""}).body, "UploadId")[0]}
        listed = "".join(
            f"<Part><PartNumber>{number}</PartNumber>"
            f"<ETag>{self.must('PUT', path, {**upload, 'partNumber': number}, None, part).headers['etag']}</ETag></Part>"
            for number, part in enumerate(parts, 1))
        done = self.must("POST", path, upload, None, f"<CompleteMultipartUpload>{listed}</CompleteMultipartUpload>".encode())
        expect_equal(error_code(done), None, "the error in CompleteMultipartUpload's response")
        return texts(done.body, "ETag")[0]
