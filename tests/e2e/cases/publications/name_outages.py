"""What tags and branches mean while their source is slow or down."""

import os
import pathlib
import time

from harness.clients.basic import HOST, http_pull, http_request
from harness.clients.hub_clients import expect_snapshot, file_url, model_files
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_pulls import mock_with_image, new_image, resolved
from harness.mocks.mock_registry import error
from harness.operations.commands import restart, run, run_json, start_nodes
from harness.runner.cases import case, expect_equal
from harness.runner.process import wait_for

from ..models.hub_offline import MODEL, status_of

TAG = f"{HOST}/team/app:v1"


def refuse(_request, _proceed):
    return error(503, "UNAVAILABLE")


def restart_without_names(nodes):
    for node in nodes:
        node.stop()
        pathlib.Path(node.config["node"]["data_dir"], "names").unlink(missing_ok=True)
    restart(nodes)


def commit_of(node, repo):
    return http_request("HEAD", file_url(node.huggingface, repo, "config.json")).headers.get("x-repo-commit")


for options in (("--pin",), ()):
    @case(f"a tag means the newest image that live nodes hold whole, after warm {' '.join(options)}".strip())
    def _(context, options=options):
        registry, old = mock_with_image(context)
        holder, puller, other = context.cluster(registry, 3).nodes
        run(holder, "warm", *options, TAG)
        new = new_image(context, registry)
        expect_equal(resolved(puller, new), new.top.digest, "the moved tag")
        registry.filters.append(refuse)
        wait_for(lambda: resolved(puller, old) == old.top.digest, 20, "the whole image")
        http_pull(other.mirror, old)
        registry.filters.clear()
        http_pull(puller.mirror, new)
        registry.filters.append(refuse)
        wait_for(lambda: resolved(other, new) == new.top.digest, 20, "the newer image")
        puller.stop()
        wait_for(lambda: resolved(other, old) == old.top.digest, 20, "the image that is left")


@case("a registry that takes longer than mirror.first_byte is waited for")
def _(context):
    registry, _ = mock_with_image(context)
    node = context.cluster(registry, 1, {"mirror": {"first_byte": "2s"}}).nodes[0]
    run(node, "warm", "--pin", TAG)
    moved = new_image(context, registry)
    registry.filters.append(lambda request, proceed: time.sleep(11) or proceed(request))
    expect_equal(resolved(node, moved), moved.top.digest, "the tag")


@case("a Hub that is known to be slow is waited for")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    node, = start_nodes(context, hub, hub.config(revalidate="1ms"), {})
    run(node, "warm", "--pin", MODEL)
    hub.filters.append(lambda request, proceed: time.sleep(2.5) or proceed(request))
    expect_equal(status_of(node, hub.add("org/other", model_files()), "config.json"), 200, "another model")
    moved = repo.commit(model_files())
    expect_equal(commit_of(node, repo), moved, "the branch")


@case("in an outage, a listed file whose name needs escaping is not reported as absent")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", {"config.json": b"{}", "a b.txt": b"text"})
    node, = start_nodes(context, hub, hub.config(), {})
    tree = f"{node.huggingface}/api/models/org/model/tree/{commit_of(node, repo)}?recursive=true&expand=false"
    expect_equal(http_request("GET", tree).status, 200, "the listing")
    hub.stop()
    wait_for(lambda: status_of(node, repo, "absent") == 404, 20, "the listing answers")
    expect_equal(status_of(node, repo, "a b.txt"), 504, "a file that exists")


@case("the order of a branch's pins outlasts a restart, and a pin of a few files gives way to a whole one")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    nodes, commits = start_nodes(context, hub, hub.config(revalidate="1ms"), {}, {}, {}), []
    for node, options in zip(nodes, ((), (), ("--include", "config.json")), strict=True):
        commits.append(repo.commit(model_files()))
        run(node, "warm", "--pin", MODEL, *options)
    hub.stop()
    for order in (nodes, nodes[::-1]):
        wait_for(lambda: all(commit_of(node, repo) == commits[1] for node in nodes), 30, "the newest whole commit")
        restart_without_names(order)
    wait_for(lambda: all(commit_of(node, repo) == commits[1] for node in nodes), 30, "the newest whole commit")
    offline = run_json(nodes[0], "mount", MODEL, context.scratch.dir("mount"), "--offline", "--include", "config.json")
    expect_equal(offline["version"], commits[2], "the last pin")


@case("a refusal outlasts the cache of names")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files(), gated=True, readers={"hf_reader"})
    hub.tokens.add("hf_reader")
    nodes = start_nodes(context, hub, hub.config(revalidate="1ms"), {}, {})
    run(nodes[0], "warm", "--pin", MODEL, token="hf_reader")
    repo.readers.clear()
    expect_equal(status_of(nodes[1], repo, "vocab.txt", "hf_reader"), 403, "the Hub's answer")
    hub.stop()
    restart_without_names(nodes)
    expect_equal([status_of(node, repo, "config.json", "hf_reader") for node in nodes], [504, 504], "the answers")


@case("a commit that only clients have downloaded gives 404 for a file that it lacks")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    first, second = start_nodes(context, hub, hub.config(), {}, {})
    expect_snapshot(first.huggingface, repo)
    hub.stop()
    wait_for(lambda: status_of(second, repo, "absent.json") == 404, 20, "the 404")


@case("--offline prefers a later warm of the whole repository to an earlier mount of a folder")
def _(context):
    hub = MockHub(context.scratch)
    hub.page_size = 2
    repo, place = hub.add("org/model", model_files()), context.scratch.dir("mount")
    (node,) = start_nodes(context, hub, hub.config(), {})
    run(node, "mount", f"{MODEL}/onnx", place)
    run(node, "umount", place)
    restart([node])  # which ends the last trace of the mount at once
    newer = repo.commit({**model_files(), "onnx/new": os.urandom(9)})
    run(node, "warm", MODEL)
    expect_equal(run_json(node, "mount", f"{MODEL}/onnx", place, "--offline")["version"], newer, "the commit")


@case("a tag that has moved back stays there after a restart of all nodes")
def _(context):
    registry, good = mock_with_image(context)
    nodes = context.cluster(registry, 2).nodes
    run(nodes[0], "warm", "--pin", TAG)
    new_image(context, registry)
    run(nodes[1], "warm", "--pin", TAG)
    registry.push(good)
    expect_equal(resolved(nodes[0], good), good.top.digest, "the tag")
    registry.filters.append(refuse)
    restart(nodes)
    wait_for(lambda: all(resolved(node, good) == good.top.digest for node in nodes), 20, "the earlier image")
