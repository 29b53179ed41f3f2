"""A node whose disk is sick serves from its peers and the origins, says so, and returns by itself."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import subprocess
import urllib.request

from harness.mocks.mock_pulls import containerd_behind, new_image
from harness.nodes.all_ports import AllPorts, complete_bytes
from harness.nodes.cluster import ROOT
from harness.nodes.sick_disk import SickDisk, disk_state, wait_state
from harness.operations.doctor import doctor, expect_diagnosis
from harness.origins.image import MIB
from harness.runner.cases import Skip, case, expect, expect_copies, expect_equal
from harness.runner.needs import needs_mounts
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, LOCAL, Store, idle_nodes, s3, wait_same_index

# The fault, the state that it means, and the doctor's check, level and words.
FAULTS = {
    "frozen": ("hung", "data_dir", "fail", "is hung"),
    "hanging": ("hung", "data_dir", "fail", "only what peers and origins have"),
    "crowded": ("full", "disk", "warn", "too full"),
    "filled": ("full", "data_dir", "fail", "the disk is full"),
    "read_only": ("read-only", "data_dir", "fail", "cannot write"),
    "dead": ("failed", "data_dir", "fail", "is failed"),
}


def read_all(node, contents):
    for content in contents:
        content.expect_read(node)
        if content.size > MIB:
            content.expect_read(node, range(9 * MIB + 5, 17 * MIB))
            content.expect_read(node, range(content.size - 100, content.size))


def expect_caching(world):
    wait_state(world.sick, "healthy")
    layer = world.new_at_origin("layer", 2 * MIB)
    layer.expect_read(world.sick)
    layer.wait_holders(world.peer, 1)


def add_fault_case(fault, state, check, level, words):
    @case(f"with a disk that is {fault.replace('_', '-')}, every port serves what a peer has without the origin, and says why")
    def _(context):
        world = AllPorts(context).start()
        contents = [*world.held_by(world.peer), world.new_local_object(world.peer, 20 * MIB)]
        with getattr(world.disk, fault)():
            wait_state(world.sick, state)
            before = world.origin_bytes()
            read_all(world.sick, contents)
            expect_copies((world.origin_bytes() - before) / sum(content.size for content in contents), "the sick node", 0)
            read_all(world.sick, [world.new_at_origin(kind, 18 * MIB) for kind in ("layer", "model", "object", "url")])
            expect_equal(world.sick.metrics().total("waggle_disk_state", state=state), 1, "the metric")
            expect(state in world.sick.waggle("status").stdout, "`waggle status` does not name the state")
            explained = json.loads(world.sick.waggle("explain", "--json", contents[0].digest).stdout)
            expect_equal(explained["disk_state"], state, "explain")
            expect("stream" in [step["source"] for step in explained["plan"]], f"the plan: {explained['plan']}")
            expect_diagnosis(doctor(context, world.sick)[1], check, level, [words], [])
            expect_equal(world.peer.alive_members(), 2, "live members")
            if state != "full":
                for command in (["warm", "--pin", "hf:" + contents[1].repo.name], ["rm", contents[0].digest], ["gc"]):
                    expect(f"disk is {state}" in world.sick.waggle(*command).stderr, f"{command} does not name the disk")
        if fault != "dead":
            expect_caching(world)


for _fault, _expected in FAULTS.items():
    add_fault_case(_fault, *_expected)


@case("requests that meet a disk as it freezes are answered: containerd's pull by tag, a model, objects and a cached blob")
def _(context):
    world = AllPorts(context).start()
    cached = world.new_at_origin("layer", 2 * MIB)
    cached.expect_read(world.sick)
    cached.wait_holders(world.peer, 1)
    image = new_image(context, world.registry, 6 * MIB)
    client = containerd_behind(context, world.sick, world.registry)
    contents = [world.new_at_origin(kind, 10 * MIB) for kind in ("model", "object", "url")]
    with concurrent.futures.ThreadPoolExecutor(5) as pool, world.disk.frozen():
        reads = [pool.submit(client.pull_by_cri, image, ":v1"), pool.submit(s3(world.sick).put, BACKED, "new", b"bytes"),
                 *(pool.submit(content.expect_read, world.sick) for content in contents)]
        for read in reads:
            read.result(timeout=60)
        expect(world.sick.alive(), "/livez does not answer")
        world.registry.stop()
        cached.expect_read(world.sick)
        cached.expect_read(world.peer)


@case("a node whose reads hang withdraws its blobs, reads them from a peer, and announces them again")
def _(context):
    world = AllPorts(context).start()
    contents = world.held_by(world.peer)
    read_all(world.sick, contents)
    layer = contents[0]
    layer.wait_holders(world.peer, 2)
    world.sick.stop()
    world.sick.start()
    world.cluster.wait_joined()
    world.disk.forget_cached_pages()
    with world.disk.hanging():
        layer.expect_read(world.sick)
        wait_for(lambda: len(layer.state(world.peer, "holders")) == 1, 40, "the peer is the only holder")
        read_all(world.sick, contents)
    layer.wait_holders(world.peer, 2)


@case("in an outage, a node whose disk is 90 % full serves the image and the model that a peer has pinned")
def _(context):
    world = AllPorts(context).start()
    image, model = new_image(context, world.registry, 30 * MIB, MIB), world.new_at_origin("model", 30 * MIB)
    for name in (f"registry.test/{image.repo}:v1", "hf:" + model.repo.name):
        warmed = world.peer.waggle("warm", "--pin", name)
        expect_equal(warmed.returncode, 0, warmed.stderr)
    wait_same_index(world.nodes)
    client = containerd_behind(context, world.sick, world.registry)
    with world.disk.crowded():
        world.sick.stop()
        world.sick.start()
        world.cluster.wait_joined()
        world.registry.stop()
        world.hub.stop()
        client.pull_by_cri(image, ":v1")
        model.expect_read(world.sick)


@case("40 clients of a node without a disk read at once through bounded memory")
def _(context):
    world = AllPorts(context)
    world.sick.change_config({"mirror": {"first_byte": "60s"}})
    world.start()
    layer = world.new_at_origin("layer", 24 * MIB)
    layer.expect_read(world.peer)
    layer.wait_holders(world.sick, 1)
    descriptors = f"/proc/{world.sick.process.pid}/fd"

    def streamed_bytes():
        total = 0
        for name in os.listdir(descriptors):
            try:
                if "memfd:" in os.readlink(f"{descriptors}/{name}"):
                    total += os.stat(f"{descriptors}/{name}").st_blocks * 512
            except FileNotFoundError:
                pass
        return total

    with world.disk.read_only(), concurrent.futures.ThreadPoolExecutor(40) as pool:
        wait_state(world.sick, "read-only")
        reads, peak = [pool.submit(layer.expect_read, world.sick, timeout=120) for _ in range(40)], 0
        while concurrent.futures.wait(reads, timeout=0.05).not_done:
            peak = max(peak, streamed_bytes())
        for read in reads:
            read.result()
    expect(0 < peak <= 192 * MIB, f"the streams took {peak / MIB:.0f} MiB")
    expect_copies(layer.origin_bytes() / layer.size, "40 reads")


@case("a node without a disk serves a burst for one small blob, and 30 clients that pause, from its peer")
def _(context):
    world = AllPorts(context).start()
    small, large = world.new_at_origin("layer", MIB), world.new_at_origin("layer", 24 * MIB)
    for layer in (small, large):
        layer.expect_read(world.peer)
        layer.wait_holders(world.sick, 1)
    world.registry.stop()
    with world.disk.read_only(), contextlib.ExitStack() as stack:
        wait_state(world.sick, "read-only")
        paused = [stack.enter_context(urllib.request.urlopen(large.url(world.sick), timeout=60)) for _ in range(30)]
        with concurrent.futures.ThreadPoolExecutor(100) as pool:
            list(pool.map(lambda _: small.expect_read(world.sick, timeout=60), range(100)))
        for response in paused:
            expect(response.read() == large.body, "wrong bytes")


@case("peers that read from a device as it hangs do not stop its node")
def _(context):
    world = AllPorts(context, 3).start()
    content = world.new_at_origin("object", 8 * MIB)
    content.expect_read(world.sick)
    wait_for(lambda: complete_bytes(world.sick) >= content.size, 30, "the object is cached")
    wait_same_index(world.nodes)
    world.disk.forget_cached_pages()
    with concurrent.futures.ThreadPoolExecutor(2) as pool, world.disk.hanging():
        world.disk.wait_until_blocked()
        list(pool.map(content.expect_read, world.nodes[:2]))
        wait_state(world.sick, "hung")


@case("clients that read cached content from a device as it hangs get it from a peer")
def _(context):
    world = AllPorts(context).start()
    contents = [*world.held_by(world.peer), world.new_local_object(world.peer, 20 * MIB)]
    for content in contents:
        content.expect_read(world.sick)
    wait_for(lambda: complete_bytes(world.sick) >= sum(content.size for content in contents), 30, "all is cached")
    read_all(world.sick, contents)
    world.disk.forget_cached_pages()
    with concurrent.futures.ThreadPoolExecutor(len(contents)) as pool, world.disk.hanging():
        world.disk.wait_until_blocked()
        list(pool.map(lambda content: content.expect_read(world.sick), contents))


@case("a read does not update the access time, which can wait for the file system's journal")
def _(context):
    world = AllPorts(context).start()
    layer = world.new_at_origin("layer", 2 * MIB)
    layer.expect_read(world.sick)
    layer.wait_holders(world.peer, 1)
    [path] = pathlib.Path(world.disk.place, "blobs").rglob("*" + layer.digest[-32:])
    os.utime(path, ns=(1, path.stat().st_mtime_ns))
    for node in world.nodes:
        layer.expect_read(node)
    expect_equal(path.stat().st_atime_ns, 1, "the access time")


@case("the replicas on a dead disk are restored on the other nodes")
def _(context):
    world = AllPorts(context, 3).start()
    contents = [world.new_local_object(world.sick, MIB) for _ in range(8)]
    with world.disk.dead():
        wait_for(lambda: all(complete_bytes(node) >= 8 * MIB for node in world.nodes[:2]), 90, "two nodes have each object")
        world.peer.stop()
        for content in contents:
            content.expect_read(world.nodes[1])


@case("a disk without free inodes is full")
def _(context):
    node = idle_nodes(context, 1).nodes[0]
    disk = SickDisk(context.scratch, node, 16 * MIB)
    node.start().wait_ready()
    with contextlib.suppress(OSError):
        for number in range(10_000):
            os.mknod(os.path.join(disk.place, str(number)))
    wait_state(node, "full")
    expect_diagnosis(doctor(context, node)[1], "data_dir", "fail", ["no inodes are free"], [])


@case("a node starts on a read-only disk, serves its own and its peer's content, and stores objects again afterwards")
def _(context):
    world = AllPorts(context).start()
    contents = [*world.held_by(world.sick), world.new_local_object(world.sick, 20 * MIB), *world.held_by(world.peer)]
    world.sick.kill9()
    with world.disk.mounted_read_only():
        world.sick.start()
        world.cluster.wait_joined()
        wait_state(world.sick, "read-only")
        read_all(world.sick, contents)
    expect_caching(world)
    later = world.new_local_object(world.sick, 2 * MIB)
    world.sick.kill9()
    world.sick.start()
    world.cluster.wait_joined()
    read_all(world.sick, [contents[7]])
    expect(s3(world.sick).read(LOCAL, later.key) == later.body, "wrong bytes")


@case("with one of three disks frozen, every node takes uploads to a local bucket")
def _(context):
    world = AllPorts(context, 3).start()
    with world.disk.frozen():
        contents = [world.new_local_object(node, size) for node in reversed(world.nodes) for size in (3 * MIB, 1000, 5000)]
        for content in contents:
            for node in world.nodes:
                content.expect_read(node)


def flip_first_record(disk):
    for name in {"names-written", "writes", "packs"} & set(os.listdir(disk.place)):
        with open(os.path.join(disk.place, name), "r+b") as file:
            file.seek(os.path.getsize(file.name) // 3)
            byte = file.read(1)[0]
            file.seek(-1, os.SEEK_CUR)
            file.write(bytes([byte ^ 1]))


def add_deletion_case(name, count, fault, recovers, ends):
    @case(f"60 deleted objects stay deleted after a restart of {('a single node', 'one of two nodes')[count - 1]}: {name}")
    def _(context):
        store = Store(context.scratch)
        cluster = idle_nodes(context, count, store, {"objects": {"buckets": {BACKED: {"revalidate": "5m"}}}})
        node = cluster.nodes[-1]
        disk = SickDisk(context.scratch, node)
        keys = [f"set/{number}" for number in range(60)]
        for key in keys:
            store.put(key, os.urandom(20_000))
        cluster.start()
        for reader in cluster.nodes:
            for key in keys:
                s3(reader).read(BACKED, key)
            wait_for(lambda reader=reader: complete_bytes(reader) >= 60 * 20_000, 30, "the objects are on the disk")
        if fault:
            with getattr(disk, fault)():
                for number in range(150):  # more than the journals' last blocks hold
                    s3(node).delete(BACKED, f"other/{number}")
                for key in keys[:30 if recovers else 60]:
                    s3(node).delete(BACKED, key)
                if not recovers:
                    getattr(node, ends)()
        if recovers:
            for key in keys[30 if fault else 0:]:
                s3(node).delete(BACKED, key)
            wait_for(lambda: disk_state(node) in (None, "healthy"), 30, "the disk is healthy")
            getattr(node, ends)()
        if not fault:
            flip_first_record(disk)
        node.start()
        cluster.wait_joined()
        expect_equal([key for key in keys if s3(node).get(BACKED, key).status != 404], [], "objects that are served")


add_deletion_case("the disk was full for a moment", 2, "filled", True, "stop")
add_deletion_case("the disk was full for a moment", 1, "filled", True, "kill9")
add_deletion_case("a bit of each journal has flipped", 2, None, True, "stop")
add_deletion_case("the disk was read-only until the stop", 1, "read_only", False, "stop")


@case("an object that was overwritten through a node on a read-only disk is not served after its next start")
def _(context):
    store = Store(context.scratch)
    cluster = idle_nodes(context, 1, store, {"objects": {"buckets": {BACKED: {"revalidate": "never"}}}})
    [node] = cluster.nodes
    disk = SickDisk(context.scratch, node)
    store.put("key", os.urandom(20_000))
    cluster.start()
    s3(node).read(BACKED, "key")
    wait_for(lambda: complete_bytes(node) >= 20_000, 30, "the object is on the disk")
    node.stop()
    with disk.mounted_read_only():
        node.start().wait_ready()
        s3(node).put(BACKED, "key", b"new")
        node.stop()
    node.start().wait_ready()
    expect_equal(s3(node).read(BACKED, "key"), b"new", "the object")
    node.stop()


@case("journals that a full disk has stopped are written again, so a restart fetches nothing")
def _(context):
    world = AllPorts(context, 1).start()
    with world.disk.filled() as fill:
        for _ in range(80):
            world.new_at_origin("model", 1000).expect_read(world.sick)
            s3(world.sick).delete(BACKED, os.urandom(8).hex())
            fill()
    wait_for(lambda: world.sick.log().count("is complete again") >= world.sick.log().count("until that works again") > 0,
             40, "the journals are complete")
    wait_state(world.sick, "healthy")
    contents = world.held_by(world.sick, 10 * MIB)
    world.sick.stop()
    world.sick.start().wait_ready()
    before = world.origin_bytes()
    for content in contents:
        content.expect_read(world.sick)
    expect_equal(world.origin_bytes() - before, 0, "bytes from the origins")


@case("the unit waits for the data directory's disk, and doctor reports one that is not mounted")
def _(context):
    with open(os.path.join(ROOT, "deploy", "systemd", "waggled.service")) as unit:
        expect("\nRequiresMountsFor=/var/lib/waggle\n" in unit.read(), "the unit does not wait")
    node = idle_nodes(context, 1).nodes[0]
    table = os.path.join(context.scratch.dir("etc"), "fstab")
    with open(table, "w") as file:
        file.write(f"# disks\n/dev/root / ext4 defaults 0 1\nLABEL=cache {node.config['node']['data_dir']}/ xfs nofail 0 2\n")
    needs_mounts()
    if not os.path.exists("/etc/fstab"):
        raise Skip("needs /etc/fstab")
    private = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/fstab && exec "$@"', table]
    context.scratch.prefix = private
    node.start().wait_ready()
    expect_diagnosis(doctor(context, node)[1], "data_dir", "fail", ["not mounted"], ["RequiresMountsFor"])
    node.stop()
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", node.config["node"]["data_dir"]], check=True, timeout=30)
    node.start().wait_ready()
    expect("data_dir" not in doctor(context, node)[1], "doctor complains about a mounted disk")
