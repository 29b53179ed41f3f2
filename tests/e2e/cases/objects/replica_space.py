"""Local buckets stay within the quota, and work on nodes whose quota or disk is full."""

import os

from harness.buckets.machine_faults import SmallDisk
from harness.buckets.replicas import (
    ONE_REPLICA,
    TIMEOUT,
    Upload,
    blob_files,
    client,
    collect_garbage,
    create_bucket,
    data_dir,
    disk_bytes,
    expect_bucket,
    expect_readable,
    expect_success,
    insist,
    put_objects,
    replica_path,
    short_of_copies,
    start_bucket,
    wait_replicated,
)
from harness.clients.s3_client import path_of
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for
from harness.servers.objects import LOCAL, idle_nodes

QUOTA = MIB
JOURNAL_BYTES_MAX = 3 * MIB  # its reserve, its slack and its entries, all outside the quota


def wait_within_quota(node):
    journal = os.path.join(data_dir(node), "objects")

    def cached():
        return disk_bytes(data_dir(node)) - disk_bytes(journal)

    # Evicted files are deleted in the background. The allowance is for the node's identity and other small files.
    wait_for(lambda: cached() <= QUOTA + MIB // 4, 10, f"{cached()} bytes on disk shrink to the quota of {QUOTA}", every=0.1)
    expect(disk_bytes(journal) <= JOURNAL_BYTES_MAX, f"the journal takes {disk_bytes(journal)} bytes")


def put_until_refused(node, size, count_max):
    contents = {}
    for number in range(count_max):
        key, content = f"filler-{size}-{number}", os.urandom(size)
        answer = client(node).request("PUT", path_of(LOCAL, key), body=content)
        if answer.status != 200:
            expect(answer.status in (503, 507), f"the refusal: {answer.status} {answer.body!r}")
            break
        contents[key] = content
    return contents


@case("overwriting one small key stays within the quota, and gc frees the dead versions")
def _(context):
    [node] = start_bucket(context, 1, ONE_REPLICA | {"cache": {"max_bytes": QUOTA}}).nodes
    for _ in range(300):
        content = os.urandom(400)
        client(node).put(LOCAL, "key", content)
    wait_within_quota(node)
    collect_garbage([node])
    wait_for(lambda: blob_files(node) == [replica_path(node, content)], TIMEOUT, "only the last version is on disk")
    wait_for(lambda: len(os.listdir(os.path.join(data_dir(node), "midstates"))) <= 1, TIMEOUT, "the other sidecars are gone")
    expect_readable(node, {"key": content})


@long_case("small objects are refused when their disk blocks fill the quota, and deleting some makes room")
def _(context):
    [node] = start_bucket(context, 1, ONE_REPLICA | {"cache": {"max_bytes": QUOTA}}).nodes
    contents = put_until_refused(node, 400, 300)
    wait_within_quota(node)
    expect(len(contents) >= QUOTA // 8192 // 2, f"only {len(contents)} objects fitted")
    for key in list(contents)[:20]:
        client(node).delete(LOCAL, key)
        del contents[key]
    contents |= put_objects([node], [400] * 10)
    expect_bucket([node], contents)


@long_case("the copies of deleted and overwritten objects go by themselves")
def _(context):
    nodes = start_bucket(context, 2).nodes
    put_objects(nodes, [5000, 5000, 3 * MIB])
    content = put_objects(nodes, [5000])["key-0"]
    for key in ("key-1", "key-2"):
        insist(nodes[0], "DELETE", key)
    wait_for(lambda: all(blob_files(node) == [replica_path(node, content)] for node in nodes), 90,
             "only the live object is on the disks", every=0.5)


@case("on completely full disks objects can be deleted and uploads aborted, also after a restart")
def _(context):
    cluster = idle_nodes(context, 2)
    nodes = cluster.nodes
    disks = [SmallDisk(context.scratch, node, 16 * MIB) for node in nodes]
    cluster.start()
    create_bucket(nodes)
    contents = put_objects(nodes, [5000, MIB], "kept")
    doomed = list(put_objects(nodes, [100, 5000] * 20, "x" * 500))  # their tombstones need several blocks
    upload = Upload(nodes[0], "parts")
    expect_success(upload.put_part(nodes[0], 1, os.urandom(5000)), "the part")

    def fill():
        for disk in disks:
            disk.fill()

    fill()
    refused = client(nodes[0]).request("PUT", path_of(LOCAL, "refused"), body=os.urandom(MIB))
    expect(refused.status in (503, 507), f"a PUT onto full disks: {refused.status}")
    for number, key in enumerate(doomed[:30]):
        fill()
        client(nodes[number % 2]).delete(LOCAL, key)
    fill()
    listed = "".join(f"<Object><Key>{key}</Key></Object>" for key in doomed[30:])
    expect_success(client(nodes[0]).request("POST", path_of(LOCAL), {"delete": ""}, None, f"<Delete>{listed}</Delete>".encode()),
                   "DeleteObjects")
    fill()
    expect_success(upload.abort(nodes[1]), "the abort")
    for node in nodes:
        node.kill9()
    fill()
    cluster.start()
    client(nodes[0]).delete(LOCAL, "kept-0")
    del contents["kept-0"]
    expect_bucket(nodes, contents)


def expect_writes_through(full, others):
    contents = put_objects([full], [5000, MIB, 6 * MIB])
    parts = {"first part": os.urandom(5 * MIB), "second part": os.urandom(5000)}
    client(full).put_parts(LOCAL, "parts", parts.values())
    expect_equal(short_of_copies([full, *others], contents | parts), [], "acknowledged writes without two copies")
    wait_replicated([*others, full], contents | parts)
    for node in (full, *others):
        expect_readable(node, contents | {"parts": b"".join(parts.values())})


@case("PUTs and uploads through a node whose quota is full of replicas go to the other nodes")
def _(context):
    cluster = idle_nodes(context, 3)
    full, *others = cluster.nodes
    full.change_config({"cache": {"max_bytes": QUOTA}})
    cluster.start()
    create_bucket(cluster.nodes)
    contents = put_until_refused(full, QUOTA // 8, 12)
    expect_equal(len(contents), 12, "accepted PUTs")
    expect_writes_through(full, others)
    wait_replicated(cluster.nodes, contents)
    wait_within_quota(full)


@case("PUTs and uploads through a node whose disk is completely full go to the other nodes")
def _(context):
    cluster = idle_nodes(context, 3)
    full, *others = cluster.nodes
    disk = SmallDisk(context.scratch, full, 16 * MIB)
    cluster.start()
    create_bucket(cluster.nodes)
    disk.fill()
    expect_writes_through(full, others)
