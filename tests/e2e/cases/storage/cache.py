"""The cache as its operator sees it: rotten bytes, and the verbs that steer it."""

import json
import os

from harness.clients.basic import HOST, http_get
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

NS = f"?ns={HOST}"


def blob_file(node, digest):
    """Where docs/internals/cache-format.md says that a complete blob lies."""
    text = digest.removeprefix("sha256:")
    return os.path.join(node.config["node"]["data_dir"], "blobs", "sha256", text[:2], text)


def flip(path, at):
    os.chmod(path, 0o644)
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 1]))


def pull(node, image, headers=None):
    return http_get(f"{node.mirror}/v2/{image.repo}/blobs/{image.biggest.digest}{NS}", headers=headers)


def complete(node, image):
    return (node.api(f"blobs/{image.biggest.digest}") or {}).get("complete")


def content(image):
    with open(image.biggest.path, "rb") as file:
        return file.read()


def disk_failures(node):
    return node.metrics().total("waggle_chunk_verify_failures_total", source="disk")


@case("bytes that rot under a complete blob are never given out: they come from another node, and are counted")
def _(context):
    registry = context.registry()
    image = context.image(registry, 9 * MIB)
    one, two = context.cluster(registry, 2).nodes
    wanted, digest = content(image), image.biggest.digest
    for node in (one, two):
        expect(pull(node, image).body == wanted, f"{node.name} has the blob")
    registry.stop()
    for place in (0, 5 * MIB, len(wanted) - 1):
        wait_for(lambda: complete(two, image), 10, "it is complete")
        before = disk_failures(two)
        flip(blob_file(two, digest), place)
        answer = pull(two, image)
        expect_equal((answer.status, answer.body == wanted), (200, True), f"though byte {place} rotted")
        expect_equal(disk_failures(two), before + 1, "found by reading")
    wait_for(lambda: complete(two, image), 10, "it is complete again")

    # The other node is not sent what rotted here, and does not take this one for a liar.
    registry.start()
    flip(blob_file(two, digest), 3 * MIB)
    expect_equal(one.waggle("rm", digest).returncode, 0, "rm")
    expect(pull(one, image).body == wanted, "the right bytes")
    expect_equal(one.metrics().total("waggle_peer_bans_total"), 0, "bans")
    expect_equal(one.metrics().total("waggle_chunk_verify_failures_total", source="peer"), 0, "wrong chunks received")


@case("waggle verify finds a rotten blob and deletes it, rm and gc free what they say")
def _(context):
    registry = context.registry()
    image = context.image(registry, 3 * MIB, 1 * MIB)
    node = context.cluster(registry, 1).nodes[0]
    for blob in image.blobs:
        expect_equal(http_get(f"{node.mirror}/v2/{image.repo}/blobs/{blob.digest}{NS}").status, 200, blob.digest)
    wait_for(lambda: all((node.api(f"blobs/{blob.digest}") or {}).get("complete") for blob in image.blobs), 10, "all here")
    sound = node.waggle("verify")
    expect_equal((sound.returncode, sound.stdout.split(";")[1].strip()), (0, "0 corrupt"), "all sound")

    flip(blob_file(node, image.biggest.digest), 2 * MIB)
    found = node.waggle("--json", "verify")
    expect_equal(found.returncode, 1, "verify says it by its exit code")
    expect_equal(json.loads(found.stdout)["rotten"], [image.biggest.digest], "the rotten one")
    expect(not complete(node, image), "deleted")
    expect(not os.path.exists(blob_file(node, image.biggest.digest)), "its file too")
    answer = pull(node, image)
    expect_equal((answer.status, answer.body == content(image)), (200, True), "fetched anew")

    wait_for(lambda: complete(node, image), 10, "complete")
    freed = json.loads(node.waggle("--json", "rm", image.biggest.digest).stdout)
    expect_equal(freed["freed_bytes"], os.path.getsize(image.biggest.path), "bytes freed")
    again = node.waggle("rm", image.biggest.digest)
    expect_equal((again.returncode, "this node has no copy of the blob" in again.stderr), (1, True), again.stderr)
    expect_equal(node.waggle("gc").returncode, 0, "gc")
    wrong = node.waggle("rm", "sha256:xyz")
    expect("is not a digest" in wrong.stderr, wrong.stderr)


@case("waggle warm brings an image before anybody asks, and a pinned one outlives what pushes out the others")
def _(context):
    registry = context.registry()
    kept, *others = [context.image(registry, 2 * MIB, repo=f"team/app{number}") for number in range(5)]
    node = context.cluster(registry, 1, {"cache": {"max_bytes": "6MiB"}}).nodes[0]

    def name(image):
        return f"{HOST}/{image.repo}:v1"

    warmed = node.waggle("warm", "--pin", name(kept))
    expect_equal(warmed.returncode, 0, warmed.stderr)
    expect(all(node.api(f"blobs/{digest}")["complete"] for digest in kept.digests), "all of it is here")
    for image in others:
        expect_equal(node.waggle("warm", name(image)).returncode, 0, "warm")
    expect(complete(node, kept), "the pinned one stayed")
    expect(not complete(node, others[0]), "the oldest other went")
    expect_equal(node.waggle("unpin", name(kept)).returncode, 0, "unpin")
    for image in others:
        expect_equal(node.waggle("warm", name(image)).returncode, 0, "warm")
    expect(not complete(node, kept), "evicted once it was let go")
    missing = node.waggle("warm", f"{HOST}/no/such:v1")
    expect_equal((missing.returncode, f"{HOST}/no/such:v1" in missing.stderr), (1, True), missing.stderr)


@case("reading a cached blob renews its modification time, which orders evictions after a restart")
def _(context):
    registry = context.registry()
    image = context.image(registry, MIB)
    node, = context.cluster(registry, 1).nodes
    expect(node.waggle("warm", f"{HOST}/{image.repo}:v1").returncode == 0, "warm")
    path, long_ago = blob_file(node, image.biggest.digest), 1_000_000_000
    os.utime(path, (long_ago, long_ago))
    expect(pull(node, image).body == content(image), "the right bytes")
    wait_for(lambda: os.stat(path).st_mtime > long_ago, 5, "the modification time is renewed")


@case("rm works right after a restart, before the node has compared its object table with another's")
def _(context):
    registry = context.registry()
    images = [context.image(registry, 1000, tag=tag) for tag in ("v1", "v2")]
    nodes = context.cluster(registry, 2).nodes
    for image, options in zip(images, ([], ["--all"])):
        pull(nodes[0], image)
        wait_for(lambda: complete(nodes[0], image), 10, "it is complete")
        for node in nodes:
            node.stop()
        for node in nodes:
            node.start()
        nodes[0].wait_ready()
        removed = nodes[0].waggle("rm", image.biggest.digest, *options)
        expect_equal(removed.returncode, 0, removed.stdout + removed.stderr)
        expect(not complete(nodes[0], image), "the blob is still cached")
