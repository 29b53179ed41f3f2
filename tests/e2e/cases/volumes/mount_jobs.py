"""Mount jobs and volumes: shared downloads, admission, results, cancellation, and pod deletion."""

import concurrent.futures
import os
import shutil
import signal
import subprocess

from harness.clients.hub_clients import hashes_in, hashes_of, model_files
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.operations.commands import cached, finish, hashes, restart, run, run_json, start, start_nodes
from harness.operations.csi_client import NOT_FOUND, OK, UNAVAILABLE, CsiDriver
from harness.origins.image import MIB
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.needs import needs_mounts
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store
from harness.servers.objects import start_nodes as start_object_nodes

from .mount import MODEL, blob_path, mounts, sha256s, start_with_model

SOURCE = {"source": MODEL}


def jobs(node):
    return run_json(node, "jobs")["jobs"]


def states(node):
    return [job["state"] for job in node.api("warm")["images"]]


def volumes(node):
    path = f"{node.config['node']['data_dir']}/volumes"
    return os.listdir(path) if os.path.exists(path) else []


@case("a model that fits the quota but not the disk fails before its download, and evicts nothing")
def _(context):
    needs_mounts()
    hub, disk = MockHub(context.scratch), context.scratch.dir("disk")
    small = hub.add("org/model", model_files())
    hub.add("org/large", {f"{shard}.bin": Lfs(os.urandom(8 * MIB)) for shard in range(4)})
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=40m", "tmpfs", disk], check=True)
    (node,) = start_nodes(context, hub, hub.config(), {"node": {"data_dir": f"{disk}/data"},
                                                       "cache": {"max_bytes": "38MiB", "min_free": "16MiB"}})
    run(node, "warm", MODEL)
    problem = run(node, "mount", "hf:org/large", context.scratch.dir("large"), status=1).stderr
    expect("cache.min_free" in problem and "32.0 MiB" in problem, problem)
    expect(hub.file_bytes() == small.size() and hashes(small) <= cached(node), "it has downloaded or evicted")


@case("eight mounts of one prefix write one copy in a cache of four times its size, also to the same directory")
def _(context):
    needs_mounts()
    store = Store(context.scratch)
    files = {name: store.put(f"m/{name}", os.urandom(12 * MIB)) for name in "ab"}
    node = start_object_nodes(context, 1, store, {"cache": {"max_bytes": "96MiB"}}).nodes[0]
    directories = [context.scratch.dir(f"pod{pod}") for pod in range(8)]
    store.relay.hold(after_bytes=MIB)
    commands = [start(context, node, "mount", f"s3://{BACKED}/m/", path) for path in (*directories[:1] * 3, *directories)]
    wait_for(lambda: states(node) == ["fetching"] * 8, 60, "all are fetching")
    store.relay.hold(None)
    for command in commands:
        finish(command)
    expect_equal(len({os.stat(f"{path}/a").st_ino for path in directories}), 1, "the copies")
    expect_equal(hashes_in(directories[0]), sha256s(files), "the files")
    run(node, "umount", directories[0])
    expect_equal(os.listdir(directories[0]), [], "what is left after one umount")
    expect_equal(run_json(node, "umount", directories[0], status=1)["state"], "failed", "a second umount")


@case("kubelet's next call gets the result of a job that ended between two calls")
def _(context):
    hub, repo, (node,) = start_with_model(context)
    driver, target, first = CsiDriver(context.scratch, node), f"{context.scratch.dir('pod')}/mount", hashes_of(repo)
    hub.hold_after(MIB)
    expect_equal(driver.publish(target, SOURCE, seconds=3)[0], UNAVAILABLE, "the first call")
    hub.release()
    wait_for(lambda: states(node) == ["done"], 30, "the job ends")
    repo.commit(model_files())
    expect_equal(driver.publish(target, SOURCE), (OK, ""), "the second call")
    expect_equal((states(node), hashes_in(target), jobs(node)), (["done"], first, []), "the jobs and the files")
    expect_equal(driver.publish(target + "2", {"source": "hf:org/absent"})[0], NOT_FOUND, "a missing source")


@case("a deleted pod, Ctrl-C and `jobs cancel` end a job and its holds, and a warm outlasts its command")
def _(context):
    hub, repo, (node,) = start_with_model(context)
    driver, target = CsiDriver(context.scratch, node), f"{context.scratch.dir('pod')}/mount"
    hub.hold_beyond(MIB)
    expect_equal(driver.publish(target, SOURCE, seconds=3)[0], UNAVAILABLE, "the call")
    expect_equal(driver.unpublish(target), (OK, ""), "the answer")
    wait_for(lambda: states(node) == ["failed"], 10, "the pod's job ends")
    for words, left in ((("mount", MODEL, target), []), (("warm", MODEL), ["warm"])):
        command = start(context, node, *words)
        wait_for(lambda: [job["state"] for job in jobs(node)] == ["fetching"], 30, "the job is listed")
        command.send_signal(signal.SIGINT)
        finish(command, -signal.SIGINT)
        expect_equal([job["verb"] for job in jobs(node)], left, "the jobs after Ctrl-C")
    expect(MODEL in run(node, "jobs").stdout, "the table")
    job = jobs(node)[0]["id"]
    run(node, "jobs", "cancel", job)
    run(node, "jobs", "cancel", job, status=1)
    wait_for(lambda: not cached(node, "pinned") and not any(swarm["readers"] for swarm in node.api("swarms")["swarms"]),
             30, "nothing is held or read")
    expect_equal(driver.publish(target, SOURCE, seconds=3)[0], UNAVAILABLE, "the call of a second pod")
    hub.release()
    wait_for(lambda: states(node)[-1] == "done", 30, "its job ends")
    driver.unpublish(target)
    wait_for(lambda: not volumes(node) and not jobs(node), 10, "the volume that nobody came for is removed")
    run(node, "rm", MODEL)
    expect_equal(hashes(repo) & cached(node), set(), "the files after rm")


@case("the room of a canceled download goes to the job that waits for it")
def _(context):
    hub, _, (node,) = start_with_model(context, config={"cache": {"max_bytes": "32MiB"}})
    for name in ("first", "second"):
        hub.add(f"org/{name}", {"weights": Lfs(os.urandom(20 * MIB))})
    hub.hold_beyond(MIB)
    first = start(context, node, "mount", "hf:org/first", context.scratch.dir("first"))
    wait_for(lambda: any(job["have_bytes"] for job in jobs(node)), 30, "the first job has bytes")
    second = start(context, node, "mount", "hf:org/second", context.scratch.dir("second"))
    wait_for(lambda: len(jobs(node)) == 2, 30, "the second job waits")
    first.send_signal(signal.SIGINT)
    finish(first, -signal.SIGINT)
    hub.release()
    finish(second)


@case("volumes are unpublished together, and while waggled is down, and then released")
def _(context):
    hub, _, (node,) = start_with_model(context)
    hub.add("org/adapter", model_files())
    driver = CsiDriver(context.scratch, node)
    pods = 110 if os.environ.get("WAGGLE_SOAK") else 12
    first, second, *others = (f"{context.scratch.dir('pods', str(pod), 'volumes', 'kubernetes.io~csi', 'm')}/mount"
                              for pod in range(pods))
    attributes = {**SOURCE, "layout": "hf-cache", "with": "hf:org/adapter\n"}
    for target in (first, second, *others):
        answer = driver.publish(target, {**attributes, "offline": str(target != first)}, readonly=target in others[::2])
        expect_equal(answer, (OK, ""), target)
    expect_equal(sorted(os.listdir(second)), ["models--org--adapter", "models--org--model"], "the repositories")
    with concurrent.futures.ThreadPoolExecutor(pods) as pool:
        expect_equal(set(pool.map(driver.unpublish, others)), {(OK, "")}, "the answers")
    wait_for(lambda: set(mounts(node)) == {first, second}, 30, "their volumes are released")
    for target in (first, second):
        node.stop()
        expect_equal(driver.unpublish(target), (OK, ""), "the answer without waggled")
        if target == second:
            driver.process.kill()
        restart([node])
        if target == second:
            CsiDriver(context.scratch, node)
        wait_for(lambda target=target: target not in mounts(node), 30, "the volume is released")
    wait_for(lambda: not volumes(node), 10, "no tree is left")


@case("a volume is unpublished on a kernel without statx")
def _(context):
    if not shutil.which("strace"):
        raise Skip("run dev.d/build/setup.sh trace")
    _, _, (node,) = start_with_model(context)
    driver = CsiDriver(context.scratch, node, ("strace", "-f", "-e", "trace=statx", "-e", "inject=statx:error=ENOSYS"))
    target = f"{context.scratch.dir('pod')}/mount"
    expect_equal([driver.publish(target, SOURCE), driver.unpublish(target)], [(OK, "")] * 2, "the answers")


@case("an overlay volume stays marked as damaged after its blob is fetched again and waggled restarts")
def _(context):
    _, repo, (node,) = start_with_model(context)
    driver, target = CsiDriver(context.scratch, node), f"{context.scratch.dir('pod')}/mount"
    expect_equal(driver.publish(target, SOURCE, readonly=False), (OK, ""), "the answer")
    with open(blob_path(node, repo.files()["model.safetensors"]), "r+b") as file:
        file.write(b"damaged")
    run(node, "verify", status=1)
    expect_equal(mounts(node)[target]["damaged_files"], 1, "the mark")
    run(node, "warm", MODEL)
    restart([node])
    expect_equal((mounts(node)[target]["damaged_files"], node.metrics().total("waggle_mounts_damaged")), (1, 1), "afterwards")
