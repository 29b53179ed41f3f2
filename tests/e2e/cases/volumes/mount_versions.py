"""Which version a command gets: slow and absent origins, overwrites, --replace, --offline, --with and --from."""

import concurrent.futures
import os
import pathlib
import threading
import time

from harness.clients.basic import HOST, http_get
from harness.clients.hub_clients import HubClient, file_url, hashes_in, hashes_of, model_files
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub, Response
from harness.mocks.mock_registry import MockRegistry
from harness.nodes.cluster import program
from harness.operations.artifacts import make_artifact
from harness.operations.commands import finish, restart, run, run_json, start, start_nodes
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_mounts, needs_preload
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store
from harness.servers.objects import start_nodes as start_object_nodes

from .mount import MODEL, WITHOUT_RIGHT_TO_MOUNT, expect_read_only, mounts, sha256s, start_with_model


def slow_api(request, proceed):
    if "/revision/" in request.path:
        time.sleep(1.4)  # injected latency, above the Hub timeout for HTTP clients
    return proceed(request)


@case("commands wait for a slow Hub, and say so on every node when they take the last known commit")
def _(context):
    hub, repo, (node, _) = start_with_model(context, 2)
    run(node, "warm", "--pin", MODEL)
    hub.filters.append(slow_api)
    repo.commit(model_files())
    mounted = run_json(node, "mount", MODEL, context.scratch.dir("slow"))
    expect_equal((mounted["version"], mounted.get("warning")), (repo.resolve(), None), "the mount")
    repo.commit(model_files())
    expect_equal(run_json(node, "warm", "--pin", MODEL)["commit"], repo.resolve(), "the pin")
    hub.stop()
    expect("last known" in run(node, "mount", MODEL, context.scratch.dir("down")).stderr, "no warning in an outage")
    for each in run_json(node, "warm", "--all", MODEL)["nodes"]:
        expect("last known" in each["warning"] and not each["problem"], f"the report of {each}")
    expect("warning" not in run_json(node, "warm", f"{MODEL}@{repo.resolve()}"), "a commit cannot be outdated")


@case("an operator gets a commit that is younger than huggingface.revalidate")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    (node,) = start_nodes(context, hub, hub.config(revalidate="1m"), {})
    run(node, "warm", MODEL)
    repo.commit(model_files())
    expect_equal(run_json(node, "warm", MODEL)["commit"], repo.resolve(), "the commit")


@case("the Hub's approval clears a firewall's refusal, and a proxy's web page counts as an outage")
def _(context):
    hub, repo, (node,) = start_with_model(context)
    run(node, "warm", "--pin", MODEL)
    url = file_url(node.huggingface, repo, "config.json")
    hub.filters.append(lambda *_: Response(403, {}, b"blocked"))
    expect_equal(http_get(url).status, 403, "the status behind the firewall")
    hub.filters.clear()
    run(node, "mount", MODEL, context.scratch.dir("first"))
    hub.filters.append(lambda *_: Response(200, {"Content-Type": "text/html"}, b"<html>Sign in</html>"))
    expect("last known" in run(node, "mount", MODEL, context.scratch.dir("second")).stderr, "no warning")
    expect_equal(http_get(url).body, pathlib.Path(context.scratch.dir("first"), "config.json").read_bytes(), "a client's file")


@case("--offline mounts the cluster's pin of a model that the Hub has deleted, and a gated one only with its token")
def _(context):
    hub, repo, (holder, node) = start_with_model(context, 2)
    hub.add("org/gated", model_files(), gated=True, readers={"hf_reader"})
    pinned = hashes_of(repo)
    run(holder, "warm", "--pin", MODEL)
    repo.commit(model_files())
    run(holder, "mount", MODEL, context.scratch.dir("newer"))
    run(holder, "warm", "--pin", "hf:org/gated", token="hf_reader")
    hub.filters.append(lambda *_: Response(404, {"X-Error-Code": "RepoNotFound"}, b""))
    directory, other = context.scratch.dir("model"), context.scratch.dir("other")
    run(node, "mount", MODEL, directory, status=1)
    requests = len(hub.requests)
    run(node, "mount", MODEL, directory, "--offline")
    expect_equal(hashes_in(directory), pinned, "the files")
    expect("no pinned copy" in run(node, "mount", "hf:org/gated", other, "--offline", status=1).stderr, "without the token")
    run(node, "mount", "hf:org/gated", other, "--offline", token="hf_reader")
    expect_equal(hub.requests[requests:], [], "requests to the Hub")


@case("--offline mounts the pinned artifact though its tag has moved, and an outage of the registry gives a warning")
def _(context):
    needs_mounts()
    registry, files, name = MockRegistry(context.scratch), {"weights": os.urandom(MIB)}, f"{HOST}/model:v1"
    registry.push(make_artifact(context.scratch, "model", files), "v1")
    holder, node = start_nodes(context, registry, {}, {}, {})
    expect("warning" not in run_json(holder, "warm", "--pin", name), "a warning while the registry is up")
    registry.push(make_artifact(context.scratch, "newer", {"weights": b"newer"}), "v1", "model")
    run(node, "mount", name, context.scratch.dir("model"), "--offline")
    expect_equal(hashes_in(context.scratch.dir("model")), sha256s(files), "the files")
    registry.stop()
    expect("last known" in run(holder, "warm", name).stderr, "no warning in an outage")


@case("objects that are overwritten during a mount fail it; --offline and a new signature find the mounted version")
def _(context):
    needs_mounts()
    store = Store(context.scratch)
    node = start_object_nodes(context, 1, store).nodes[0]
    name, directory = f"s3://{BACKED}/m/", context.scratch.dir("model")

    def write_checkpoint():
        return {f"{shard:02}": store.put(f"m/{shard:02}", os.urandom(MIB)) for shard in range(24)}

    write_checkpoint()
    store.relay.hold(after_bytes=64 * 1024)
    mounting = start(context, node, "mount", name, directory)
    wait_for(lambda: store.relay.sent_bytes() > 64 * 1024, 30, "the first shards are under way")
    files = write_checkpoint()
    store.relay.hold(None)
    expect("two versions" in finish(mounting, 1) and not os.listdir(directory), "the mount")
    run(node, "mount", name, directory)
    store.put("m-hf/config.json", b"{}")
    expect("m-hf/config.json" in run(node, "warm", name.rstrip("/")).stderr, "no warning of the sibling")
    for seconds in (600, 700):
        run(node, "mount", store.presign("m/00", expires=seconds), context.scratch.dir("url"))
    store.relay.stop()
    run(node, "mount", name, context.scratch.dir("offline"), "--offline")
    expect_equal([hashes_in(directory), hashes_in(context.scratch.dir("offline"))], [sha256s(files)] * 2, "the files")


@case("a slow pin or --replace does not undo a later one, and concurrent ones leave one volume")
def _(context):
    hub, repo, (node,) = start_with_model(context)
    directory = f"{context.scratch.dir('n1', 'models')}/model"
    for words in (("warm", "--pin", MODEL), ("mount", MODEL, directory, "--replace")):
        repo.commit(model_files(3 * MIB))
        hub.hold_beyond(MIB)
        slow = start(context, node, *words)
        wait_for(lambda: [job["state"] for job in node.api("jobs")["jobs"]] == ["fetching"], 30, "the first job fetches")
        repo.commit({"config.json": os.urandom(100)})
        run(node, *words)
        hub.release()
        expect("a later command" in finish(slow, 1), "the slow command's message")
    expect_equal(hashes_in(directory + "/"), hashes_of(repo), "the files")
    names = [hub.add(f"org/{letter}", {letter: b"x"}).name for letter in "abc"]
    for command in [start(context, node, "warm", f"hf:{name}", "--mount", directory, "--replace") for name in names]:
        command.communicate(timeout=60)
    expect_equal(len(run_json(node, "mount")["mounts"]), 1, "the volumes")


@case("a command gets the current commit while the Hub's answer to an earlier one waits for the disk")
def _(context):
    needs_preload()
    hub, repo, (node,) = start_with_model(context)
    run(node, "warm", MODEL)
    node.stop()
    node.start(env={"LD_PRELOAD": program("tests/slow_sync/slow_sync.so")}).wait_ready()
    for options in ((), ("--pin",)):
        commit = repo.commit(model_files())
        start(context, node, "warm", MODEL, *options)
        wait_for(lambda commit=commit: any(commit in request.path for request in list(hub.requests)), 30,
                 "the command lists the current commit")
    node.kill9()


def keep_opening(path, has_ended):
    seen = set()
    while not has_ended.is_set():
        seen.add(path.read_bytes())
    return seen | {path.read_bytes()}


@case("--replace never leaves the path missing, keeps open files, and frees the old version; without it nothing is fetched")
def _(context):
    hub, repo, (node,) = start_with_model(context)
    root = context.scratch.dir("n1", "models")
    for name, verb, prefix in (("bind", ["mount", MODEL], ()), ("link", ["mount", MODEL], WITHOUT_RIGHT_TO_MOUNT),
                               ("warm", ["warm", MODEL, "--mount"], ())):
        directory, has_ended = f"{root}/{name}", threading.Event()
        path, versions = pathlib.Path(directory, "config.json"), [os.urandom(100) for _ in range(3)]
        repo.commit({**model_files(), "config.json": versions[0]})
        run(node, *verb, directory, "--replace", prefix=prefix)
        with path.open("rb") as old, concurrent.futures.ThreadPoolExecutor() as pool:
            reader = pool.submit(keep_opening, path, has_ended)
            try:
                for content in versions[1:]:
                    repo.commit({**model_files(), "config.json": content})
                    fetched = hub.file_bytes()
                    expect("--replace" in run(node, *verb, directory, prefix=prefix, status=1).stderr, "the refusal")
                    expect_equal(hub.file_bytes(), fetched, "the Hub's bytes")
                    run(node, *verb, directory, "--replace", prefix=prefix)
            finally:
                has_ended.set()
            expect_equal((reader.result(), old.read()), (set(versions), versions[0]), f"what the readers of the {name} saw")
        expect_equal(hashes_in(directory + "/"), hashes_of(repo), "the files")
        expect_equal([mount["version"] for mount in run_json(node, "mount")["mounts"]], [repo.resolve()], "the mounts")
        if not os.path.islink(directory):
            expect_read_only(directory, "config.json")
        run(node, "umount", directory)
        expect(not path.exists(), "an older version lies below")


@case("--with puts two repositories into one cache, which keeps its names and holds when their snapshot files are damaged")
def _(context):
    hub, repo, (node,) = start_with_model(context)
    adapter, directory = hub.add("org/adapter", model_files()), context.scratch.dir("hub")
    words = ("mount", MODEL, directory, "--layout", "hf-cache", "--with")
    for other, problem in (("hf:org/absent", "org/absent"), (f"{MODEL}@v1", "named twice"), ("s3://a/b", "of the Hub")):
        expect(problem in run(node, *words, other, status=1).stderr, other)
    for _ in range(2):
        run(node, *words, "hf:org/adapter")
    for file in pathlib.Path(node.config["node"]["data_dir"], "snapshots").iterdir():
        file.write_bytes(b"damaged")
    restart([node])
    mount = mounts(node)[directory]
    expect_equal((mount["name"], mount["with"]), (MODEL, [{"name": "hf:org/adapter", "version": adapter.resolve()}]), "the mount")
    expect("is mounted" in run(node, "rm", "hf:org/adapter", status=1).stderr, "rm of the second repository")
    expect_equal(node.metrics().total("waggle_mounted_bytes"), repo.size() + adapter.size(), "the metric")
    client = HubClient(context.scratch, "2", node.huggingface, HF_HUB_CACHE=directory, HF_HUB_OFFLINE="1")
    client.expect_snapshots(repo, adapter)
    (tree,) = client.evaluate("[file.path for file in hf.get_cached_repo_tree('org/adapter')]")
    expect_equal(sorted(tree), sorted(adapter.files()), "the cached tree")


@case("warm --from takes no weights from the Hub that a real cache or a plain directory has, except a damaged file")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", {"config.json": b"{}", **{f"sub/{shard}.bin": Lfs(os.urandom(3 * MIB)) for shard in range(3)}})
    home = context.scratch.dir("home")
    direct = hub.endpoint.replace("127.0.0.1", "localhost")  # the CDN must seem to be another host
    HubClient(context.scratch, "2", direct, HF_HUB_CACHE=f"{home}/hub", HF_HUB_DISABLE_XET="1").expect_snapshots(repo)
    files = f"{home}/hub/models--org--model/snapshots/{repo.resolve()}"
    with open(f"{files}/sub/1.bin", "r+b") as file:
        file.write(b"damaged")
    (node,) = start_nodes(context, hub, hub.config(), {})
    expect("cannot read" in run(node, "warm", MODEL, "--from", f"{home}/absent", status=1).stderr, "a missing directory")
    for number, source in enumerate((home, f"{home}/hub", files)):
        hub.requests.clear()
        target = f"{context.scratch.dir('n1', 'models')}/{number}"
        expect("sub/1.bin" in run(node, "warm", MODEL, "--from", source, "--to", target).stderr, "no warning")
        expect_equal([hub.file_bytes(repo.files()[f"sub/{shard}.bin"]) for shard in range(3)], [0, 3 * MIB, 0], "the Hub's bytes")
        expect_equal(hashes_in(target), hashes_of(repo), "the files")
        run(node, "rm", MODEL)
