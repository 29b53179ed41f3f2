"""An S3 store that computes each object from its key, so that millions of objects cost no disk and little CPU time.

    dataset = Dataset(count=1000, size=16384)
    store = SyntheticStore(scratch, dataset, latency=0.02)   # a process of its own
    cluster = start_nodes(context, 2, config=store.config(revalidate="5m"))

It serves GET and HEAD with Range, If-Match and If-None-Match, and ListObjectsV2 for the prefix of a dataset. It checks no
signature."""

import asyncio
import collections
import contextlib
import dataclasses
import functools
import json
import os
import random
import re
import sys
import urllib.parse

from ..clients.basic import http_get
from ..nodes.cluster import ROOT
from ..runner import process
from ..servers.objects import BACKED
from .meter import credentials_file

OFFSETS = 1 << 20
PAGE_KEYS_MAX = 1000
COUNTS_PATH = "/-/counts"


@functools.cache
def _noise(size):
    return memoryview(random.Random(size).randbytes(size + OFFSETS))


@dataclasses.dataclass(frozen=True)
class Dataset:
    """`count` objects of `size` bytes, at least 8. The size is the prefix of their keys."""

    count: int
    size: int

    @property
    def numbers(self):
        return range(self.count)

    @property
    def prefix(self):
        return f"{self.size}/"

    def key(self, number):
        return f"{self.size}/{number:09}"

    def etag(self, number):
        return f'"{self.size:016x}{number:016x}"'

    def content(self, number):
        """No two objects or segments are equal, so a cache that stores by digest cannot save space."""
        offset = number * 4099 % OFFSETS
        return number.to_bytes(8, "big") + _noise(self.size)[offset:offset + self.size - 8]


class _Connection(asyncio.Protocol):
    _FIELD = re.compile(r"\r\n(range|if-match|if-none-match): *([^\r]*)", re.IGNORECASE)
    _RANGE = re.compile(r"bytes=(\d*)-(\d*)")
    _OBJECT = re.compile(rf"/{BACKED}/(\d+/)(\d+)")

    def __init__(self, datasets, latency, counts):
        self._datasets, self._latency, self._counts, self._pending = datasets, latency, counts, b""

    def connection_made(self, transport):
        self._transport, self._loop = transport, asyncio.get_running_loop()

    def data_received(self, data):
        *heads, self._pending = (self._pending + data).split(b"\r\n\r\n")
        for head in map(bytes.decode, heads):
            method, target, _ = head.split(" ", 2)
            if target == COUNTS_PATH:
                self._send(method, 200, "", json.dumps(self._counts).encode())
            else:
                self._counts["requests"] += 1
                self._loop.call_later(self._latency, self._send, method, *self._answer(method, target, head))

    def _send(self, method, status, fields, body):
        head = f"HTTP/1.1 {status} -\r\n{fields}Content-Length: {len(body)}\r\n\r\n".encode()
        if not self._transport.is_closing():
            self._transport.write(head if method == "HEAD" else head + body)

    def _answer(self, method, target, head):
        """(status, header lines, body)"""
        path, _, query = target.partition("?")
        if path.rstrip("/") == f"/{BACKED}":
            self._counts["listings"] += 1
            return self._list(dict(urllib.parse.parse_qsl(query)))
        self._counts["heads" if method == "HEAD" else "gets"] += 1
        named = self._OBJECT.fullmatch(path)
        dataset = named and self._datasets.get(named[1])
        if not dataset or int(named[2]) >= dataset.count:
            return _error(404, "NoSuchKey")
        answer = self._read(dataset, int(named[2]), {name.lower(): value for name, value in self._FIELD.findall(head)})
        if method == "GET" and answer[0] in (200, 206):
            self._counts["object_bytes"] += len(answer[2])
        return answer

    def _read(self, dataset, number, asked):
        etag, size = dataset.etag(number), dataset.size
        fields = f"ETag: {etag}\r\nLast-Modified: Mon, 01 Jan 2024 00:00:00 GMT\r\nContent-Type: binary/octet-stream\r\n"
        if asked.get("if-match", etag) != etag:
            return _error(412, "PreconditionFailed")
        if asked.get("if-none-match") == etag:
            return 304, fields, b""
        if not (wanted := self._RANGE.fullmatch(asked.get("range", ""))):
            return 200, fields, dataset.content(number)
        first = int(wanted[1]) if wanted[1] else max(size - int(wanted[2]), 0)
        last = min(int(wanted[2]), size - 1) if wanted[1] and wanted[2] else size - 1
        if first > last:
            return _error(416, "InvalidRange")
        return 206, f"{fields}Content-Range: bytes {first}-{last}/{size}\r\n", dataset.content(number)[first:last + 1]

    def _list(self, query):
        if query.get("list-type") != "2" or query.get("prefix") not in self._datasets:
            return _error(501, "NotImplemented")
        dataset, first = self._datasets[query["prefix"]], int(query.get("continuation-token", 0))
        page = dataset.numbers[first:first + min(int(query.get("max-keys", PAGE_KEYS_MAX)), PAGE_KEYS_MAX)]
        is_truncated = page.stop < dataset.count
        return 200, "Content-Type: application/xml\r\n", "".join([
            '<?xml version="1.0" encoding="UTF-8"?>\n<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">',
            f"<Name>{BACKED}</Name><Prefix>{dataset.prefix}</Prefix><KeyCount>{len(page)}</KeyCount>",
            f"<IsTruncated>{str(is_truncated).lower()}</IsTruncated>",
            f"<NextContinuationToken>{page.stop}</NextContinuationToken>" if is_truncated else "",
            *(f"<Contents><Key>{dataset.key(number)}</Key><LastModified>2024-01-01T00:00:00.000Z</LastModified>"
              f"<ETag>&quot;{dataset.etag(number)[1:-1]}&quot;</ETag><Size>{dataset.size}</Size>"
              "<StorageClass>STANDARD</StorageClass></Contents>" for number in page),
            "</ListBucketResult>"]).encode()


def _error(status, code):
    return status, "Content-Type: application/xml\r\n", f"<Error><Code>{code}</Code></Error>".encode()


class SyntheticStore:
    """Its only bucket is BACKED. Each response is sent `latency` seconds after its request."""

    def __init__(self, scratch, *datasets, latency=0.0):
        host = f"{process.private_net()}.251"
        self.address = host, process.free_port(host)
        self.endpoint = "http://{}:{}".format(*self.address)
        self._credentials_file = credentials_file(scratch)
        arguments = json.dumps([*self.address, latency, [dataclasses.astuple(dataset) for dataset in datasets]])
        self.process = scratch.start("store", [sys.executable, "-m", __name__, arguments], cwd=os.path.join(ROOT, "tests", "e2e"))
        process.wait_for(self._is_ready, 30, "the synthetic store listens")

    def _is_ready(self):
        with contextlib.suppress(OSError):
            return self.counts() is not None

    def counts(self):
        """A Counter of requests, gets, heads, listings and object_bytes. A request is counted before it is answered."""
        return collections.Counter(json.loads(http_get(self.endpoint + COUNTS_PATH).body))

    def config(self, **settings):
        """The configuration of a node. `settings` are those of the bucket."""
        return {"objects": {"buckets": {BACKED: {"endpoint": self.endpoint, "credentials_file": self._credentials_file,
                                                 **settings}}}}


async def _serve(host, port, latency, shapes):
    datasets = {dataset.prefix: dataset for dataset in (Dataset(*shape) for shape in shapes)}
    connection = functools.partial(_Connection, datasets, latency, collections.Counter())
    server = await asyncio.get_running_loop().create_server(connection, host, port, backlog=1024)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(_serve(*json.loads(sys.argv[1])))
