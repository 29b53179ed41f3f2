"""What mounts cost on the disk and at the origin."""

import os
import pathlib

from harness.clients.hub_clients import hashes_in, hashes_of, in_background, model_files
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.nodes.cluster import merged
from harness.operations.commands import restart, run, run_json, start_nodes
from harness.operations.csi_client import OK, CsiDriver
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_mounts
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store, s3
from harness.servers.objects import start_nodes as start_object_nodes

from .mount import MODEL, sha256s, start_with_model

PREFIX = f"s3://{BACKED}/m/"


def stored_mib(node):
    """Whole MiB in the data directory and on the disks. A hard link counts once."""
    try:
        files = [path.lstat() for directory in node.directories() for path in pathlib.Path(directory).rglob("*")
                 if not path.is_dir()]
    except FileNotFoundError:
        return None
    return sum({file.st_ino: file.st_blocks * 512 for file in files}.values()) // MIB


def start_with_objects(context, config=None):
    needs_mounts()
    store = Store(context.scratch)
    contents = {"a": os.urandom(17 * MIB), "sub/zeros": bytes(16 * MIB) + b"end", "small": b"text", "empty": b""}
    files = {name: store.put(f"m/{name}", content) for name, content in contents.items()}
    return store, files, start_object_nodes(context, 2, store, config).nodes


@case("mounted objects lie on the disk once, serve peers and clients after a restart, and damage does not spread")
def _(context):
    store, files, (first, second) = start_with_objects(context)
    directories = [context.scratch.dir(name) for name in ("first", "second")]
    run(first, "mount", PREFIX, directories[0])
    wait_for(lambda: stored_mib(first) == 33, 20, "the segments are gone")
    restart([first, second])
    before = store.relay.sent_bytes()
    expect(s3(first).read(BACKED, "m/a") == files["a"], "a client's bytes")
    run(second, "mount", PREFIX, directories[1])
    expect_equal(hashes_in(directories[1]), sha256s(files), "the peer's files")
    expect(store.relay.sent_bytes() - before < MIB, "the store has sent an object again")
    run(second, "umount", directories[1])
    run(second, "rm", PREFIX)
    wait_for(lambda: stored_mib(second) == 0, 20, "rm frees the files")
    digest = sha256s(files)["a"]
    with open(f"{first.config['node']['data_dir']}/blobs/sha256/{digest[:2]}/{digest}", "r+b") as file:
        file.seek(9 * MIB)
        file.write(b"damaged")
    expect(s3(second).read(BACKED, "m/a") == files["a"], "the bytes of a damaged holder")


@case("pinned objects stay pinned as mounted files, and another node mounts them with --offline")
def _(context):
    store, files, (first, second) = start_with_objects(context, {"cache": {"max_bytes": "64MiB"}})
    directory = context.scratch.dir("model")
    run(first, "warm", "--pin", PREFIX)
    run(first, "mount", PREFIX, directory)
    run(first, "umount", directory)
    wait_for(lambda: stored_mib(first) == 33, 20, "the segments are gone")
    restart([first, second])
    for number in range(3):
        store.put(f"other{number}", os.urandom(16 * MIB))
        run(first, "warm", f"s3://{BACKED}/other{number}")
    store.put("m/a", b"a later version")
    before = len(store.relay.requests)
    run(second, "mount", PREFIX, directory, "--offline")
    expect_equal((hashes_in(directory), len(store.relay.requests)), (sha256s(files), before), "the files and requests")


@case("--offline takes this node's pin once the node of a later pin has unpinned it, or has left")
def _(context):
    _, repo, (first, second) = start_with_model(context, 2)
    run(first, "warm", "--pin", MODEL)
    pinned, directory = repo.resolve(), context.scratch.dir("model")

    def offline_version():
        return run_json(first, "mount", MODEL, directory, "--offline", "--replace")["version"]

    repo.commit(model_files())
    run(second, "warm", "--pin", MODEL)
    expect_equal(offline_version(), repo.resolve(), "the later pin")
    run(second, "unpin", MODEL)
    wait_for(lambda: offline_version() == pinned, 20, "the remaining pin counts", 0.5)
    repo.commit(model_files())
    run(second, "warm", "--pin", MODEL)
    second.stop()
    wait_for(lambda: first.alive_members() == 1, 20, "the node has left")
    expect_equal(offline_version(), pinned, "the pin of the remaining node")


@case("objects mount in a cache that is hardly larger than they are, and serve a peer from there")
def _(context):
    store, files, nodes = start_with_objects(context, {"cache": {"max_bytes": "36MiB"}})
    for node in nodes:
        before = store.relay.sent_bytes()
        run(node, "mount", PREFIX, context.scratch.dir(node.name, "model"))
        expect_equal(hashes_in(context.scratch.dir(node.name, "model")), sha256s(files), "the files")
    expect(store.relay.sent_bytes() - before < MIB, "the store has sent an object again")


@case("below a lowered quota, a commit that changes only a README can be mounted, and one with new weights cannot")
def _(context):
    hub, _, (node,) = start_with_model(context)
    weights = {"weights": Lfs(os.urandom(20 * MIB))}
    repo = hub.add("org/large", weights)
    run(node, "mount", "hf:org/large", context.scratch.dir("first"))
    node.change_config({"cache": {"max_bytes": "16MiB"}})
    restart([node])
    repo.commit({**weights, "README.md": b"news"})
    run(node, "mount", "hf:org/large", context.scratch.dir("second"))
    expect_equal(hashes_in(context.scratch.dir("second")), hashes_of(repo), "the files")
    expect("the cache is full" in run(node, "mount", MODEL, context.scratch.dir("third"), status=1).stderr, "new weights")


@case("a mount of a folder or a file lists only that, works in an outage, and does not pass for the whole repository")
def _(context):
    hub, _, (first, second) = start_with_model(context, 2)
    wanted = {"z dir/a": b"one", "z dir/deep/b": b"two"}
    hub.add("org/wide", {**{f"other/{number}": b"x" for number in range(200)}, **wanted})
    hub.page_size = 10
    for node in (first, second):
        for number, path in enumerate(("z dir", "z dir/a")):
            directory = context.scratch.dir(node.name, str(number))
            run(node, "mount", f"hf:org/wide/{path}", directory)
            expect_equal(hashes_in(directory), sha256s({k: v for k, v in wanted.items() if k.startswith(path)}), path)
        if node is first:
            expect(sum("/tree/" in request.path for request in hub.requests) <= 4, "the whole tree was listed")
            hub.stop()
    run(second, "mount", "hf:org/wide", context.scratch.dir("whole"), "--offline", status=1)


@case("a pod's files get the label of containers where the cache has SELinux labels")
def _(context):
    _, repo, (node,) = start_with_model(context)
    os.setxattr(node.config["node"]["data_dir"], "security.selinux", b"system_u:object_r:var_lib_t:s0\0")
    driver = CsiDriver(context.scratch, node)
    for readonly in (True, False):
        target = f"{context.scratch.dir(str(readonly))}/mount"
        expect_equal(driver.publish(target, {"source": MODEL}, readonly=readonly), (OK, ""), "the answer")
        labels = {os.getxattr(f"{target}/{path}", "security.selinux") for path in ("", *repo.files())}
        expect_equal(labels, {b"system_u:object_r:container_file_t:s0\0"}, "the labels")


@case("a node keeps the shards of a model of twice the quota until a node that is behind has them")
def _(context):
    hub, target = MockHub(context.scratch), context.scratch.dir
    repo = hub.add("org/model", {f"{number}.bin": Lfs(os.urandom(4 * MIB)) for number in range(8)})
    nodes = start_nodes(context, hub, merged(hub.config(), {"cache": {"max_bytes": "16MiB"}}),
                        {}, {}, {"transfer": {"max_download": 8 * MIB}})
    hub.hold_after(MIB)
    commands = [in_background(run, node, "warm", MODEL, "--to", f"{target(node.name, 'models')}/m") for node in nodes]
    wait_for(lambda: all([job["state"] for job in node.api("warm")["images"]] == ["fetching"] for node in nodes), 30, "all fetch")
    hub.release()
    for node, command in zip(nodes, commands, strict=True):
        command.result()
        expect(hashes_of(repo).items() <= hashes_in(f"{target(node.name, 'models')}/m").items(), "the files")
    print(f"  the Hub sent {hub.file_bytes() / repo.size():.3f} times the model")
    expect_equal([name for name, file in repo.files().items() if hub.file_bytes(file) >= 2 * file.size], [], "sent twice")
