"""Nodes in front of a Store, and what reaches that store from a given moment."""

import os
import pathlib

from ..clients.s3_client import path_of
from ..origins.image import MIB
from ..runner.cases import expect, expect_equal
from ..servers.objects import BACKED, STORE_KEYS, start_nodes, write_private

KIB = 1024
SMALL_BYTES = 16 * KIB
LARGE_BYTES = 9 * MIB  # two segments
HEADER_BYTES_MAX = 3 * KIB


def credentials_file(scratch):
    return write_private(os.path.join(scratch.dir("keys"), "mock.credentials"),
                         f"[default]\naws_access_key_id = {STORE_KEYS.access}\naws_secret_access_key = {STORE_KEYS.secret}\n")


def backed_nodes(context, count, store, revalidate="5m", **settings):
    """Started and joined. `settings` are those of the bucket BACKED."""
    return start_nodes(context, count, store, {"objects": {"buckets": {BACKED: {"revalidate": revalidate, **settings}}}}).nodes


def data_files(node):
    return [path for path in pathlib.Path(node.config["node"]["data_dir"]).rglob("*") if path.is_file()]


def enable_versioning(store):
    store.direct.must("PUT", path_of(store.bucket), {"versioning": ""}, None,
                      b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")


def restart_in_order(cluster, *nodes):
    """With SIGTERM."""
    for node in nodes:
        expect_equal(node.terminate(60), 0, f"{node.name}: exit code")
    for node in nodes:
        node.start()
    cluster.wait_joined(60)


class Meter:
    """Counts at the store's relay, from its construction on."""

    def __init__(self, store):
        self._store, self._first = store, len(store.relay.requests)

    def requests(self):
        return self._store.relay.requests[self._first:]

    def object_requests(self):
        return [request for request in self.requests() if request.target.partition("?")[0].strip("/") != self._store.bucket]

    def object_bytes(self):
        """The relay counts headers too, so this is too low by up to HEADER_BYTES_MAX for each response."""
        return sum(max(request.sent_bytes - HEADER_BYTES_MAX, 0) for request in self.object_requests())

    def expect_bytes_once(self, size, what):
        """A reader whose holder is late takes a few pieces of 16 KiB from the store, which large objects allow for."""
        allowed = size + (MIB // 2 if size > MIB else 0)
        expect(0 < self.object_bytes() <= allowed, f"{what}: the store sent {self.object_bytes() / size:.2f} times the bytes")
