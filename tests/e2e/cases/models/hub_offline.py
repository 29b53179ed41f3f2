"""A pinned model answers the clients' calls from its stored listing while the Hub is down."""

import concurrent.futures
import http.client
import json
import os
import threading
import urllib.parse

from harness.clients.basic import http_get, http_request
from harness.clients.hub_clients import HubClient, bearer, expect_snapshot, file_url, model_files, wait_until_served
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.operations.commands import restart, run, run_json, start_nodes
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for

MODEL = "hf:org/model"
CALLS = (
    "sorted(hf.HfFileSystem().ls('org/model', detail=False))",
    "sorted((entry['name'], entry['size']) for entry in hf.HfFileSystem().ls('org/model/onnx'))",
    "hf.HfFileSystem().read_bytes('org/model/config.json').decode()",
    "[hf.file_exists('org/model', name) for name in ('config.json', 'absent.json', 'onnx')]",
    "[(entry.path, str(getattr(entry, 'lfs', None))) "
    "for entry in hf.get_paths_info('org/model', ['model.safetensors', 'onnx', 'onnx/a b+ü%20.txt', 'no'])]",
    "[[(ref.name, ref.target_commit) for ref in refs] "
    "for all in [hf.list_repo_refs('org/model')] for refs in (all.branches, all.tags)]",
    "[(file.rfilename, file.size, file.blob_id) for file in hf.model_info('org/model', files_metadata=True).siblings]",
    "sorted(hf.list_repo_files('org/model'))",
    "list(hf.list_repo_tree('org/model', 'additional_chat_templates'))",
    "hf.auth_check('org/model')",
)


def outcomes(context, endpoint):
    results = HubClient(context.scratch, "2", endpoint).attempt(*CALLS)
    return {call: result.get("value", result.get("error")) for call, result in zip(CALLS, results, strict=True)}


def silence(context, hub):
    """The Hub takes connections and requests, and answers none."""
    ended = threading.Event()
    context.scratch.defer(ended.set)
    hub.filters.append(lambda _request, _proceed: ended.wait() and None)


def status_of(node, repo, path, token=None):
    return http_request("HEAD", file_url(node.huggingface, repo, path), headers=bearer(token)).status


@case("after a restart of all nodes, one that never had it answers huggingface_hub as the Hub did, silent or refusing")
def _(context):
    hub = MockHub(context.scratch)
    hub.page_size = 3
    repo = hub.add("org/model", model_files())
    repo.tag("v1")
    expected = outcomes(context, hub.endpoint)
    nodes = start_nodes(context, hub, hub.config(), {}, {})
    run(nodes[0], "warm", "--pin", MODEL)
    silence(context, hub)
    restart(nodes)
    for fault in ("silent", "refusing"):
        wait_for(lambda: status_of(nodes[1], repo, "absent.json") == 404, 30, "the listing is known")
        for call, outcome in outcomes(context, nodes[1].huggingface).items():
            expect_equal(outcome, expected[call], f"{call} with a {fault} Hub")
        expect_snapshot(nodes[1].huggingface, repo)
        # How @huggingface/hub asks whether a file exists.
        expect_equal([http_request("HEAD", f"{nodes[1].huggingface}/org/model/raw/main/{path}").status
                      for path in ("model.safetensors", "absent")], [200, 404], "HEAD of raw files")
        hub.stop()
    hub.filters.clear()
    hub.start()
    newer = repo.commit(model_files())
    refs = f"{nodes[1].huggingface}/api/models/org/model/refs"
    wait_for(lambda: json.loads(http_get(refs).body)["branches"][0]["targetCommit"] == newer,
             30, "the Hub is asked again", every=0.2)


@case("a branch means the pinned commit until the cluster has all its files at a newer one")
def _(context):
    hub, files = MockHub(context.scratch), {**model_files(), "README.md": b"old"}
    hub.page_size = 3
    repo = hub.add("org/model", files)
    pinned = repo.resolve()
    nodes = start_nodes(context, hub, hub.config(revalidate="1ms"), {}, {})
    run(nodes[0], "warm", "--pin", MODEL)
    newer = repo.commit({**files, "README.md": b"new"})

    def served(path):
        answer = http_get(file_url(nodes[1].huggingface, repo, path))
        return answer.status, answer.headers.get("x-repo-commit"), answer.body

    expect_equal(served("README.md"), (200, newer, b"new"), "the new README")
    hub.stop()
    for path, file in repo.files(pinned).items():
        expect(served(path) == (200, pinned, file.read(0, file.size)), f"{path}: {served(path)[:2]}")
    hub.start()
    wait_for(lambda: served("README.md")[1] == newer, 30, "the Hub is asked again", every=0.2)
    expect_snapshot(nodes[1].huggingface, repo)
    hub.stop()
    expect_equal(served("README.md"), (200, newer, b"new"), "the README once the newer commit is whole")
    expect_snapshot(nodes[1].huggingface, repo)


def expect_commit(node, repo, commit):
    """The branch gives each file of that commit, at the first request."""
    for path, file in repo.files(commit).items():
        answer = http_get(file_url(node.huggingface, repo, path))
        expect_equal((answer.status, answer.headers.get("x-repo-commit")), (200, commit), f"{path} on {node.name}")
        expect(answer.body == file.read(0, file.size), f"the bytes of {path} on {node.name}")


@case("every node serves a pinned commit as soon as the command has returned, also one of many files")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    nodes = start_nodes(context, hub, hub.config(revalidate="1ms"), {}, {}, {})
    for node, file_count in zip(nodes, (0, 0, 150), strict=True):
        commit = repo.commit({**model_files(), **{f"{number}.txt": os.urandom(9) for number in range(file_count)}})
        wait_for(lambda node=node, commit=commit: run_json(node, "warm", "--pin", MODEL)["commit"] == commit, 30, "the pin")
        hub.stop()
        for reader in sorted(nodes, key=lambda reader, node=node: reader is node):
            expect_commit(reader, repo, commit)
        hub.start()


def lose_newer_commit(context, fetch):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    pinned = repo.resolve()
    *staying, leaving = start_nodes(context, hub, hub.config(revalidate="1ms"), {}, {}, {})
    run(staying[0], "warm", "--pin", MODEL)
    newer = repo.commit(model_files())
    fetch(leaving, repo)
    hub.stop()

    def wait_for_newer_commit():
        for node in staying:
            url = file_url(node.huggingface, repo, "model.safetensors")
            wait_for(lambda url=url: http_request("HEAD", url).headers.get("x-repo-commit") == newer, 30, "the newer commit")

    wait_for_newer_commit()
    leaving.stop()
    for node in reversed(staying):
        wait_for(lambda node=node: node.alive_members() == 2, 30, "the holder has left")
        expect_commit(node, repo, pinned)
        expect_snapshot(node.huggingface, repo, pinned)
    leaving.start()
    wait_for_newer_commit()


@case("the pinned commit is served while the only node that has downloaded a newer one is away")
def _(context):
    lose_newer_commit(context, lambda node, repo: expect_snapshot(node.huggingface, repo))


@case("the pinned commit is served while the only node that has warmed a newer one is away")
def _(context):
    lose_newer_commit(context, lambda node, _repo: run(node, "warm", MODEL))


@case("the pinned commit is served while the only node that has pinned a newer one is away")
def _(context):
    lose_newer_commit(context, lambda node, _repo: run(node, "warm", "--pin", MODEL))


def described_commit(node):
    return json.loads(http_get(f"{node.huggingface}/api/models/org/model/revision/main").body).get("sha")


@case("a snapshot is of the pinned commit if the cluster lacks a newer one's tree, or a file that it adds")
def _(context):
    hub, files = MockHub(context.scratch), model_files()
    repo = hub.add("org/model", files)
    pinned = repo.resolve()
    node, leaving = start_nodes(context, hub, hub.config(revalidate="1ms"), {}, {})
    run(node, "warm", "--pin", MODEL)
    newer = repo.commit({**files, "README.md": b"new"})
    expect_equal(described_commit(node), newer, "the commit from the Hub")
    expect_commit(node, repo, newer)
    hub.stop()
    expect_equal(described_commit(node), pinned, "the commit without the newer tree")
    hub.start()
    newer = repo.commit({**files, "added.bin": Lfs(os.urandom(5000))})
    expect_snapshot(leaving.huggingface, repo)
    hub.stop()
    wait_for(lambda: described_commit(node) == newer, 30, "the newer commit is known")
    leaving.stop()
    wait_for(lambda: node.alive_members() == 1, 30, "the holder has left")
    expect_equal(described_commit(node), pinned, "the commit without the added file")
    expect_snapshot(node.huggingface, repo, pinned)


@case("a new pin of a public model also moves the branch for callers with another token")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    hub.tokens.add("hf_operator")
    nodes = start_nodes(context, hub, hub.config(revalidate="1ms"), {}, {})
    expect_snapshot(nodes[1].huggingface, repo)
    newer = repo.commit(model_files())
    run(nodes[0], "warm", "--pin", MODEL, token="hf_operator")
    hub.stop()
    expect_commit(nodes[1], repo, newer)


@case("the listing of a gated model serves only the token that warmed it, and not after the Hub has refused that")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", {**model_files(), "README.md": b"open"}, gated=True, readers={"hf_reader"})
    hub.tokens.add("hf_stranger")
    (node,) = start_nodes(context, hub, hub.config(revalidate="1ms"), {})
    run(node, "warm", "--pin", MODEL, token="hf_reader")
    run(node, "warm", MODEL, "--include", "README.md")
    hub.stop()
    for path in ("config.json", "model.safetensors"):
        expect_equal([status_of(node, repo, path, token) for token in ("hf_reader", "hf_stranger", None)], [200, 504, 504], path)
    hub.start()
    repo.readers.clear()
    hub.tokens.add("hf_reader")
    wait_for(lambda: status_of(node, repo, "vocab.txt", "hf_reader") == 403, 30, "the Hub is asked again", every=0.2)
    hub.stop()
    for _ in range(2):
        for path in ("absent.json", "config.json", "model.safetensors"):
            expect_equal(status_of(node, repo, path, "hf_reader"), 504, f"{path} after the refusal")
        run(node, "mount", MODEL, context.scratch.dir("model"), token="hf_reader", status=1)
        node.stop()
        node.start().wait_ready()


@case("a pinned model is served again in an outage once the Hub has taken back its refusal")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files(), gated=True, readers={"hf_reader"})
    hub.tokens.add("hf_reader")
    (node,) = start_nodes(context, hub, hub.config(revalidate="1ms"), {})
    run(node, "warm", "--pin", MODEL, token="hf_reader")
    for readers, status in ((set(), 403), ({"hf_reader"}, 200)):
        repo.readers = readers
        wait_for(lambda status=status: status_of(node, repo, "vocab.txt", "hf_reader") == status, 30, f"the Hub's {status}")
    hub.stop()
    expect_equal(status_of(node, repo, "config.json", "hf_reader"), 200, "config.json in the outage")


@case("a warm of some files of a newer commit leaves the branch at the pinned one, and a warm of all moves it")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    nodes = start_nodes(context, hub, hub.config(revalidate="1ms"), {}, {})
    run(nodes[0], "warm", "--pin", MODEL)
    expected = repo.resolve()
    newer = repo.commit(model_files())
    for words in (("--include", "config.json"), ()):
        wait_for(lambda words=words: run_json(nodes[1], "warm", MODEL, *words)["commit"] == newer, 30, "the Hub is asked")
        hub.stop()
        for node in reversed(nodes):
            for path in ("model.safetensors", "absent.json"):
                url = file_url(node.huggingface, repo, path)
                wait_for(lambda url=url, commit=expected: http_get(url).headers.get("x-repo-commit") == commit, 10, url)
        hub.start()
        expected = newer


@case("a warm of some files leaves the branch at the pinned commit, also after a newer one was warmed and removed")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    pinned = repo.resolve()
    holder, node = start_nodes(context, hub, hub.config(revalidate="1ms"), {}, {})
    run(holder, "warm", "--pin", MODEL)
    repo.commit(model_files())
    run(node, "warm", MODEL)
    run(node, "rm", MODEL)
    repo.commit(model_files())
    run(node, "warm", MODEL, "--include", "config.json")
    hub.stop()
    expect_commit(node, repo, pinned)


@case("the holder of a pin keeps a refusal that another node has seen, across a restart without that node")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files(), gated=True, readers={"hf_reader"})
    hub.tokens.add("hf_reader")
    holder, other, witness = start_nodes(context, hub, hub.config(revalidate="1ms"), {}, {}, {})
    run(holder, "warm", "--pin", MODEL, token="hf_reader")
    journal = f"{holder.config['node']['data_dir']}/names"
    size = os.path.getsize(journal)
    repo.readers.clear()
    expect_equal(status_of(witness, repo, "vocab.txt", "hf_reader"), 403, "the Hub's answer")
    hub.stop()
    wait_for(lambda: os.path.getsize(journal) > size, 20, "the holder has stored the refusal")
    witness.stop()
    restart([holder, other])
    for node in (holder, other):
        expect_equal(status_of(node, repo, "config.json", "hf_reader"), 504, f"config.json on {node.name}")


@case("a pinned model needs none of the names that a node keeps")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    nodes = start_nodes(context, hub, hub.config(), {}, {})
    run(nodes[0], "warm", "--pin", MODEL)
    hub.stop()
    for node in nodes:
        node.stop()
    os.remove(f"{nodes[0].config['node']['data_dir']}/names")
    restart(nodes)
    for node in reversed(nodes):
        wait_until_served(node.huggingface, repo)


@long_case("the names of 18,000 other files do not push out a pinned model's listing")
def _(context):
    hub = MockHub(context.scratch)
    repo, count = hub.add("org/model", model_files()), 18_000
    dataset = hub.add("org/data", {"file": Lfs(b"x")}, type="datasets")
    nodes = start_nodes(context, hub, hub.config(), {}, {})
    run(nodes[0], "warm", "--pin", MODEL)
    place = urllib.parse.urlsplit(nodes[0].huggingface)

    def ask(first):
        connection = http.client.HTTPConnection(place.hostname, place.port, timeout=60)
        for number in range(first, count, 8):
            connection.request("HEAD", file_url("", dataset, f"absent-{number}"))
            connection.getresponse().read()

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(ask, range(8)))
    hub.stop()
    for node in reversed(nodes):
        expect_snapshot(node.huggingface, repo)
