"""A cluster whose last node has a SickDisk, and content for each of its ports."""

import itertools
import os

from ..clients.basic import http_get
from ..mocks.mock_hub import MockHub
from ..mocks.mock_registry import MockRegistry
from ..mocks.store import blobs_url
from ..origins.content import HubFile, Layer
from ..origins.image import MIB
from ..runner.cases import expect, expect_equal
from ..runner.process import wait_for
from ..servers.objects import BACKED, LOCAL, Store, create_local_bucket, idle_nodes, s3, wait_same_index
from .cluster import merged
from .sick_disk import SickDisk

SMALL_BYTES = 20_000


class S3Object:
    """Read like a Layer. With `url`, it is that URL on /blobs."""

    def __init__(self, bucket, key, body, url=None):
        self.bucket, self.key, self.body, self.size, self._url = bucket, key, body, len(body), url

    def expect_read(self, node, span=None):
        headers = {"Range": f"bytes={span[0]}-{span[-1]}"} if span else {}
        answer = http_get(blobs_url(node, self._url), headers) if self._url else s3(node).get(self.bucket, self.key, headers)
        what = f"{self.bucket}/{self.key} {span or ''} from {node.name}"
        expect_equal(answer.status, 206 if span else 200, f"{what}: status of {answer.body[:200]!r}")
        expect(answer.body == (self.body[span.start:span.stop] if span else self.body), f"{what}: wrong bytes")


class AllPorts:
    """`sick` is the last of `nodes`, and `peer` the first."""

    def __init__(self, context, count=2):
        scratch = context.scratch
        self.registry, self.hub, self.store = MockRegistry(scratch), MockHub(scratch), Store(scratch)
        config = merged(self.hub.config(), {
            "upstream": {"registries": {"registry.test": {"endpoint": self.registry.endpoint}},
                         "allow_local": [self.hub.cdn.removeprefix("http://"), self.store.relay.address]},
            "objects": {"replicas": min(count, 2), "buckets": {BACKED: {"revalidate": "5m"}}}})
        self.cluster = idle_nodes(context, count, self.store, config)
        self.nodes = self.cluster.nodes
        self.peer, self.sick = self.nodes[0], self.nodes[-1]
        self.disk = SickDisk(scratch, self.sick)
        self._numbers = itertools.count()

    def start(self):
        self.cluster.start()
        create_local_bucket(self.nodes)
        return self

    def new_at_origin(self, kind, size):
        """`kind` is one of "layer", "model", "object" and "url"."""
        name = f"{kind}-{next(self._numbers)}"
        if kind == "layer":
            return Layer(self.registry, size)
        if kind == "model":
            return HubFile(self.hub, size, "org/" + name)
        body = self.store.put(name, os.urandom(size))
        return S3Object(BACKED, name, body, self.store.presign(name) if kind == "url" else None)

    def new_local_object(self, node, size):
        content = S3Object(LOCAL, f"local-{next(self._numbers)}", os.urandom(size))
        s3(node).put(LOCAL, content.key, content.body)
        return content

    def held_by(self, node, size=20 * MIB):
        """Large and small content of every port, which the node has cached and announced."""
        contents = [self.new_at_origin(kind, size) for kind in ("layer", "model", "object", "url")]
        contents += [self.new_at_origin(kind, SMALL_BYTES) for kind in ("layer", "model", "object")]
        before = complete_bytes(node)
        for content in contents:
            content.expect_read(node)
        wait_for(lambda: complete_bytes(node) >= before + 4 * size + 2 * SMALL_BYTES, 40, f"{node.name} has cached all")
        wait_same_index(self.nodes)
        return contents

    def origin_bytes(self):
        """Of content. A response of the store counts from the size of a small object on."""
        return (self.registry.blob_bytes() + self.hub.file_bytes() +
                sum(request.sent_bytes for request in self.store.relay.requests if request.sent_bytes >= 4096))


def complete_bytes(node):
    return sum(blob["size"] for blob in node.api("blobs")["blobs"] if blob["complete"])
