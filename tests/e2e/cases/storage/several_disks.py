"""cache.disks: a model on three file systems, and the list itself."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess

from harness.buckets.replicas import ONE_REPLICA, create_bucket, expect_readable, lost_keys, put_objects
from harness.clients.hub_clients import hashes_in, hashes_of
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.nodes.cluster import program
from harness.nodes.disk_list import add_disks, blobs_in, disk_rows, entry_of, wait_disk
from harness.nodes.sick_disk import LoopDisk
from harness.operations.commands import cached, restart, run, run_json
from harness.operations.csi_client import OK, CsiDriver
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import idle_nodes

from ..publications.publish_damage import flip_bit
from ..volumes.mount import MODEL, WITHOUT_RIGHT_TO_MOUNT, expect_read_only, mounts


def add_model(hub, name="org/model", count=9, size=4 * MIB):
    return hub.add(name, {"config.json": b"{}", **{f"weights/{number}.bin": Lfs(os.urandom(size)) for number in range(count)}})


def used_bytes(node):
    done = subprocess.run(["du", "-scB1", *node.directories()], capture_output=True, text=True, check=False)
    return int(done.stdout.splitlines()[-1].split()[0])


def findings(node, name):
    report = node.waggle("--json", "doctor").stdout
    return [one for one in json.loads(report)["findings"] if one["check"] == name]


def refusal_of(node, disks):
    node.change_config({"cache": {"disks": disks}})
    done = subprocess.run([program("waggled"), "--config", node.config_path], capture_output=True, text=True, timeout=30,
                          check=False)
    expect(done.returncode != 0 and "cache.disks" in done.stderr, f"{disks}: {done.returncode}, {done.stderr}")
    return done.stderr


@case("a model that fits none of three disks is pinned, mounted, linked and a pod's volume, without copies")
def _(context):
    hub = MockHub(context.scratch)
    repo = add_model(hub, count=12, size=8 * MIB)
    cluster = context.idle_cluster(hub, 1, hub.config())
    (node,), scratch = cluster.nodes, context.scratch
    disks = add_disks(scratch, node, size=64 * MIB)
    cluster.start()
    run(node, "warm", "--pin", MODEL)
    expect_equal((blobs_in(node.directories()[0]), hub.file_bytes()), ({}, repo.size()), "data_dir, and the Hub's bytes")
    expect(all(entry_of(disk) in run(node, "status").stdout for disk in disks), "the status lacks a disk")
    before = used_bytes(node)
    bound, linked, volume = (f"{scratch.dir('places')}/{name}" for name in ("bound", "linked", "volume"))
    expect_equal(run_json(node, "mount", MODEL, bound)["kind"], "bind", "the mount's kind")
    expect_equal(run_json(node, "mount", MODEL, linked, prefix=WITHOUT_RIGHT_TO_MOUNT)["kind"], "link", "the link's kind")
    driver = CsiDriver(scratch, node)
    expect_equal(driver.publish(volume, {"source": MODEL}, readonly=False), (OK, ""), "the driver's answer")
    expect(used_bytes(node) - before <= repo.size() / 100, f"the mounts added {used_bytes(node) - before} bytes")
    node.kill9()
    restart([node])
    for directory in (bound, linked, volume):
        expect_equal(hashes_in(directory + "/"), hashes_of(repo), f"the files in {directory}")
    for directory in (bound, volume):
        expect_read_only(directory, "weights/0.bin")
        expect(not any(path.is_symlink() for path in pathlib.Path(directory).rglob("*")), f"{directory} has links")
    run(node, "rm", MODEL, status=1)
    run(node, "umount", linked)
    subprocess.run(["umount", bound], check=True)
    expect_equal(driver.unpublish(volume), (OK, ""), "the driver's answer")
    wait_for(lambda: not mounts(node), 30, "the mounts have ended")
    run(node, "rm", MODEL)
    wait_for(lambda: used_bytes(node) < 4 * MIB, 30, "the disks are empty")


@case("a file that fits no single disk gets a clear error, and full disks evict the oldest content")
def _(context):
    hub = MockHub(context.scratch)
    add_model(hub, "org/large", 1, 70 * MIB)
    repos = [add_model(hub, f"org/m{number}", 4, 8 * MIB) for number in range(8)]
    cluster = context.idle_cluster(hub, 1, hub.config())
    (node,) = cluster.nodes
    disks = add_disks(context.scratch, node, size=64 * MIB)
    cluster.start()
    for number in range(len(repos)):
        run(node, "warm", f"hf:org/m{number}")
    kept = {blob for disk in disks for blob in blobs_in(entry_of(disk))}
    counts = [sum(file.sha256 in kept for file in repo.files().values() if file.size > MIB) for repo in repos]
    expect_equal((counts[:2], counts[-2:]), ([0, 0], [4, 4]), "the shards of the oldest and the newest models")
    expect(all(shutil.disk_usage(disk.place).free >= 3 * MIB for disk in disks), "a disk has less than its reserve")
    before = hub.file_bytes()
    expect("one of cache.disks" in run(node, "warm", "--pin", "hf:org/large", status=1).stderr, "the error")
    expect(hub.file_bytes() - before < MIB, "the file was fetched in vain")


@case("added disks keep the content and live mounts, and a removed one is named and keeps its only replicas")
def _(context):
    hub = MockHub(context.scratch)
    old, new = add_model(hub), add_model(hub, "org/new")
    cluster = idle_nodes(context, 1, config={**hub.config(), **ONE_REPLICA}).start()
    (node,), mount = cluster.nodes, context.scratch.dir("mount")
    create_bucket([node])
    contents = put_objects([node], [MIB] * 2, "old")
    run(node, "mount", MODEL, mount)
    disks = add_disks(context.scratch, node)
    restart([node])
    contents |= put_objects([node], [MIB] * 9)
    run(node, "mount", MODEL, mount)
    run(node, "warm", "hf:org/new")
    expect_equal(hashes_in(mount), hashes_of(old), "the mount")
    expect(hub.file_bytes() <= old.size() + new.size(), "content was fetched again")
    removed = max(map(entry_of, disks), key=lambda entry: list(blobs_in(entry).values()).count(MIB))
    left, others = blobs_in(removed), [entry_of(disk) for disk in disks if entry_of(disk) != removed]
    node.change_config({"cache": {"disks": others}})
    restart([node])
    expect(f"{removed} is not in cache.disks" in node.log(), "the log has no warning")
    expect(any(removed in one["what"] and one["level"] == "warn" for one in findings(node, "disks")), "doctor has none")
    contents |= put_objects([node], [MIB] * 4, "later")
    expect_readable(node, contents)
    expect_equal(blobs_in(removed), left, "the files of the removed disk")

    node.stop()
    subprocess.run(["cp", "-a", f"{removed}/blobs", f"{removed}/midstates", others[0]], check=True)
    restart([node])
    shutil.rmtree(removed)
    restart([node])
    expect_readable(node, contents)
    expect_equal((lost_keys(node), removed in disk_rows(node)), ([], False), "lost objects, and the disk in the status")


@case("two disks that swap their mount points keep their content and the links to it")
def _(context):
    hub = MockHub(context.scratch)
    repo = add_model(hub)
    cluster = context.idle_cluster(hub, 1, hub.config())
    (node,), link, aside = cluster.nodes, f"{context.scratch.path}/link", context.scratch.dir("aside")
    first, second = add_disks(context.scratch, node, 2)
    cluster.start()
    run(node, "mount", MODEL, link, prefix=WITHOUT_RIGHT_TO_MOUNT)
    node.stop()
    for source, target in ((first.place, aside), (second.place, first.place), (aside, second.place)):
        subprocess.run(["sh", "-ec", 'mount --bind "$0" "$1"; umount "$0"', source, target], check=True)
    restart([node])
    wait_for(lambda: all(os.path.exists(f"{link}/{path}") for path in repo.files()), 30, "the links lead to files")
    expect_equal((hashes_in(link + "/"), hub.file_bytes()), (hashes_of(repo), repo.size()), "the files, and the Hub's bytes")


@case("a wrong entry, and one that another node has, stop the start with a clear error")
def _(context):
    node, other = context.idle_cluster(context.registry(), 2).nodes
    disk, data_dir = context.scratch.dir("disk"), node.directories()[0]
    os.symlink(disk, alias := f"{context.scratch.path}/alias")
    pathlib.Path(plain := f"{context.scratch.path}/file").touch()
    for disks, word in (([disk, disk + "//"], "duplicate"), ([disk, alias], "duplicate"), ([disk + "/a", disk], "nested"),
                        ([alias + "/a", disk], "nested"), ([data_dir + "/blobs"], "nested"), (["disk"], "absolute"),
                        ([disk, "~/disk"], "absolute"), ([disk + "/*"], "pattern"),
                        ([plain], "not a directory"), ([disk + "/a/b"], "does not exist")):
        expect(word in (error := refusal_of(node, disks)), f"{disks}: {error}")
    sick = LoopDisk(context.scratch, "sick", context.scratch.dir("sick"), 16 * MIB)
    with sick.mounted_read_only():
        expect("Read-only" in refusal_of(node, [disk, sick.place]), "the error for a read-only disk")
    other.change_config({"cache": {"disks": [disk]}})
    wait_for(other.start().alive, 20, "the other node is up")
    for _ in ("while it runs", "while it is stopped"):
        for shared in (alias, other.directories()[0]):
            expect("each node" in refusal_of(node, [shared]), f"the error for {shared}")
        if other.process.running():
            other.stop()


@case("a replaced disk is used, and doctor names a missing one and a much larger file system")
def _(context):
    cluster = context.idle_cluster(context.registry(), 1)
    (node,) = cluster.nodes
    disks = add_disks(context.scratch, node, 2, 32 * MIB)
    cluster.start()
    expect_equal(len(findings(node, "unused_disk")), 1, "the findings about the machine's own disk")
    subprocess.run(["umount", "--lazy", disks[0].place], check=True)
    wait_disk(node, disks[0], "missing")
    failed = [one["what"] for one in findings(node, "disks") if one["level"] == "fail"]
    expect(len(failed) == 1 and entry_of(disks[0]) in failed[0], f"the findings: {failed}")
    expect_equal(node.metrics().total("waggle_cache_disk_state", disk=entry_of(disks[0]), state="missing"), 1, "the metric")
    wait_disk(node, LoopDisk(context.scratch, "new", disks[0].place, 64 * MIB), "healthy")
    expect(node.api("status")["cache"]["max_bytes"] > 70 * MIB, "the quota has not grown")


def start_on_disks(context):
    hub = MockHub(context.scratch)
    repo = add_model(hub)
    cluster = context.idle_cluster(hub, 1, hub.config())
    disks = add_disks(context.scratch, cluster.nodes[0])
    run(cluster.start().nodes[0], "warm", MODEL)
    return cluster.nodes[0], disks, repo, context.scratch.dir("mount")


def shows(directory, repo):
    with contextlib.suppress(OSError):
        return hashes_in(directory + "/") == hashes_of(repo)
    return False


@case("without the data directory that knew their readers, the blobs on the disks are kept but not served")
def _(context):
    node, disks, _, _ = start_on_disks(context)
    node.stop()
    data_dir, blobs = node.directories()[0], cached_files(disks)
    os.rename(data_dir, data_dir + ".away")
    restart([node])
    expect_equal((cached(node), {row["state"] for row in disk_rows(node).values()}), (set(), {"missing"}), "blobs and disks")
    node.stop()
    shutil.rmtree(data_dir)
    os.rename(data_dir + ".away", data_dir)
    restart([node])
    expect_equal(cached(node), blobs, "the blobs once it is back")


def cached_files(disks):
    return {blob for disk in disks for blob in blobs_in(entry_of(disk))}


for fault_name in ("frozen", "read_only", "filled"):
    @case(f"a mount right after a disk has become {fault_name} does without that disk")
    def _(context, fault=fault_name):
        node, disks, repo, mount = start_on_disks(context)
        with getattr(disks[0], fault)():
            expect_equal((node.waggle("mount", MODEL, mount).stderr.count("cannot"), shows(mount, repo)), (0, True), "the mount")


@case("a corrupt file on a read-only disk, and a corrupt copy of one, are replaced in the mount")
def _(context):
    node, disks, repo, mount = start_on_disks(context)
    run(node, "mount", MODEL, mount)
    flip_bit(next(pathlib.Path(entry_of(disks[-1])).glob("volumes/*/tree/weights/*")), MIB)
    with disks[-1].read_only():
        wait_disk(node, disks[-1], "read-only")
        run(node, "verify", status=1)
        wait_for(lambda: shows(mount, repo), 60, "the mount is right", every=0.5)
    wait_disk(node, disks[-1], "healthy")
    wait_for(lambda: not list(pathlib.Path(entry_of(disks[-1])).glob("volumes/*/tree")), 30, "the unused layer is gone")
    files = [path for disk in disks for path in pathlib.Path(entry_of(disk)).glob("volumes/*/tree/weights/*")]
    flip_bit(next(path for path in files if path.stat().st_nlink == 1), MIB)
    run(node, "verify", status=1)
    wait_for(lambda: shows(mount, repo), 60, "the copy is right", every=0.5)
