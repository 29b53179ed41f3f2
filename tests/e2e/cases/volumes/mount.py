"""`waggle mount`, `umount` and `warm --mount`."""

import errno
import hashlib
import mmap
import os
import pathlib
import shutil
import signal
import subprocess

from harness.clients.basic import HOST, http_get
from harness.clients.hub_clients import HubClient, file_url, hashes_in, hashes_of, model_files
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import MockRegistry
from harness.nodes.cluster import merged
from harness.operations.artifacts import MODELPACK, ORAS, make_artifact
from harness.operations.commands import cached, hashes, restart, run, run_json, start_nodes
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_mounts
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store
from harness.servers.objects import start_nodes as start_object_nodes

MODEL = "hf:org/model"
WITHOUT_RIGHT_TO_MOUNT = ("setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin")


def start_with_model(context, count=1, config=None):
    needs_mounts()
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files(3 * MIB))
    return hub, repo, start_nodes(context, hub, merged(hub.config(revalidate="10ms"), config or {}), *[{}] * count)


def blob_path(node, file):
    return pathlib.Path(node.config["node"]["data_dir"], "blobs", "sha256", file.sha256[:2], file.sha256)


def mounts(node):
    return {mount["directory"]: mount for mount in run_json(node, "mount")["mounts"]}


def sha256s(files):
    return {path: hashlib.sha256(content).hexdigest() for path, content in files.items()}


def expect_read_only(directory, name):
    for path, flags in ((name, os.O_WRONLY), ("new", os.O_WRONLY | os.O_CREAT)):
        try:
            os.close(os.open(os.path.join(directory, path), flags))
        except OSError as error:
            expect_equal(error.errno, errno.EROFS, f"the error of writing {path}")
        else:
            raise AssertionError(f"{directory}/{path} is writable")


@case("a mount is read-only, shares the cache's files, and outlasts kill -9, rm, gc and a full cache")
def _(context):
    hub, repo, (node,) = start_with_model(context, config={"cache": {"max_bytes": "12MiB"}})
    first, second = (f"{context.scratch.path}/new/{name}" for name in ("a b", "second"))
    mounted = run_json(node, "mount", MODEL, first)
    expect_equal((mounted["kind"], mounted["version"], mounted["bytes"]), ("bind", repo.resolve(), repo.size()), "the mount")
    run(node, "mount", MODEL, first)
    run(node, "mount", "huggingface.co/org/model/tree/main", second + "/", "--exclude", "onnx/")
    expect_equal((hashes_in(first), hub.file_bytes()), (hashes_of(repo), repo.size()), "the files, and the Hub's bytes")
    expect_equal(set(hashes_in(second)), {path for path in repo.files() if "onnx" not in path}, "the selected files")
    expect_read_only(first, "config.json")
    weights = repo.files()["model.safetensors"]
    for directory in (first, second):
        expect(os.path.samefile(f"{directory}/model.safetensors", blob_path(node, weights)), "the file is a copy")

    with open(f"{first}/model.safetensors", "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as mapped:
        node.kill9()
        restart([node])
        expect_equal(set(mounts(node)), {first, second}, "the mounts after a restart")
        expect("is mounted at" in run(node, "rm", MODEL, status=1).stderr, "rm of the name")
        expect("is mounted" in run(node, "rm", weights.sha256, status=1).stderr, "rm of the digest")
        run(node, "gc")
        other = hub.add("org/other", {f"{number}.bin": Lfs(os.urandom(4 * MIB)) for number in range(4)})
        for path in other.files():
            expect_equal(http_get(file_url(node.huggingface, other, path)).status, 200, path)
        expect(hashes(repo) <= cached(node) and not hashes(other) <= cached(node), "what was evicted")
        expect("is in use" in run(node, "umount", first, status=1).stderr, "umount of a busy directory")
        expect_equal((hashlib.sha256(mapped).hexdigest(), hashes_in(first)), (weights.sha256, hashes_of(repo)), "the bytes")

    run(node, "umount", first)
    expect_equal((os.listdir(first), list(mounts(node))), ([], [second]), "after umount")
    node.kill9()
    subprocess.run(["umount", second], check=True)  # as a reboot does
    node.start().wait_ready()
    run(node, "rm", MODEL)
    expect_equal((mounts(node), hashes(repo) & cached(node)), ({}, set()), "after the last mount")
    expect_equal(os.listdir(f"{node.config['node']['data_dir']}/volumes"), [], "what is left of the trees")


@case("without the right to mount DIR is a link; a directory in use is refused; hf-cache serves huggingface_hub offline")
def _(context):
    hub, repo, (node,) = start_with_model(context)
    link, full = f"{context.scratch.path}/cache", context.scratch.dir("full")
    pathlib.Path(full, "mine").write_text("kept")
    expect("not empty" in run(node, "mount", MODEL, full, status=1).stderr, "a directory with files")
    expect("not a directory" in run(node, "mount", MODEL, f"{full}/mine", status=1).stderr, "a file")
    expect("not a mount" in run(node, "umount", full, status=1).stderr, "umount of a plain directory")
    run(node, "mount", MODEL, status=2)
    expect_equal((hub.file_bytes(), os.listdir(full)), (0, ["mine"]), "after the refusals")

    run(node, "mount", MODEL, link, "--layout", "hf-cache", prefix=WITHOUT_RIGHT_TO_MOUNT)
    expect(os.path.islink(link) and mounts(node)[link]["kind"] == "link", "it is no link")
    expect_equal({path.stat().st_mode & 0o777 for path in pathlib.Path(link + "/").rglob("*")}, {0o555, 0o444}, "the modes")
    client = HubClient(context.scratch, "2", node.huggingface, HF_HUB_CACHE=link, HF_HUB_OFFLINE="1")
    client.expect_snapshots(repo)
    repo.commit(model_files())
    expect("already shows" in run(node, "mount", MODEL, link, "--layout", "hf-cache", status=1).stderr, "another commit")
    os.remove(link)
    expect_equal(mounts(node), {}, "the mounts once the link is deleted")


@case("other users can follow a link, but cannot enter the volume of a bind mount, whose name every mount table shows")
def _(context):
    _, _, (node,) = start_with_model(context)
    for directory in (context.scratch.path, node.home, node.config["node"]["data_dir"]):
        os.chmod(directory, 0o751)
    for name, prefix, is_readable in (("link", WITHOUT_RIGHT_TO_MOUNT, True), ("bind", (), False)):
        tree = run_json(node, "mount", MODEL, f"{context.scratch.path}/{name}", prefix=prefix)["path"]
        done = subprocess.run(["cat", f"{tree}/config.json"], user=65534, group=65534, extra_groups=[],
                              capture_output=True, check=False)
        expect_equal(done.returncode == 0, is_readable, f"whether another user reads the volume of the {name}")


def start_container(context, directory):
    """Binds the directory in a mount namespace of its own, as `docker run -v` does. Returns the process and its view."""
    inner = context.scratch.dir("container")
    process = context.scratch.start("container", [
        "unshare", "--mount", "--propagation", "private", "sh", "-ec",
        'mount --bind "$0" "$1"; [ -L "$0" ] || umount "$0"; cd "$1"; exec sleep 200', directory, inner])
    view = f"/proc/{process.pid}/cwd/"
    wait_for(lambda: os.path.exists(view + "config.json"), 10, "the container has the files")
    return process, view


@case("the files stay while a container or a second bind mount shows them, also where waggled cannot see that")
def _(context):
    _, repo, (node,) = start_with_model(context)
    directory, second = context.scratch.dir("model"), context.scratch.dir("second")
    for end in (lambda: run(node, "umount", directory), lambda: subprocess.run(["umount", directory], check=True)):
        run(node, "mount", MODEL, directory)
        container, view = start_container(context, directory)
        end()
        expect_equal((list(mounts(node)), hashes_in(view)), ([directory], hashes_of(repo)), "the container's files")
        container.kill()
        wait_for(lambda: not mounts(node), 10, "the volume is released")

    run(node, "mount", MODEL, directory)
    subprocess.run(["mount", "--bind", directory, second], check=True)
    expect("only shows the mount" in run(node, "umount", second, status=1).stderr, "umount of the second mount")
    expect(run_json(node, "umount", directory)["kept"], "umount does not say that the files are kept")
    expect_equal((mounts(node)[directory]["kind"], hashes_in(second)), ("detached", hashes_of(repo)), "the second mount")
    subprocess.run(["umount", second], check=True)
    expect_equal(mounts(node), {}, "the mounts after the last one")

    node.stop()
    prefix, context.scratch.prefix = context.scratch.prefix, ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
    node.start().wait_ready()
    context.scratch.prefix = prefix
    run(node, "mount", MODEL, directory, prefix=WITHOUT_RIGHT_TO_MOUNT)
    container, view = start_container(context, directory)
    expect(f"process {container.pid} " in run(node, "umount", directory).stderr, "umount names the container")
    expect_equal((list(mounts(node)), hashes_in(view)), ([directory], hashes_of(repo)), "with /proc hidden from waggled")
    container.kill()
    run(node, "umount", directory)
    expect_equal(os.listdir(f"{node.config['node']['data_dir']}/volumes"), [], "what is left of the trees")
    os.killpg(node.process.pid, signal.SIGTERM)  # unshare passes on the exit code, but no signal


@case("a repeated mount undoes what root has changed through a link, and get does not write there")
def _(context):
    hub, repo, (node,) = start_with_model(context)
    link = f"{context.scratch.path}/link"
    hub.add("org/other", {"config.json": b"other"})
    run(node, "mount", MODEL, link, prefix=WITHOUT_RIGHT_TO_MOUNT)
    for words in (("get", "hf:org/other", "-o", link + "/"), ("get", "hf:org/other", "-o", link + "/new/sub"),
                  ("get", repo.files()["model.safetensors"].sha256, "-o", link + "/config.json"),
                  ("mount", MODEL, link + "/sub")):
        expect("within a mount" in run(node, *words, status=1).stderr, " ".join(words))
    shutil.rmtree(f"{link}/onnx")
    os.remove(f"{link}/config.json")
    for name in ("config.json", "added"):
        pathlib.Path(link, name).write_bytes(bytes(repo.files()["config.json"].size))
    with open(f"{link}/model.safetensors", "r+b") as file:
        file.write(b"written by root")
    run(node, "mount", MODEL, link, prefix=WITHOUT_RIGHT_TO_MOUNT)
    expect_equal(hashes_in(link + "/"), hashes_of(repo), "the files")
    expect_equal({path.stat().st_mode & 0o777 for path in pathlib.Path(link + "/").rglob("*")}, {0o555, 0o444}, "the modes")


@case("mount warns of a private directory; umount spares the original of a copied link, and removes a link without a volume")
def _(context):
    _, repo, (node,) = start_with_model(context)
    link, copy = context.scratch.dir("link"), f"{context.scratch.path}/copy"
    os.chmod(link, 0o700)
    expect("every user" in run(node, "mount", MODEL, link, prefix=WITHOUT_RIGHT_TO_MOUNT).stderr, "the warning")
    tree = os.readlink(link)
    os.symlink(tree, copy)
    expect("only shows the mount" in run(node, "umount", copy, status=1).stderr, "umount of the copy")
    expect_equal(hashes_in(link + "/"), hashes_of(repo), "the files")
    run(node, "umount", link)
    run(node, "umount", copy)
    os.symlink(tree, link)
    expect("every user" not in run(node, "mount", MODEL, link).stderr, "a warning without a private directory")
    expect_equal((os.path.lexists(copy), hashes_in(link)), (False, hashes_of(repo)), "the copy, and the new mount")


@case("a mount that the cache cannot keep, or that a paused node lacks, fails before its download")
def _(context):
    hub, repo, (node,) = start_with_model(context, config={"cache": {"max_bytes": "12MiB"}})
    hub.add("org/large", {f"{number}.bin": Lfs(os.urandom(4 * MIB)) for number in range(4)})
    directory = context.scratch.dir("model")
    expect("the cache is full" in run(node, "mount", "hf:org/large", directory, status=1).stderr, "a model above the quota")
    run(node, "pause")
    expect("is paused" in run(node, "mount", MODEL, directory, status=1).stderr, "a paused node")
    expect_equal(hub.file_bytes(), 0, "the Hub's bytes")
    run(node, "resume")
    run(node, "warm", MODEL)
    run(node, "pause")
    run(node, "mount", MODEL, directory)
    expect_equal(hashes_in(directory), hashes_of(repo), "a cached model on a paused node")
    expect_equal(node.terminate(15), 0, "the exit code")


@case("a file that was changed in the cache is fetched again before a mount, and replaced under one")
def _(context):
    _, repo, (node, peer) = start_with_model(context, 2)
    weights, directory = repo.files()["model.safetensors"], f"{context.scratch.path}/model"

    def damage():
        with open(blob_path(node, weights), "r+b") as file:
            file.seek(MIB)
            file.write(b"damaged on disk")

    run(node, "warm", MODEL, "--all")
    damage()
    restart([node, peer])
    run(node, "mount", MODEL, directory)
    expect_equal(hashes_in(directory), hashes_of(repo), "the files")
    damage()
    run(node, "verify", status=1)
    wait_for(lambda: hashes_in(directory) == hashes_of(repo), 40, "the file is replaced", every=0.2)
    wait_for(lambda: mounts(node)[directory]["damaged_files"] == 0, 10, "the mount counts as whole")


@case("warm --mount mounts on the selected nodes within cluster.warm_directories, and umount --nodes ends that")
def _(context):
    root, outside = context.scratch.dir("n2", "models"), context.scratch.dir("outside")
    _, repo, (n1, n2) = start_with_model(context, 2)
    states = run_json(n1, "warm", MODEL, "--all", "--mount", f"{root}/sub/m", status=1)["nodes"]
    expect_equal([node["state"] for node in states], ["refused", "done"], "the nodes")
    expect_equal(hashes_in(f"{root}/sub/m"), hashes_of(repo), "the files")
    run(n1, "warm", MODEL, "--nodes", "n2", "--mount", f"{root}/sub/m")
    os.symlink(outside, f"{root}/link")
    for target in (f"{root}/link", f"{root}/link/m", f"{root}/../../outside", root):
        run(n1, "warm", MODEL, "--nodes", "n2", "--mount", target, status=1)
    expect_equal((os.listdir(outside), list(mounts(n2))), ([], [f"{root}/sub/m"]), "what is mounted")
    run(n1, "umount", f"{root}/sub/m", "--nodes", "n2")
    expect_equal((os.listdir(f"{root}/sub/m"), mounts(n2)), ([], {}), "after umount")


@case("artifacts of oras and ModelPack mount; an image of archives and a path that leaves the directory do not")
def _(context):
    needs_mounts()
    registry = MockRegistry(context.scratch)
    (node,) = start_nodes(context, registry, {}, {})
    files = {"config.json": os.urandom(100), "sub/weights.bin": os.urandom(2 * MIB)}
    for repo, kind in (("oras", ORAS), ("modelpack", MODELPACK)):
        registry.push(make_artifact(context.scratch, repo, files, kind), "v1")
        run(node, "mount", f"{HOST}/{repo}:v1", context.scratch.dir(repo))
        expect_equal(hashes_in(context.scratch.dir(repo)), sha256s(files), f"the files of {repo}")
    run(node, "mount", f"{HOST}/oras:v1", context.scratch.dir("part"), "--include", "*.json")
    expect_equal(os.listdir(context.scratch.dir("part")), ["config.json"], "the selected files")
    context.image(registry, MIB)
    registry.push(make_artifact(context.scratch, "evil", {"../escaped": b"x"}), "v1")
    for repo, words in (("team/app", "archives"), ("evil", "not a safe")):
        expect(words in run(node, "mount", f"{HOST}/{repo}:v1", context.scratch.dir("no"), status=1).stderr, repo)
    expect_equal(len(os.listdir(f"{node.config['node']['data_dir']}/volumes")), 2 * 3, "the trees and their records")


@case("the objects below a prefix mount, and a mount keeps its version when they change")
def _(context):
    needs_mounts()
    store = Store(context.scratch)
    node = start_object_nodes(context, 1, store).nodes[0]
    files = {"small": os.urandom(3000), "sub/large": os.urandom(19 * MIB), "empty": b""}
    for path, content in files.items():
        store.direct.put(store.bucket, f"data/{path}", content)
    first, second, third = (context.scratch.dir(name) for name in ("first", "second", "third"))
    for directory in (first, second):
        run(node, "mount", f"s3://{BACKED}/data/", directory)
    expect(os.path.samefile(f"{first}/sub/large", f"{second}/sub/large"), "the second mount is a copy")
    store.direct.put(store.bucket, "data/new", b"new")
    run(node, "mount", f"s3://{BACKED}/data/", third)
    expect_equal((hashes_in(first), hashes_in(third)), (sha256s(files), sha256s({**files, "new": b"new"})), "the files")
