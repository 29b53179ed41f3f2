"""One of three disks fails: while the node is idle, during a download, and between two starts."""

import functools
import hashlib
import os

from harness.buckets.replicas import create_bucket, expect_readable, put_objects, says_replicated
from harness.clients.basic import http_get
from harness.clients.hub_clients import file_url
from harness.mocks.mock_hub import MockHub
from harness.nodes.disk_list import add_disks, blobs_in, disk_rows, entry_of, wait_disk
from harness.operations.commands import cached, finish, hashes, restart, run, start
from harness.operations.csi_client import OK, CsiDriver
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import idle_nodes

from ..volumes.mount import MODEL, WITHOUT_RIGHT_TO_MOUNT, mounts
from .several_disks import add_model, cached_files, findings, shows

STATES = {"read_only": ["read-only"], "frozen": ["hung"], "hanging": ["hung"], "unmounted": ["missing"],
          "dead": ["failed", "missing"], "emptied": ["healthy"]}
LOSSES = ("unmounted", "dead", "emptied")


def expect_served(node, repo):
    for path, file in repo.files().items():
        body = http_get(file_url(node.huggingface, repo, path), timeout=60).body
        expect_equal(hashlib.sha256(body).hexdigest(), file.sha256, f"a client's {path}")


def outlive(context, fault, is_stopped):
    hub = MockHub(context.scratch)
    shared, own, later = (add_model(hub, f"org/{name}", 6, 2 * MIB) for name in ("model", "own", "later"))
    cluster = idle_nodes(context, 2, config={**hub.config(), "objects": {"replicas": 2}})
    (node, peer), places = cluster.nodes, context.scratch.dir("places")
    sick, *others = disks = add_disks(context.scratch, node)
    create_bucket(cluster.start().nodes)
    contents = put_objects([node], [MIB] * 6)
    run(peer, "warm", MODEL)
    run(node, "warm", "--pin", "hf:org/own")
    run(node, "mount", MODEL, f"{places}/bound")
    run(node, "mount", MODEL, f"{places}/linked", prefix=WITHOUT_RIGHT_TO_MOUNT)
    expect_equal(CsiDriver(context.scratch, node).publish(f"{places}/volume", {"source": MODEL}), (OK, ""), "the answer")
    lost = blobs_in(entry_of(sick)) if fault in LOSSES else {}
    replicas = {hashlib.sha256(content).hexdigest() for content in contents.values()}
    for group in (hashes(shared), hashes(own), replicas):
        expect(group & set(blobs_in(entry_of(sick))), "the disk has nothing of one kind")
    identity, before = node.api("status")["id"], hub.file_bytes()
    os.sync()
    sick.forget_cached_pages("waggle")
    if is_stopped:
        node.stop()
    with getattr(sick, fault)():
        if is_stopped:
            node.start().wait_ready(40)
        wait_disk(node, sick, *STATES[fault])
        expect_equal((node.api("status")["id"], node.api("status")["cache"]["disk_state"]), (identity, "healthy"), "the node")
        wanted = hashes(shared) | hashes(own) | replicas
        wait_for(lambda: wanted <= cached(node) and wanted <= cached_files(others if fault == "dead" else disks), 90,
                 "pins, mounts and replicas are whole", every=0.2)
        for name in ("bound", "linked", "volume"):
            wait_for(functools.partial(shows, f"{places}/{name}", shared), 60, f"{name} has the files", every=0.2)
        fetched = sum(size for blob, size in lost.items() if blob in hashes(own) - hashes(shared))
        expect(fetched <= hub.file_bytes() - before <= fetched + 100, f"the Hub sent {hub.file_bytes() - before}, not {fetched}")
        run(node, "mount", "hf:org/own", f"{places}/own")
        run(node, "mount", "hf:org/later", f"{places}/later")
        expect(shows(f"{places}/own", own) and shows(f"{places}/later", later), "a new mount lacks files")
        run(node, "umount", f"{places}/later")
        contents |= put_objects([node], [MIB] * 3, "later")
        expect_readable(node, contents)
        wait_for(lambda: says_replicated(node), 40, "all objects have two replicas")
        if fault == "unmounted":
            expect_equal(os.listdir(sick.place), [], "the files on the boot disk")
    if fault != "dead":
        wait_disk(node, sick, "healthy")
        wait_for(lambda: sum(len(blobs_in(entry_of(disk))) for disk in disks) == len(cached_files(disks)), 30,
                 "no blob lies twice")
    peer.stop()
    expect_readable(node, contents)
    expect(all(shows(f"{places}/{name}", shared) for name in ("bound", "linked", "volume")), "a mount has lost files")


def download(context, fault):
    hub = MockHub(context.scratch)
    repo, other = add_model(hub, count=3, size=70 * MIB), add_model(hub, "org/other", 3, 8 * MIB)
    cluster = context.idle_cluster(hub, 1, hub.config())
    (node,), mount = cluster.nodes, context.scratch.dir("mount")
    sick, *_ = add_disks(context.scratch, node, size=256 * MIB)
    cluster.start()
    hub.hold_beyond(4 * MIB)
    job = start(context, node, "mount", MODEL, mount)
    wait_for(lambda: node.api("status")["cache"]["bytes"] >= 9 * MIB, 30, "each disk is written")
    with getattr(sick, fault)():
        hub.release()
        expect_served(node, other)
        finish(job)
        expect(shows(mount, repo), "the mount lacks files")
        extra = hub.file_bytes() - repo.size() - other.size()
        print(f"  {extra / MIB:.0f} MiB were fetched twice")
        expect(extra <= (70 + 16) * MIB, "more than the disk's own files was fetched again")


def copy_from_peer(context, fault):
    hub = MockHub(context.scratch)
    repo = add_model(hub, count=3, size=70 * MIB)
    cluster = context.idle_cluster(hub, 2, hub.config())
    (node, peer), mount = cluster.nodes, context.scratch.dir("mount")
    sick, *_ = add_disks(context.scratch, node, size=256 * MIB)
    peer.change_config({"transfer": {"max_upload": "60MB"}})
    cluster.start()
    run(peer, "warm", "--pin", MODEL)
    hub.stop()
    job = start(context, node, "mount", MODEL, mount)
    wait_for(lambda: disk_rows(node)[entry_of(sick)]["bytes"] > MIB, 30, "the disk is written", every=0.01)
    with getattr(sick, fault)():
        finish(job)
        expect(shows(mount, repo), "the mount lacks files")


@case("dead just before a read: cached files come from a peer at once")
def _(context):
    hub = MockHub(context.scratch)
    repo = add_model(hub, count=9, size=2 * MIB)
    cluster = context.idle_cluster(hub, 2, hub.config())
    node, peer = cluster.nodes
    sick, *_ = add_disks(context.scratch, node)
    cluster.start()
    for each in (peer, node):
        run(each, "warm", MODEL)
    expect_served(node, repo)
    with sick.dead():
        expect_served(node, repo)


def add_cases(fault):
    case(f"{fault} during a copy from a peer: the job needs no origin")(lambda context: copy_from_peer(context, fault))
    case(f"{fault} during a download: the job and the clients get all")(lambda context: download(context, fault))
    if fault != "hanging":
        case(f"{fault} while idle: only what was lost is fetched")(lambda context: outlive(context, fault, False))
        case(f"{fault} between starts: only what was lost is fetched")(lambda context: outlive(context, fault, True))


for kind in STATES:
    add_cases(kind)


@case("a waggled that may not mount says which mount to repeat, and a disk that returns brings its only replicas back")
def _(context):
    hub = MockHub(context.scratch)
    repo = add_model(hub)
    (node,) = idle_nodes(context, 1, config={**hub.config(), "objects": {"replicas": 1}}).nodes
    sick, *_ = add_disks(context.scratch, node)
    prefix, mount = context.scratch.prefix, context.scratch.dir("mount")
    context.scratch.prefix = [*prefix, *WITHOUT_RIGHT_TO_MOUNT]
    create_bucket([node.start().wait_ready()])
    context.scratch.prefix = prefix
    contents = put_objects([node], [MIB] * 6)
    run(node, "mount", MODEL, mount)
    with sick.unmounted():
        wait_for(lambda: mounts(node)[mount].get("outdated"), 60, "the mount is outdated", every=0.2)
        expect_equal([one["level"] for one in findings(node, "mounts")], ["fail"], "doctor's findings")
        run(node, "mount", MODEL, mount)
        wait_for(lambda: not mounts(node)[mount].get("outdated"), 30, "the mount is up to date", every=0.2)
        expect(shows(mount, repo), "the mount lacks files")
        restart([node])
        wait_for(lambda: node.api("objects")["table"]["lost"], 40, "objects are lost", every=0.5)
    wait_disk(node, sick, "healthy")
    expect_readable(node, contents)
    wait_for(lambda: node.api("objects")["table"]["lost"] == 0, 60, "no object is lost", every=0.5)
