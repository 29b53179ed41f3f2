"""A name or a directory does not go back to an older version, and a command for all nodes reaches the absent ones."""

import fcntl
import os
import pathlib
import shutil
import time

from harness.clients.basic import HOST
from harness.clients.hub_clients import model_files
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_pulls import mock_with_image
from harness.operations.commands import finish, restart, run, run_json, start, start_nodes
from harness.operations.trees import describe_tree
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

from ..models.hub_offline import MODEL
from ..volumes.mount_jobs import jobs
from .name_outages import commit_of
from .publish import NAME, pinned_versions
from .publish_names import step, wait_members
from .publish_users import start_with_users


@case("commands that write one directory end in their order, also if each names its version")
def _(context):
    root = context.scratch.dir("copies")
    _, (node,), _, _ = start_with_users(context, 1, {"cluster": {"warm_directories": [root]}})
    lock, commands = os.open(context.scratch.dir("copies", "model", ".waggle-partial"), os.O_RDONLY), []
    fcntl.flock(lock, fcntl.LOCK_EX)
    for _ in range(8):
        source = step(context)
        version = run_json(node, "publish", source, NAME, "--keep", "8")["version"]
        commands.append(start(context, node, "warm", f"{NAME}@{version}", "--to", f"{root}/model"))
        wait_for(lambda: len(jobs(node)) == len(commands), 20, "the job has begun")
    os.close(lock)
    for command in commands:
        expect("cached" not in finish(command), "the summary speaks of the cache")
    expect_equal(describe_tree(f"{root}/model"), describe_tree(source), "the files")


@case("a branch that has moved back stays there after a restart of all nodes in an outage")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    nodes, good = start_nodes(context, hub, hub.config(revalidate="1ms"), {}, {}), repo.resolve()
    run(nodes[0], "warm", "--pin", MODEL)
    repo.commit(model_files())
    run(nodes[1], "warm", MODEL)
    repo.refs["refs/heads/main"] = good
    run(nodes[0], "warm", "--pin", MODEL)
    hub.stop()
    restart(nodes)
    for node in reversed(nodes):
        # For a moment, a node knows only its own commit. What it mounts then must not become the newest.
        expect("last known" in run_json(node, "mount", MODEL, f"{node.home}/mount")["warning"], "the warning")
    wait_for(lambda: all(commit_of(node, repo) == good for node in nodes), 20, "the earlier commit")


@case("nodes that have missed commands and start first warn, until the others are back; one that rejoins does not")
def _(context):
    _, nodes, _, _ = start_with_users(context, 3)
    *stale, publisher = nodes
    for name in (NAME, "waggle://removed"):
        run(publisher, "publish", step(context), name, "--all")
    for node in stale:
        node.stop()
    newest = run_json(publisher, "publish", step(context), NAME)["version"]
    run(publisher, "rm", "--all", "waggle://removed")
    publisher.kill9()
    restart(stale)
    for name in (NAME, "waggle://removed"):
        reply = run_json(stale[0], "get", name, "-o", context.scratch.dir("copy", name[-5:]))
        expect("n3" in reply["warning"], f"the warning for {name}")
    publisher.start()
    wait_members(nodes)

    def get(node):
        reply = run_json(node, "get", NAME, "-o", context.scratch.dir("copy", NAME[-5:]))
        return reply["version"], reply.get("warning")
    wait_for(lambda: all(get(node) == (newest, None) for node in nodes), 20, "all have the newest version", 0.2)
    for node in stale:
        node.stop()
    stale[0].change_config({"cluster": {"join": [publisher.address]}})
    stale[0].start().wait_ready()
    wait_for(lambda: get(stale[0]) == (newest, None), 20, "a node that has rejoined a running cluster does not warn", 0.2)


@case("a node whose data directory was cloned names the clone")
def _(context):
    cluster = context.idle_cluster(MockHub(context.scratch), 3)
    original, other, clone = cluster.nodes
    restart([original.start().wait_ready(), other.start().wait_ready()])
    run(original, "publish", step(context), NAME)
    shutil.copy(pathlib.Path(original.config["node"]["data_dir"], "identity"), clone.config["node"]["data_dir"])
    clone.start()
    wait_for(lambda: any(seen["self"] for seen in original.api("status")["clones"]), 60, "the clone is noticed", 0.2)
    expect("clone" in run_json(original, "get", NAME, "-o", context.scratch.dir("copy"))["warning"], "the warning")


@case("get waits for a slow Hub as mount does, and warns if the Hub is down")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    (node,), copy = start_nodes(context, hub, hub.config(), {}), context.scratch.dir("copy")
    run(node, "warm", "--pin", MODEL)
    moved = repo.commit(model_files())
    hub.filters.append(lambda request, proceed: time.sleep(2 * request.path.endswith("/main")) or proceed(request))
    reply = run_json(node, "get", MODEL, "-o", copy)
    expect_equal((reply["commit"], reply.get("warning")), (moved, None), "the commit")
    hub.stop()
    expect("last known version" in run(node, "get", MODEL, "-o", copy).stderr, "the warning")


@case("unpin --all and rm --all end the pins of a node that is away, and spare later ones")
def _(context):
    registry, _ = mock_with_image(context)
    nodes, image = context.cluster(registry, 2).nodes, f"{HOST}/team/app:v1"
    first, absent = nodes
    run(absent, "publish", step(context), NAME)
    run(absent, "warm", "--pin", image)
    absent.stop()
    wait_members([first])
    for words in (("unpin", NAME), ("rm", image)):
        expect("n2" in run(first, *words, "--all").stderr, "the warning")
    restart(nodes)
    wait_for(lambda: not pinned_versions(absent), 20, "the pins have ended", 0.2)
    for name in (NAME, image):
        run(absent, "warm", "--pin", name)
    restart(nodes)
    run(absent, "warm", NAME)  # which waits for the records
    expect_equal(len(pinned_versions(absent)), 2, "the later pins")


@case("rm --all of a name that never existed warns, and leaves no tombstone")
def _(context):
    _, (node, _), _, _ = start_with_users(context, 2)

    def records():
        return [node.metrics().total("waggle_name_records", kind=kind) for kind in ("versions", "tombstones")]
    run(node, "publish", step(context), NAME)
    expect("is not published" in run(node, "rm", "--all", "waggle://misspelt").stderr, "the warning")
    expect_equal(records(), [1, 0], "the records")
    expect_equal(run(node, "rm", "--all", NAME).stderr, "", "the warnings")
    expect_equal(records(), [0, 2], "the records after a removal")


@case("a new node that joins a stale one warns too, and neither overwrites a newer step")
def _(context):
    cluster = context.idle_cluster(MockHub(context.scratch), 3)
    stale, publisher, new = cluster.nodes
    restart([stale.start().wait_ready(), publisher.start().wait_ready()])
    run(publisher, "publish", step(context), NAME, "--all")
    stale.stop()
    source, copy = step(context), context.scratch.dir("copy")
    run(publisher, "publish", source, NAME)
    run(publisher, "get", NAME, "-o", copy)
    publisher.kill9()
    stale.start()
    new.start().wait_ready()
    wait_members([stale, new])
    wait_for(lambda: "warning" in run_json(new, "get", NAME, "-o", context.scratch.dir("empty")), 20, "the warning", 0.2)
    for node in (stale, new):
        expect("last copy" in run(node, "get", NAME, "-o", copy, status=1).stderr, "the refusal")
    expect_equal(describe_tree(copy), describe_tree(source), "the files")


@case("nobody waits for a node that was drained")
def _(context):
    _, (*staying, leaving), _, _ = start_with_users(context, 3)
    run(leaving, "publish", step(context), NAME)
    run(leaving, "drain")
    leaving.process.wait(30)
    wait_members(staying)
    restart(staying)
    for node in staying:
        expect_equal(run_json(node, "get", NAME, "-o", context.scratch.dir("copy")).get("warning"), None, "the warning")
    expect_equal(run(staying[0], "rm", "--all", NAME).stderr, "", "the warnings of rm")


@case("a branch that has moved back to a commit with fewer files means that one in an outage")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", {"a": b"good"})
    (node,), good = start_nodes(context, hub, hub.config(), {}), repo.resolve()
    run(node, "warm", "--pin", MODEL)
    repo.commit({"a": b"bad", "added": b"bad"})
    run(node, "warm", MODEL)
    repo.refs["refs/heads/main"] = good
    run(node, "get", MODEL, "-o", context.scratch.dir("copy"))
    hub.stop()
    expect_equal(run_json(node, "mount", MODEL, f"{node.home}/mount")["version"], good, "the commit")
