"""What publications and their mounts take of the disk, the quota and the job slots."""

import os
import pathlib
import shutil
import subprocess

from harness.buckets.machine_faults import SmallDisk
from harness.clients.basic import HOST
from harness.clients.hub_clients import IS_SOAK
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_registry import MockRegistry
from harness.nodes.cluster import merged
from harness.operations.commands import cached, finish, restart, run, start
from harness.operations.trees import User, describe_tree, write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import LOCAL, create_local_bucket, keys_config, s3

from .publish_users import NAME, start_with_users


def disk_bytes(node):
    usage = subprocess.run(["du", "-sB1", node.config["node"]["data_dir"]], capture_output=True, check=False)
    return int(usage.stdout.split()[0])


def labels(context, label):
    return write_tree(context.scratch.dir(label), {f"{number}.txt": f"{label} {number}".encode() for number in range(4000)})


@case("tiny files count by their blocks against a user's quota, and `get` needs none")
def _(context):
    _, (node,), alice, _ = start_with_users(context, 1, {"cache": {"max_user_bytes": "2MiB"}})
    alice.run(node, "publish", labels(context, "a"), NAME)
    expect("cache.max_user_bytes" in alice.run(node, "mount", NAME, "mount", status=1).stderr, "the advice")
    alice.run(node, "get", NAME, "-o", "copy")
    expect(disk_bytes(node) < 2 * MIB, f"the node has {disk_bytes(node)} bytes")


@case("mounts of tiny files leave cache.min_free, and a previous tree gives way to them")
def _(context):
    cluster = context.idle_cluster(MockRegistry(context.scratch), 1)
    (node,), place = cluster.nodes, context.scratch.path
    SmallDisk(context.scratch, node, 56 * MIB)
    node.change_config({"cache": {"min_free": "16MiB"}})
    cluster.start()
    for label in "abc":
        run(node, "publish", labels(context, label), f"waggle://{label}")
    for label in "abc":
        run(node, "mount", f"waggle://{label}", f"{place}/first", "--replace")
    run(node, "mount", "waggle://a", f"{place}/second")
    expect("cache.min_free" in run(node, "mount", "waggle://b", f"{place}/third", status=1).stderr, "the advice")
    run(node, "mount", "waggle://a", f"{place}/third")
    expect(shutil.disk_usage(node.config["node"]["data_dir"]).free >= 16 * MIB, "the disk is too full")


@case("further mounts of an environment share its files, also when they begin at once, and outlast the first")
def _(context):
    _, (node,), alice, bob = start_with_users(context, 1)
    scale = 32 if IS_SOAK else 1  # 1 GiB in 26,000 files
    files = {f"site/{number // 10}/{number}.py": os.urandom(10_000) for number in range(810 * scale)}
    source = write_tree(context.scratch.dir("source"), files)
    for number in range(3 * scale):
        os.chmod(f"{write_tree(source, {f'{number}.so': os.urandom(8 * MIB)})}/{number}.so", 0o755)
    size = 32 * MIB * scale
    alice.run(node, "publish", source, NAME, "--public")
    before, places = disk_bytes(node), [context.scratch.dir(f"mount{number}") for number in range(3)]
    for command in [start(context, node, "mount", NAME, place) for place in places]:
        finish(command)
    first = disk_bytes(node)
    bob.run(node, "mount", NAME, "mount")
    further = disk_bytes(node) - first
    print(f"  three mounts add {(first - before) / size:.1%} of the files' size, and a further one {further / size:.1%}")
    expect(first - before < size / 2 and further <= size * 0.05, "the files are copied")
    for place in places:
        run(node, "umount", place)
    expect(describe_tree(f"{bob.home}/mount") == describe_tree(source), "the last mount's files")


@case("a large program is not copied and runs at once, each version has its own modes, and a large .py file keeps its time")
def _(context):
    _, (first, second), alice, _ = start_with_users(context, 2, {"cache": {"max_user_bytes": "10MiB"}})
    program = pathlib.Path("/bin/true").read_bytes() + os.urandom(6 * MIB)
    source = write_tree(context.scratch.dir("source"), {"true": program, "large.py": b"#" * 300_000})
    os.chmod(f"{source}/true", 0o755)
    os.utime(f"{source}/large.py", (10**9, 10**9))
    alice.run(first, "publish", source, NAME)
    run(first, "mount", NAME, f"{alice.home}/roots")
    expect_equal(int(os.stat(f"{alice.home}/roots/large.py").st_mtime), 10**9, "the time that its bytecode has")
    alice.run(second, "mount", NAME, "mount")
    expect_equal(alice.execute("mount/true").returncode, 0, "the program's status")
    plain = write_tree(context.scratch.dir("plain"), {"one": program, "two": program})
    run(first, "publish", plain, "waggle://plain")
    run(second, "mount", "waggle://plain", f"{alice.home}/plain")
    expect_equal([describe_tree(f"{alice.home}/{name}") for name in ("mount", "plain")],
                 [describe_tree(source), describe_tree(plain)], "the files")


@case("after --replace the previous tree stays until the next switch, an eviction or umount, also across a restart")
def _(context):
    _, (first, second), alice, _ = start_with_users(context, 2, {"cache": {"max_bytes": "16MiB", "max_user_bytes": "100%"}})

    def switch():
        source = write_tree(context.scratch.dir("source"), {"shard": os.urandom(4 * MIB), "step": os.urandom(8)})
        alice.run(first, "publish", source, NAME, "--keep", "1")
        alice.run(second, "mount", NAME, "mount", "--replace")
        return os.path.realpath(f"{alice.home}/mount"), describe_tree(source)

    versions = [switch(), switch()]
    restart([first, second])
    expect_equal([describe_tree(path) for path, _ in versions], [files for _, files in versions], "the last two versions")
    expect_equal(len(alice.json(second, "mount")["mounts"]), 1, "the mounts")
    versions.append(switch())
    expect_equal([os.path.exists(path) for path, _ in versions], [False, True, True], "the trees")
    run(second, "publish", write_tree(context.scratch.dir("other"), {"large": os.urandom(11 * MIB)}), "waggle://other")
    wait_for(lambda: not os.path.exists(versions[1][0]), 20, "the previous tree has made room")
    run(second, "rm", "waggle://other")
    switch()
    alice.run(second, "umount", "mount")
    expect_equal(os.listdir(f"{second.config['node']['data_dir']}/volumes"), [], "what is left")


@case("users who fill their job slots leave an operator's free")
def _(context):
    hub, (node,), alice, _ = start_with_users(context, 1)
    hub.add("org/model", {"weights": Lfs(os.urandom(4 * MIB))})
    hub.add("org/small", {"config.json": b"{}"})
    hub.hold_beyond(MIB)
    users = [User(context.scratch, 2000 + number) for number in range(4)]
    statuses = [user.status_of(node, "POST", "commands?verb=warm&what=hf:org/model") for user in [*users * 16, alice]]
    expect_equal([status // 100 for status in statuses], [2] * 64 + [4], "the users' answers")
    run(node, "warm", "hf:org/small")
    hub.release()


def start_with_layers(context, disk_size=None):
    """A node with room for 24 MiB, of which an image takes 6."""
    registry = MockRegistry(context.scratch)
    config = merged(keys_config(context.scratch), {"cache": {"max_bytes": "24MiB"}, "objects": {"replicas": 1}})
    cluster = context.idle_cluster(registry, 1, config)
    if disk_size:
        SmallDisk(context.scratch, cluster.nodes[0], disk_size)
    create_local_bucket(cluster.start().nodes)
    context.image(registry, *[2 * MIB] * 3)
    run(cluster.nodes[0], "warm", f"{HOST}/team/app:v1")
    return cluster.nodes[0], cached(cluster.nodes[0])


@case("a PUT that cannot fit evicts nothing, and one that has to evict works without cache.min_free")
def _(context):
    node, layers = start_with_layers(context, 24 * MIB)
    expect_equal(s3(node).request("PUT", f"/{LOCAL}/large", body=os.urandom(30 * MIB)).status // 100, 5, "the status")
    expect_equal(layers - cached(node), set(), "the evicted blobs")
    content = os.urandom(21 * MIB)
    pathlib.Path(node.config["node"]["data_dir"], "unmeasured").write_bytes(bytes(MIB))
    s3(node).put(LOCAL, "fits", content)


@case("a next version that cannot fit evicts nothing, and one that rewrites its files unchanged fits")
def _(context):
    node, layers = start_with_layers(context)
    files = {f"{number}.bin": os.urandom(2 * MIB) for number in range(7)}
    run(node, "publish", write_tree(context.scratch.dir("source"), files), NAME)
    changed = write_tree(context.scratch.dir("changed"), {name: os.urandom(2 * MIB) for name in files})
    expect("the cache is full" in run(node, "publish", changed, NAME, status=1).stderr, "the advice")
    expect_equal(layers - cached(node), set(), "the evicted blobs")
    source = write_tree(context.scratch.dir("source"), {**files, "3.bin": os.urandom(2 * MIB)})
    run(node, "publish", source, NAME, "--all")
    run(node, "get", NAME, "-o", context.scratch.dir("copy"))
    expect_equal(describe_tree(context.scratch.dir("copy")), describe_tree(source), "the files")


@case("get and --to keep unchanged files, and two versions that are written at once do not mix")
def _(context):
    root = context.scratch.dir("copies")
    _, (node,), _, _ = start_with_users(context, 1, {"cluster": {"warm_directories": [root]}})
    same, trees = {"same": os.urandom(MIB), "small": b"same", "twin": b"same"}, []
    for label in "ab":
        source = write_tree(context.scratch.dir(label), {**same, **{f"d/{number}": os.urandom(9000) for number in range(500)}})
        run(node, "publish", source, f"waggle://{label}", "--public")
        trees.append(describe_tree(source))
    for verb, option in (("get", "-o"), ("warm", "--to")):
        run(node, verb, "waggle://a", option, f"{root}/{verb}")
        opened = [os.open(f"{root}/{verb}/{name}", os.O_RDONLY) for name in same]
        for command in [start(context, node, verb, f"waggle://{label}", option, f"{root}/{verb}") for label in "baba"]:
            finish(command)
        expect(describe_tree(f"{root}/{verb}") in trees, f"{verb} has mixed the versions")
        expect_equal([os.fstat(file).st_nlink for file in opened], [1] * len(same), f"{verb}: the links of the unchanged files")
        for file in opened:
            os.close(file)
