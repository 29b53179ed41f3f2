"""An image whose registry redirects its layer to signed URLs at a storage server, and containers that stream it."""

import itertools
import pathlib
import time

from ..clients import overlaybd
from ..clients.basic import HOST, http_get
from ..mocks.mock_pulls import mock_with_image
from ..mocks.mock_registry import MockRegistry, Response, ranged, redirect
from ..mocks.store import allow, blobs_url
from ..nodes.cluster import merged
from ..runner.cases import expect, expect_equal
from ..runner.process import wait_for

BLOCK = 256 * 1024
STYLES = {"a digest URL": {"has_digest": True}, "an ECR-style URL": {}}


def outlast_url_check():
    """After this, a node has to check a URL without a digest at its server again."""
    time.sleep(1.2)


def block_bytes(reads):
    """The size of the aligned blocks that the reads touch, which is what overlaybd fetches without waggle."""
    return BLOCK * len({block for offset, length in reads
                        for block in range(offset // BLOCK, (offset + length - 1) // BLOCK + 1)})


class StreamedImage:
    """By default the URLs are like Amazon ECR's: no digest, an S3 signature, and a strong ETag."""

    def __init__(self, context, size, has_digest=False, etag='"1"', parameter="X-Amz-Signature"):
        self.registry, self.image = mock_with_image(context, size)
        self.storage = MockRegistry(context.scratch)
        self.body, self.etag = pathlib.Path(self.image.biggest.path).read_bytes(), etag
        self.digest = self.image.biggest.digest
        self.path = f"/v2/{self.image.repo}/blobs/{self.digest}"
        self.refusals = {}  # URL: status
        self._context, self._signatures = context, itertools.count()
        self._unsigned = f"{self.storage.endpoint}/layers/{self.digest if has_digest else '0f1e2d3c'}?{parameter}="
        self.registry.filters.append(self._serve_registry)
        self.storage.serve = self._serve_storage

    def _serve_registry(self, request, proceed):
        return redirect(self.signed_url()) if (request.method, request.path) == ("GET", self.path) else proceed(request)

    def _serve_storage(self, request):
        if status := self.refusals.get(self.storage.endpoint + request.target):
            return Response(status)
        if request.headers.get("if-match", self.etag) != self.etag:
            return Response(412)
        return ranged(request, self.body, {"ETag": self.etag} if self.etag else {})

    def signed_url(self):
        return f"{self._unsigned}{next(self._signatures)}"

    def cluster(self, count, config=None):
        return self._context.cluster(self.registry, count, merged(allow(self.storage), config or {}))

    def fetched_bytes(self):
        """What the storage has sent, apart from one-byte checks."""
        return sum(request.sent for request in list(self.storage.requests) if request.sent > 1)

    def pin(self, node):
        done = node.waggle("warm", "--pin", f"{HOST}/{self.image.repo}:v1")
        expect_equal(done.returncode, 0, f"waggle warm: {done.stdout}{done.stderr}")

    def wait_complete(self, node):
        wait_for(lambda: (node.api(f"blobs/{self.digest}") or {}).get("complete"), 60, f"{node.name} has the layer")

    def scattered_reads(self, count=6):
        """(offset, length) from the layer's end to its start, so that no read continues another."""
        step = len(self.body) // count // BLOCK * BLOCK
        return [(index * step + overlaybd.TAR_HEADER, 40_000) for index in reversed(range(count))]

    def start(self, node, reads):
        """Starts a container with p2pConfig and a new signature."""
        self.expect_reads(overlaybd.Layer(self.registry.endpoint + self.path, node.mirror + "/blobs", patience=20), reads)

    def expect_reads(self, reader, reads):
        for offset, length in reads:
            expect(reader.read(length, offset) == self.body[offset:offset + length], f"wrong bytes at {offset}")

    def ask(self, node, url, **headers):
        return http_get(blobs_url(node, url), {"Range": "bytes=1000-1999", **headers}, 60)

    def expect_served(self, node, url, when, **headers):
        answer = self.ask(node, url, **headers)
        expect_equal(answer.status, 206, f"{node.name}, {when}")
        expect(answer.body == self.body[1000:2000], f"{node.name}, {when}: wrong bytes")
