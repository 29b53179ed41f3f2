"""Seeded sequences of S3 calls, and what of their answers two servers must agree on.

A call names versions, uploads and its bucket by aliases, which each Side fills in with its own.
"""

import base64
import dataclasses
import hashlib
import random
import re
import zlib
from xml.etree import ElementTree

from ..clients.s3_client import quote, texts

KEYS = ("a", "dir/b", "dir/c d+ü", "e")
PART_BYTES = 5 * 1024 * 1024
PAST, FUTURE = "Sat, 01 Jan 2000 00:00:00 GMT", "Fri, 01 Jan 2100 00:00:00 GMT"
# Each side has its own times and ids. The guide lists Location as a difference; Resource is the request's path.
UNCOMPARED_ELEMENTS = {"LastModified", "Initiated", "Location", "NextContinuationToken", "NextUploadIdMarker", "NextMarker"}
UNCOMPARED_HEADERS = {"x-amz-request-id", "x-amz-id-2", "x-amz-bucket-region", "content-security-policy"}


@dataclasses.dataclass
class Call:
    method: str
    key: str = ""
    query: dict = dataclasses.field(default_factory=dict)
    headers: dict = dataclasses.field(default_factory=dict)
    body: bytes = dataclasses.field(default=b"", repr=False)

    def is_cached_read(self):
        return self.method in ("GET", "HEAD") and self.key and all(
            name in ("versionId", "partNumber") or name.startswith("response-") for name in self.query)


def encoded(digest):
    return base64.b64encode(digest).decode()


def document(method, key, query, text):
    body = text.encode()
    return Call(method, key, query, {"Content-MD5": encoded(hashlib.md5(body).digest())}, body)


class Side:
    """One bucket. `send(method, key, query, headers, body)` returns an Answer."""

    def __init__(self, bucket, send):
        self.bucket, self._send = bucket, send
        self.ids = {}  # {version or upload id: its alias}

    def run(self, call):
        """{aspect: value} of the answer."""
        def filled(values):
            return {name: self._fill(str(value)) for name, value in values.items()}

        answer = self._send(call.method, call.key, filled(call.query), filled(call.headers), call.body)
        seen = {"status": answer.status}
        if answer.status >= 400:
            seen["code"] = texts(answer.body, "Code") if answer.body else None
            names = ["x-amz-delete-marker"]
        else:
            is_xml = answer.body and not call.is_cached_read()
            seen["body"] = self._flat(ElementTree.fromstring(answer.body)) if is_xml else hashlib.md5(answer.body).hexdigest()
            names = [name for name in answer.headers if name not in UNCOMPARED_HEADERS and (
                name.startswith(("x-amz-", "content-")) or name in ("etag", "cache-control", "expires"))]
            if not call.is_cached_read() or answer.status == 304:
                names = [name for name in names if name != "content-length"]
        for name in sorted(names):
            if name in answer.headers:
                seen[name] = self._alias(answer.headers[name]) if name.endswith("version-id") else answer.headers[name]
        return seen

    def _fill(self, text):
        known = {alias: own for own, alias in self.ids.items()}
        return re.sub(r"<id \d+>", lambda match: known[match[0]], text.replace("<bucket>", self.bucket))

    def _alias(self, own):
        return own if own in ("", "null") else self.ids.setdefault(own, f"<id {len(self.ids)}>")

    def _flat(self, element):
        name, text = element.tag.rpartition("}")[2], element.text or ""
        if name.endswith(("VersionId", "UploadId", "VersionIdMarker")):
            text = self._alias(text)
        elif name in UNCOMPARED_ELEMENTS or text == self.bucket:
            text = "..."
        return [(name, text.strip()), *(pair for child in element for pair in self._flat(child))]


class Script:
    """Yields calls, and is sent the reference's answer to each."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.versions, self.etags = {key: [] for key in KEYS}, {key: ['"0"'] for key in KEYS}

    def calls(self, steps):
        versioning_at = self.random.choice((0, steps // 3, steps))
        actions = [self.put] * 4 + [self.read] * 8 + [self.copy, self.copy, self.delete, self.delete_many, self.tags, self.tags,
                                                      self.describe, self.listing, self.listing, self.multipart]
        for step in range(steps):
            if step == versioning_at:
                yield document("PUT", "", {"versioning": ""},
                               "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
            yield from self.random.choice(actions)(self.random.choice(KEYS))

    def some(self, chance, *choices):
        return dict(self.random.choice(choices)) if self.random.random() < chance else {}

    def version(self, key):
        return self.some(0.3, *({"versionId": version} for version in self.versions[key] or ["null"]))

    def condition(self, key, chance, prefix=""):
        etag = self.random.choice(self.etags[key][-2:])
        return self.some(chance, *({prefix + name: value} for name, value in (
            ("if-match", etag), ("if-none-match", etag), ("if-none-match", "*"), ("if-modified-since", PAST),
            ("if-modified-since", FUTURE), ("if-unmodified-since", PAST), ("if-unmodified-since", FUTURE))))

    def metadata(self):
        return {**self.some(0.5, {"content-type": "text/plain"}, {"cache-control": "max-age=60", "content-language": "de"}),
                **self.some(0.4, {"x-amz-meta-color": "dark red"}, {"x-amz-meta-long": "x" * 300}),
                **self.some(0.3, {"x-amz-tagging": "a=1&b=2"}), **self.some(0.1, {"x-amz-storage-class": "REDUCED_REDUNDANCY"})}

    def checksum(self, body):
        body += b"wrong" if self.random.random() < 0.1 else b""
        return self.some(0.6, {"content-md5": encoded(hashlib.md5(body).digest())},
                         {"x-amz-checksum-crc32": encoded(zlib.crc32(body).to_bytes(4, "big"))},
                         {"x-amz-checksum-sha256": encoded(hashlib.sha256(body).digest())},
                         {"x-amz-content-sha256": hashlib.sha256(body).hexdigest()})

    def source(self):
        key = self.random.choice(KEYS)
        version = "".join(f"?versionId={value}" for value in self.version(key).values())
        return {"x-amz-copy-source": f"/<bucket>/{quote(key, '/')}{version}", **self.condition(key, 0.2, "x-amz-copy-source-")}

    def write(self, call):
        seen = yield call
        if "x-amz-version-id" in seen:
            self.versions[call.key].append(seen["x-amz-version-id"])
        if "etag" in seen:
            self.etags[call.key].append(seen["etag"])

    def put(self, key):
        body = self.random.randbytes(self.random.choice((0, 1, 100, 5000, 70_000, 300_000)))
        condition = self.some(0.2, {"if-none-match": "*"}, {"if-match": self.random.choice(self.etags[key][-2:])})
        yield from self.write(Call("PUT", key, {}, {**self.metadata(), **self.checksum(body), **condition}, body))

    def read(self, key):
        first = self.random.choice((0, 1, 99, 4999, 65_536, 400_000))
        span = self.some(0.5, *({"range": f"bytes={text}"} for text in (f"{first}-", f"{first}-{first + 999}", f"-{first + 1}")))
        query = {**self.version(key), **self.some(0.1, {"response-content-type": "a/b"}),
                 **({} if span else self.some(0.15, {"partNumber": 1}, {"partNumber": 2}))}
        yield Call(self.random.choice(("GET", "GET", "HEAD")), key, query,
                   {**span, **self.condition(key, 0.35), **self.some(0.4, {"x-amz-checksum-mode": "ENABLED"})})

    def copy(self, key):
        replaced = self.some(0.4, {"x-amz-metadata-directive": "REPLACE", **self.metadata()})
        yield from self.write(Call("PUT", key, {}, {**self.source(), **replaced}))

    def delete(self, key):
        yield from self.write(Call("DELETE", key, self.version(key)))

    def delete_many(self, key):
        yield document("POST", "", {"delete": ""},
                       f"<Delete><Object><Key>{key}</Key></Object><Object><Key>missing</Key></Object></Delete>")

    def tags(self, key):
        query = {"tagging": "", **self.version(key)}
        tags = f"<Tagging><TagSet><Tag><Key>n</Key><Value>{self.random.randrange(9)}</Value></Tag></TagSet></Tagging>"
        yield self.random.choice((document("PUT", key, query, tags), Call("DELETE", key, query), Call("GET", key, query)))

    def describe(self, key):
        name = self.random.choice(("attributes", "attributes", "acl", "retention"))
        wanted = {"x-amz-object-attributes": "ETag,Checksum,ObjectParts,ObjectSize"}
        yield Call("GET", key, {name: "", **self.version(key)}, wanted)

    def listing(self, _key):
        yield Call("GET", "", {**self.some(0.8, {"list-type": 2}, {"list-type": 2, "start-after": "dir/b"}, {"versions": ""}),
                               **self.some(0.4, {"prefix": "dir/"}, {"delimiter": "/"}), **self.some(0.3, {"max-keys": 2}),
                               **self.some(0.5, {"encoding-type": "url"})})

    def multipart(self, key):
        begun = yield Call("POST", key, {"uploads": ""}, self.metadata())
        upload, parts = {"uploadId": dict(begun["body"])["UploadId"]}, ""
        for number, size in enumerate(self.random.choice(((1000,), (1000,), (1000, 1000), (PART_BYTES, 1000))), 1):
            query, body = {**upload, "partNumber": number}, self.random.randbytes(size)
            is_copy = size < PART_BYTES and self.random.random() < 0.3
            seen = yield Call("PUT", key, query, self.source()) if is_copy else Call("PUT", key, query, {}, body)
            etag = dict(seen["body"])["ETag"] if is_copy and seen["status"] == 200 else seen.get("etag", "0")
            parts += f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>"
        yield Call("GET", key, upload)
        if self.random.random() < 0.8:
            yield from self.write(document("POST", key, upload, f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>"))
        yield Call("DELETE", key, upload)
