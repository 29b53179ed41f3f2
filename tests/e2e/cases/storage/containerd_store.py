"""containerd's content store as a second store: shared, watched, and no second copy in the long run."""

import glob
import hashlib
import os
import shutil
import urllib.request

from harness.clients.basic import HOST, Containerd, http_get, http_pull
from harness.operations.commands import restart, run, run_json
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for


SIZE = int(os.environ.get("WAGGLE_CONTAINERD_MIB", "6")) * MIB


def store_of(client):
    return os.path.join(client.home, "root", "io.containerd.content.v1.content")


def blob_url(node, image):
    return f"{node.mirror}/v2/{image.repo}/blobs/{image.biggest.digest}?ns={HOST}"


def stores(node, digest):
    return (node.api(f"blobs/{digest}") or {}).get("stores", [])


@case("what containerd holds is served to other nodes, withdrawn when containerd drops it, and lies on disk once")
def _(context):
    registry = context.registry()
    image = context.image(registry, SIZE, 2 * MIB)
    client = Containerd(context.scratch, "shared").start()
    cluster = context.idle_cluster(registry, 2)
    cluster.nodes[0].change_config({"cache": {"containerd": {"content_store": store_of(client), "own_copy": "1s"}}})
    one, two = cluster.start().nodes
    client.use_mirror(one.mirror, registry.endpoint)
    client.pull(None, image, reference=":v1", unpack=True)
    client.verify(image)
    for digest in image.digests:
        wait_for(lambda digest=digest: stores(one, digest) == ["containerd"], 60, f"{digest} lies in containerd's store only")
    own = [path for name in ("blobs", "partial") for path in glob.glob(f"{one.config['node']['data_dir']}/{name}/**", recursive=True)]
    expect_equal([path for path in own if os.path.isfile(path)], [], "files in waggle's own store")
    expect(one.metrics().total("waggle_cache_bytes", store="containerd") >= image.blob_bytes, "bytes in containerd's")

    registry.stop()
    wait_for(lambda: two.holders(image.biggest.digest), 10, "the other node knows")
    answer = http_get(blob_url(two, image))
    expect_equal((answer.status, answer.headers["x-waggle-source"]), (200, "peer"), "from the first node's containerd")
    expect_equal("sha256:" + hashlib.sha256(answer.body).hexdigest(), image.biggest.digest, "its bytes")
    expect_equal(http_get(blob_url(one, image)).headers["x-waggle-source"], "local", "on the node itself")

    client.forget_name(f"{HOST}/{image.repo}:v1")
    wait_for(lambda: not stores(one, image.biggest.digest), 20, "what containerd dropped is withdrawn")


@case("a large new blob in containerd's store has its midstates before any peer asks")
def _(context):
    store, content = context.scratch.dir("content"), os.urandom(20 * MIB)
    name = hashlib.sha256(content).hexdigest()
    os.makedirs(f"{store}/blobs/sha256")
    cluster = context.idle_cluster(context.registry(), 1)
    cluster.nodes[0].change_config({"cache": {"containerd": {"content_store": store}}})
    node = cluster.start().nodes[0]
    with open(f"{store}/ingested", "wb") as file:
        file.write(content)
    os.rename(f"{store}/ingested", f"{store}/blobs/sha256/{name}")
    wait_for(lambda: os.path.exists(f"{node.config['node']['data_dir']}/midstates/{name}"), 20, "the sidecar")


@case("explain tells a pull that bypassed waggle from one whose copy waggle has dropped, also after a restart")
def _(context):
    registry = context.registry()
    image = context.image(registry, 2 * MIB, MIB)
    name = f"{HOST}/{image.repo}:v1"
    cluster = context.idle_cluster(registry, 2)
    for node in cluster.nodes:
        os.makedirs(f"{node.home}/content/blobs/sha256")
        node.change_config({"cache": {"containerd": {"content_store": f"{node.home}/content", "own_copy": "10ms"}}})
    bypassed, served = nodes = cluster.start().nodes

    def ingest(node, blobs):
        for blob in blobs:
            shutil.copy(blob.path, f"{node.home}/content/ingested")
            os.rename(f"{node.home}/content/ingested", f"{node.home}/content/blobs/sha256/{blob.digest[7:]}")
        wait_for(lambda: all(stores(node, blob.digest) == ["containerd"] for blob in blobs), 60, "only containerd has them")

    ingest(bypassed, [image.manifest, image.biggest])
    expect(f"did not serve 1 of {len(image.blobs)} blobs" in (said := run(bypassed, "explain", name).stdout), said)
    ingest(bypassed, [blob for blob in image.blobs if blob is not image.biggest])
    wait_for(lambda: all(served.holders(blob.digest) for blob in image.blobs), 20, "the holder")
    http_pull(served.mirror, image)
    for blob in image.blobs:
        wait_for(lambda blob=blob: stores(served, blob.digest) == ["waggle"], 20, "waggle has stored it")
    ingest(served, [image.manifest, *image.blobs])
    for is_restarted in (False, True):
        if is_restarted:
            restart(nodes)
        for what in (name, image.biggest.digest):
            expect("waggle did not serve this content" in (said := run(bypassed, "explain", what).stdout), said)
            expect_equal(run_json(served, "explain", what)["bypassed"], None, f"{what} (restarted: {is_restarted})")


def written_bytes(node):
    with open(f"/proc/{node.process.pid}/io") as file:
        return int(dict(line.split(": ") for line in file)["write_bytes"])


def three_holders(context, registry, image, store):
    """(holders, a fourth node that watches `store`)."""
    cluster = context.idle_cluster(registry, 4)
    kept = bytes(MIB)  # shows that this containerd keeps layers
    os.makedirs(f"{store}/blobs/sha256", exist_ok=True)
    with open(f"{store}/blobs/sha256/{hashlib.sha256(kept).hexdigest()}", "wb") as file:
        file.write(kept)
    cluster.nodes[3].change_config({"cache": {"containerd": {"content_store": store, "own_copy": "10ms"}}})
    *holders, node = cluster.start().nodes
    for holder in holders:
        http_pull(holder.mirror, image)
    for digest in image.digests:
        wait_for(lambda digest=digest: len(node.holders(digest)) == 3, 20,
                 f"three nodes hold {digest}")
    return holders, node


@case("a layer that three nodes hold goes to containerd without being written by waggled, and is shared from there")
def _(context):
    registry = context.registry()
    image = context.image(registry, max(SIZE, 40 * MIB), 2 * MIB)
    client = Containerd(context.scratch, "shared").start()
    _, node = three_holders(context, registry, image, store_of(client))
    client.use_mirror(node.mirror, registry.endpoint)
    before = written_bytes(node)
    client.pull(None, image, reference=":v1")
    client.verify(image)
    written = written_bytes(node) - before
    print(f"  waggled wrote {written / image.blob_bytes:.2%} of the image")
    expect(written <= image.blob_bytes / 10, f"waggled wrote {written} of {image.blob_bytes} bytes")
    expect(node.source_bytes()["peer"] >= image.blob_bytes - MIB, f"sources: {node.source_bytes()}")
    wait_for(lambda: stores(node, image.biggest.digest) == ["containerd"], 20, "the layer is in containerd's store only")


@case("such a layer is right although its holders' copies are corrupt, or they die half-way")
def _(context):
    registry = context.registry()
    image = context.image(registry, 48 * MIB, 3 * MIB)
    holders, node = three_holders(context, registry, image, context.scratch.dir("store"))
    headers = {"User-Agent": "containerd/v1.7.0"}
    small = next(blob for blob in image.layers if blob is not image.biggest)
    for holder in holders:
        [path] = glob.glob(f"{holder.config['node']['data_dir']}/blobs/**/{small.digest[7:]}", recursive=True)
        os.chmod(path, 0o644)
        with open(path, "r+b") as file:
            file.seek(2 * MIB)
            file.write(b"wrong")
    body = http_get(f"{node.mirror}/v2/{image.repo}/blobs/{small.digest}?ns={HOST}", headers).body
    expect_equal("sha256:" + hashlib.sha256(body).hexdigest(), small.digest, "the layer with corrupt copies")

    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with direct.open(urllib.request.Request(blob_url(node, image), headers=headers), timeout=30) as response:
        hasher = hashlib.sha256(response.read(16 * MIB))
        for holder in holders:
            holder.kill9()
        hasher.update(response.read())
    expect_equal("sha256:" + hasher.hexdigest(), image.biggest.digest, "the layer whose holders died")
    expect(node.source_bytes()["upstream"] >= 4 * MIB, f"the rest came from the registry: {node.source_bytes()}")


@long_case("a content store that comes later, is wiped and comes back is followed")
def _(context):
    registry = context.registry()
    image = context.image(registry, 2 * MIB)
    store = os.path.join(context.scratch.path, "late")
    node = context.cluster(registry, 1, {"cache": {"containerd": {"content_store": store}}}).nodes[0]
    blobs, digest = os.path.join(store, "blobs", "sha256"), image.biggest.digest

    def commit():
        """As containerd does: written elsewhere, renamed."""
        os.makedirs(blobs, exist_ok=True)
        shutil.copy(image.biggest.path, os.path.join(store, "written"))
        os.rename(os.path.join(store, "written"), os.path.join(blobs, digest[7:]))

    for _ in range(2):
        commit()
        wait_for(lambda: stores(node, digest) == ["containerd"], 15, "found")
        shutil.rmtree(store)
        wait_for(lambda: not stores(node, digest), 15, "lost")
