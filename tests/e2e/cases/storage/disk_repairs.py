"""What depends on a disk beyond its blobs: pins of each kind, running uploads, and the rights of a mount."""

import contextlib
import functools
import json
import os
import pathlib
import subprocess

from harness.buckets.replicas import ONE_REPLICA, client, create_bucket, expect_readable
from harness.clients.basic import HOST
from harness.clients.s3_client import path_of
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import MockRegistry
from harness.nodes.cluster import merged
from harness.nodes.disk_list import add_disks, blobs_in, disk_rows, entry_of, wait_disk
from harness.operations.commands import cached, run, run_json
from harness.operations.csi_client import OK, CsiDriver
from harness.operations.trees import User, open_to_users, write_tree
from harness.origins.image import MIB, make_image
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, LOCAL, Store, idle_nodes

from ..volumes.mount import MODEL, WITHOUT_RIGHT_TO_MOUNT
from .several_disks import add_model, findings, shows


def lose_all(node, disks):
    node.stop()
    for disk in disks:
        with disk.emptied():
            pass
    node.start().wait_ready()


def pinned_names(node):
    rows = run_json(node, "ls", "--names")["content"]
    return sorted((row["name"], row["version"], row["complete"], row["pinned"]) for row in rows)


@case("pins of an image, a part of a model, objects and a URL come back from their origins")
def _(context):
    registry, hub, store = MockRegistry(context.scratch), MockHub(context.scratch), Store(context.scratch)
    registry.push(make_image(context.scratch.dir("image"), "team/app", [2 * MIB] * 3))
    repo = add_model(hub, count=3, size=2 * MIB)
    for number in range(3):
        store.put(f"set/{number}", os.urandom(3 * MIB))
    store.put("single", os.urandom(3 * MIB))
    public = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{store.bucket}/single"}
    policy = json.dumps({"Version": "2012-10-17", "Statement": [public]}).encode()
    store.direct.must("PUT", path_of(store.bucket), {"policy": ""}, body=policy)
    url = f"{store.endpoint}/{store.bucket}/single"
    allowed = [*hub.config()["upstream"]["allow_local"], store.relay.address]
    config = merged(hub.config(), {"upstream": {"registries": {HOST: {"endpoint": registry.endpoint}}, "allow_local": allowed}})
    cluster = idle_nodes(context, 1, store, config=config)
    (node,) = cluster.nodes
    disks = add_disks(context.scratch, node, 2)
    cluster.start()
    for words in ([f"{HOST}/team/app:v1"], [MODEL, "--exclude", "weights/1*"], [f"s3://{BACKED}/set/"], [url]):
        run(node, "warm", "--pin", *words)
    before, large = pinned_names(node), {blob for disk in disks for blob, size in blobs_in(entry_of(disk)).items() if size > MIB}
    expect_equal(len(large), 3 + 2 + 3 + 1, "the layers, shards and objects")
    store.put("set/later", os.urandom(3 * MIB))
    lose_all(node, disks)
    wait_for(lambda: large <= cached(node, "pinned") and not findings(node, "lost_files"), 90, "the pins are whole", every=0.5)
    expect_equal(pinned_names(node), before, "the names")
    expect(repo.files()["weights/1.bin"].sha256 not in cached(node), "the repair has fetched a file that was left out")
    hub.stop()
    run(node, "mount", "--offline", f"s3://{BACKED}/set/", objects := context.scratch.dir("objects"))
    expect_equal(sorted(os.listdir(objects)), ["0", "1", "2"], "the pinned objects")
    run(node, "mount", "--offline", MODEL, "--exclude", "weights/1*", context.scratch.dir("mount"))


@case("a pin and a mount that cannot be repaired show in doctor and in the log, until the origin is back")
def _(context):
    hub = MockHub(context.scratch)
    repo = add_model(hub, count=3, size=2 * MIB)
    cluster = context.idle_cluster(hub, 1, hub.config())
    (node,), link = cluster.nodes, context.scratch.dir("places") + "/link"
    disks = add_disks(context.scratch, node, 2)
    cluster.start()
    run(node, "warm", "--pin", MODEL)
    run(node, "mount", MODEL, link, prefix=WITHOUT_RIGHT_TO_MOUNT)
    expect_equal(findings(node, "lost_files"), [], "doctor's findings")
    repo.gated, repo.readers = True, {"hf_user"}
    lose_all(node, disks)
    wait_for(lambda: "cannot fetch the lost files of hf:org/model" in node.log(), 60, "the log names the pin", every=0.2)
    expect("canceled" not in node.log(), "the log hides the cause")
    texts = " ".join(str(one) for one in findings(node, "lost_files"))
    expect("the pins lack" in texts and link in texts, texts)
    run(node, "warm", "--pin", MODEL, token="hf_user")
    wait_for(lambda: shows(link, repo) and not findings(node, "lost_files"), 60, "all is whole", every=0.5)


def upload(context, fault):
    (node,) = idle_nodes(context, 1, config=ONE_REPLICA).nodes
    disks = add_disks(context.scratch, node)
    create_bucket([node.start().wait_ready()])
    content = os.urandom(24 * MIB)
    with contextlib.ExitStack() as stack:
        def written():
            return [disk for disk in disks if any(path.stat().st_size > 4 * MIB for path in pathlib.Path(disk.place).rglob("*"))]

        def body():
            yield content[:12 * MIB]
            wait_for(written, 30, "a disk has the first part")
            stack.enter_context(getattr(written()[0], fault)())
            yield content[12 * MIB:]

        answer = client(node).request("PUT", path_of(LOCAL, "key"), headers={"Content-Length": str(len(content))}, body=body())
        # The first part of a dead disk is gone, and only the client has it.
        if fault == "dead" and answer.status == 503:
            answer = client(node).request("PUT", path_of(LOCAL, "key"), body=content)
        expect_equal(answer.status, 200, f"the status ({answer.body[:300]!r})")
        expect_readable(node, {"key": content})


for _fault in ("read_only", "frozen", "unmounted", "filled", "dead"):
    case(f"{_fault} during an upload: another disk takes it")(functools.wraps(upload)(functools.partial(upload, fault=_fault)))


@case("a mount of a publication that becomes private closes at once, without a new mount and beside a frozen disk")
def _(context):
    (node,) = idle_nodes(context, 1).nodes
    disks = add_disks(context.scratch, node, 2)
    open_to_users(context.scratch, [node])
    prefix, mount, name = context.scratch.prefix, context.scratch.dir("mount"), "waggle://run"
    context.scratch.prefix = [*prefix, *WITHOUT_RIGHT_TO_MOUNT]
    node.start().wait_ready()
    context.scratch.prefix = prefix
    other = User(context.scratch, 1002)
    source = write_tree(context.scratch.dir("source"), {f"f{number}": os.urandom(2 * MIB) for number in range(4)})
    run(node, "publish", source, name, "--public")
    run(node, "mount", name, mount)

    def readable():
        return [file for file in os.listdir(source) if other.execute("head", "-c1", f"{mount}/{file}").returncode == 0]

    expect_equal(len(readable()), 4, "the files that another user reads")
    with disks[0].frozen():
        wait_disk(node, disks[0], "hung")
        run(node, "publish", source, name)
        wait_for(lambda: not readable(), 20, "the mount is closed", every=0.2)
    expect_equal(len(os.listdir(mount)), 4, "the files that root sees")


def close_subdirectories(context, disk_count):
    (node,) = idle_nodes(context, 1).nodes
    disks = add_disks(context.scratch, node, disk_count) if disk_count else []
    open_to_users(context.scratch, [node])
    node.start().wait_ready()
    other, places, name = User(context.scratch, 1002), context.scratch.dir("places"), "waggle://run"
    files = {f"sub/deep/{number}": os.urandom(size) for number, size in enumerate([100, *[2 * MIB] * 4])}
    source = write_tree(context.scratch.dir("source"), files)
    run(node, "publish", source, name, "--public")
    run(node, "mount", name, f"{places}/mount")
    answer = CsiDriver(context.scratch, node).publish(f"{places}/volume", {"source": name}, readonly=False)
    expect_equal(answer, (OK, ""), "the answer")
    paths = []
    for volume in ("mount", "volume"):
        for directory in ("sub", "sub/deep"):
            bound = context.scratch.dir(f"{volume}-{os.path.basename(directory)}")
            subprocess.run(["mount", "--bind", f"{places}/{volume}/{directory}", bound], check=True, timeout=60)
            context.scratch.defer(subprocess.run, ["umount", "--lazy", bound])
            paths += [bound + file.removeprefix(directory) for file in files]

    def readable():
        return [path for path in paths if other.execute("head", "-c1", path).returncode == 0]

    expect_equal(readable(), paths, "the files that another user reads")
    with contextlib.ExitStack() as stack:
        for disk in disks[1:]:
            stack.enter_context(disk.frozen())
            wait_disk(node, disk, "hung")
        run(node, "publish", source, name)
        wait_for(lambda: not readable(), 20, "the subdirectories are closed", every=0.2)
    expect(all(os.path.getsize(path) for path in paths), "root has lost files")
    for disk in disks:
        wait_disk(node, disk, "healthy")
    run(node, "publish", source, name, "--public")
    wait_for(lambda: readable() == paths, 20, "the subdirectories are open", every=0.2)
    member = subprocess.run(["head", "-c0", *paths], user=other.uid, group=os.getgid(), capture_output=True, check=False)
    expect_equal(member.returncode, 0, "the exit code of a reader in waggled's group")


@case("a bind mount of a subdirectory closes and opens with its publication")
def _(context):
    close_subdirectories(context, 0)


@case("a bind mount of a subdirectory closes and opens with its publication, beside a frozen disk")
def _(context):
    close_subdirectories(context, 2)


@case("a listed data directory whose disk is not mounted takes no content")
def _(context):
    if not os.path.exists("/etc/fstab"):
        raise Skip("needs /etc/fstab")
    hub = MockHub(context.scratch)
    add_model(hub, count=4, size=2 * MIB)
    cluster = context.idle_cluster(hub, 1, hub.config())
    (node,) = cluster.nodes
    (disk,), home = add_disks(context.scratch, node, 1), node.config["node"]["data_dir"]
    node.change_config({"cache": {"disks": [home, entry_of(disk)]}})
    table = pathlib.Path(context.scratch.dir("etc"), "fstab")
    table.write_text(f"LABEL=nvme0 {home} xfs nofail 0 2\n")
    context.scratch.prefix = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/fstab && exec "$@"', str(table)]
    cluster.start()
    run(node, "warm", MODEL)
    expect_equal(blobs_in(home), {}, "the blobs on the boot disk")
    expect(disk_rows(node)[entry_of(disk)]["bytes"] >= 8 * MIB, "the other disk lacks the model")
