"""Other programs truncate, replace and delete the cache's files while waggled runs."""

import contextlib
import glob
import http.client
import os
import shutil
import threading

from harness.clients.basic import HOST, http_get
from harness.mocks.mock_registry import MockRegistry
from harness.origins.image import MANIFEST_TYPE, MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

REPO = "team/app"


def resize(size_of):
    def damage(path):
        os.chmod(path, 0o644)
        os.truncate(path, size_of(os.path.getsize(path)))
    return damage


def overwrite(path):
    os.chmod(path, 0o644)
    with open(path, "r+b") as file:
        file.write(os.urandom(os.path.getsize(path)))


def replace(size_of):
    def damage(path):
        with open(path + ".other", "wb") as file:
            file.write(os.urandom(size_of(os.path.getsize(path))))
        os.rename(path + ".other", path)
    return damage


def replace_by(make):
    def damage(path):
        os.remove(path)
        make(path)
    return damage


DAMAGES = {
    "emptied": resize(lambda size: 0), "halved": resize(lambda size: size // 2),
    "one byte shorter": resize(lambda size: size - 1), "grown": resize(lambda size: size + 100),
    "overwritten": overwrite, "replaced": replace(lambda size: size), "replaced by less": replace(lambda size: 7),
    "deleted": os.remove, "a directory": replace_by(lambda path: os.makedirs(path + "/inner")),
    "a FIFO": replace_by(os.mkfifo),
}


class Blob:
    """Random content in `registry`, and the ways to read it through a node."""

    def __init__(self, registry, size=2 * MIB, kind="blobs"):
        self.content = os.urandom(size)
        self.digest = (registry.add_blob(REPO, self.content) if kind == "blobs"
                       else registry.add_manifest(REPO, self.content, MANIFEST_TYPE))
        self.target = f"/v2/{REPO}/{kind}/{self.digest}?ns={HOST}"
        self.url_target = f"/blobs/{registry.endpoint}/v2/{REPO}/blobs/{self.digest}"

    def path(self, node):
        return os.path.join(data_dir(node), "blobs", "sha256", self.digest[7:9], self.digest[7:])

    def sidecar(self, node):
        return os.path.join(data_dir(node), "midstates", self.digest[7:])

    def read(self, node, what, target=None, first=None):
        answer = http_get(node.mirror + (target or self.target),
                          headers={} if first is None else {"Range": f"bytes={first}-"})
        expect_equal((answer.status, answer.body == self.content[first or 0:]), (200 if first is None else 206, True), what)

    def is_stored(self, node):
        if "waggle" not in stores(node, self) or not node.api(f"blobs/{self.digest}")["complete"]:
            return False
        with contextlib.suppress(OSError), open(self.path(node), "rb") as file:
            return file.read() == self.content
        return False

    def store(self, node, what="the first read"):
        self.read(node, what)
        wait_for(lambda: self.is_stored(node), 10, f"{what}: the blob is stored")
        return self


def data_dir(node):
    return node.config["node"]["data_dir"]


def stores(node, blob):
    return (node.api(f"blobs/{blob.digest}") or {}).get("stores", [])


def connect(node):
    return contextlib.closing(http.client.HTTPConnection(node.mirror.removeprefix("http://"), timeout=20))


def request(connection, method, target):
    connection.request(method, target)
    response = connection.getresponse()
    return response.status, int(response.headers["Content-Length"]), response.read()


@case("a damaged blob is fetched and stored again, whichever way it is read")
def _(context):
    registry = MockRegistry(context.scratch)
    node = context.cluster(registry, 1).nodes[0]
    for name, damage in DAMAGES.items():
        for way in ("whole", "first read", "range", "/blobs", "manifest"):
            blob = Blob(registry, 3000, "manifests") if way == "manifest" else Blob(registry, MIB + 5)
            blob.store(node)
            if way != "first read":
                blob.read(node, "from the cache")  # leaves the file open
            damage(blob.path(node))
            what = f"{name}, {way}"
            if way == "whole":
                with connect(node) as connection:
                    expect_equal(request(connection, "HEAD", blob.target), (200, len(blob.content), b""), what)
            blob.read(node, what, blob.url_target if way == "/blobs" else None, MIB if way in ("range", "/blobs") else None)
            blob.store(node, what)


@case("a client that repeats its request on one connection never gets a damaged blob")
def _(context):
    registry = MockRegistry(context.scratch)
    node = context.cluster(registry, 1).nodes[0]
    for name, damage in DAMAGES.items():
        blob = Blob(registry, 100_000).store(node)
        with connect(node) as connection:
            for number in range(8):
                if number == 5:
                    damage(blob.path(node))
                expect(request(connection, "GET", blob.target) == (200, 100_000, blob.content), f"{name}: request {number}")


@case("a damaged sidecar is computed again and costs no download")
def _(context):
    registry = MockRegistry(context.scratch)
    one, two = context.cluster(registry, 2).nodes
    for name, damage in DAMAGES.items():
        blob = Blob(registry).store(one)
        wait_for(lambda blob=blob: two.holders(blob.digest), 10, "the holder is known")
        sent = registry.blob_bytes()
        damage(blob.sidecar(one))
        os.chmod(blob.path(one), 0o444)  # a new ctime: its chunks are checked again
        blob.read(one, name)
        blob.read(two, f"{name}, from the peer")
        expect_equal(registry.blob_bytes(), sent, f"{name}: bytes from the registry")
        wait_for(lambda blob=blob: os.path.isfile(blob.sidecar(one)), 10, f"{name}: the sidecar is back")


@case("a peer is sent nothing of a damaged blob")
def _(context):
    registry = MockRegistry(context.scratch)
    one, two = context.cluster(registry, 2).nodes
    for name, size in (("emptied", 2 * MIB), ("halved", 3000), ("replaced", 2 * MIB), ("overwritten", 3000),
                       ("deleted", 2 * MIB)):
        blob = Blob(registry, size).store(one)
        wait_for(lambda blob=blob: two.holders(blob.digest), 10, "the holder is known")
        DAMAGES[name](blob.path(one))
        blob.store(two, name)
        expect_equal(stores(one, blob), [], f"{name}: stores of the first node")
    expect_equal(two.metrics().total("waggle_chunk_verify_failures_total", source="peer"), 0, "wrong chunks received")


@case("caching goes on after the cache's directories are deleted")
def _(context):
    registry = MockRegistry(context.scratch)
    node = context.cluster(registry, 1).nodes[0]
    for directory in ("blobs", "blobs/sha256", "partial", "midstates", "pins", ""):
        old = Blob(registry).store(node)
        shutil.rmtree(os.path.join(data_dir(node), directory), ignore_errors=True)
        Blob(registry).store(node, f"a new blob without {directory or 'anything'}")
        old.store(node, f"an old blob without {directory or 'anything'}")
    shutil.rmtree(os.path.join(data_dir(node), "blobs"), ignore_errors=True)
    wait_for(lambda: node.api("status")["cache"]["bytes"] == 0, 20, "blobs that nobody asks for are withdrawn")


@case("a download whose file is truncated or deleted halfway gives the right bytes and stores no wrong ones")
def _(context):
    registry = MockRegistry(context.scratch)
    node = context.cluster(registry, 1).nodes[0]
    for name, damage in {"emptied": DAMAGES["emptied"], "no directories": lambda _: shutil.rmtree(data_dir(node))}.items():
        registry.rate = 4 * MIB
        blob, bodies = Blob(registry, 6 * MIB), []
        client = threading.Thread(target=lambda blob=blob, bodies=bodies: bodies.append(http_get(node.mirror + blob.target).body))
        client.start()
        wait_for(lambda blob=blob: node.have_bytes(blob.digest) >= MIB, 10, "chunks are written")
        damage(glob.glob(f"{data_dir(node)}/partial/{blob.digest[7:]}-*/data")[0])
        registry.rate = None
        client.join()
        expect(bodies == [blob.content], f"{name}: the client's bytes")
        wait_for(lambda blob=blob, name=name: blob.read(node, name) or blob.is_stored(node), 10, f"{name}: the blob is stored")


@case("a blob that was truncated and lost its sidecar is not served after a restart")
def _(context):
    registry = MockRegistry(context.scratch)
    node = context.cluster(registry, 1).nodes[0]
    blobs = {name: Blob(registry).store(node) for name in ("emptied", "halved")}
    node.stop()
    for name, blob in blobs.items():
        DAMAGES[name](blob.path(node))
        os.remove(blob.sidecar(node))
    node.start().wait_ready()
    for name, blob in blobs.items():
        blob.read(node, name, first=2 * MIB - 10)


@case("a damaged file in containerd's store is neither served nor deleted")
def _(context):
    registry = MockRegistry(context.scratch)
    store = context.scratch.dir("containerd")
    directory = context.scratch.dir("containerd", "blobs", "sha256")
    cluster = context.idle_cluster(registry, 2)
    cluster.nodes[0].change_config({"cache": {"containerd": {"content_store": store}}})
    one, two = cluster.start().nodes

    def commit(blob, content):
        with open(os.path.join(store, "ingest"), "wb") as file:
            file.write(content)
        os.rename(os.path.join(store, "ingest"), os.path.join(directory, blob.digest[7:]))
        wait_for(lambda: "containerd" in stores(one, blob), 10, "the file is found")
        return os.path.join(directory, blob.digest[7:])

    for name in ("emptied", "halved", "grown", "overwritten", "replaced", "replaced by less"):
        blob = Blob(registry)
        path = commit(blob, blob.content)
        blob.read(one, "from containerd's store")
        DAMAGES[name](path)
        blob.store(one, name)
        expect_equal((stores(one, blob), os.path.exists(path)), (["waggle"], True), name)
    commit(blob, blob.content)  # repaired

    for reader in (one, two):
        blob = Blob(registry)
        commit(blob, os.urandom(len(blob.content)))
        wait_for(lambda blob=blob: two.holders(blob.digest), 10, "the holder is known")
        blob.read(reader, f"{reader.name}: wrong from the beginning")
        expect("containerd" not in stores(one, blob), "the file is withdrawn")
