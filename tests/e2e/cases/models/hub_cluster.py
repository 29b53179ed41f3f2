"""A cluster is one client of the Hugging Face Hub: crowds, crashes, outages and rate limits."""

import collections
import contextlib
import http.client
import os
import pathlib
import shutil
import signal
import time

from harness.clients.basic import http_get, http_request
from harness.clients.hub_clients import (IS_SOAK, HubClient, download_hash, expect_snapshot, file_url, in_background, model_files,
                                         wait_until_served)
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.operations.commands import run
from harness.origins.image import MIB
from harness.runner.cases import ExcessTraffic, Skip, alone, case, expect, expect_copies, expect_equal, long_case
from harness.runner.needs import IS_SANITIZED
from harness.runner.process import wait_for

EXTENT = 16 * MIB


def sharded_model(hub, shard_count, shard_bytes):
    shards = {f"model-{number}.safetensors": Lfs(os.urandom(shard_bytes)) for number in range(shard_count)}
    return hub.add("org/model", {**model_files(), **shards})


def expect_egress(hub, repo, factor_max):
    factor = hub.file_bytes() / repo.size()
    print(f"  the Hub sent {factor:.4f} times the model")
    # Under sanitizers the programs are so slow that they take each other for stalled, and fetch twice.
    if not IS_SANITIZED:
        expect_copies(factor, "the model", factor_max)


@case("ten nodes take one snapshot at once: each byte and each metadata answer leaves the Hub once")
@alone
def _(context):
    hub = MockHub(context.scratch)
    repo = sharded_model(hub, 2, 100 * MIB if IS_SOAK else 17 * MIB)
    hub.page_size, hub.rate = 4, 40_000_000
    nodes = context.cluster(hub, 10, hub.config(revalidate="10m")).nodes
    if IS_SOAK:
        runs = [in_background(HubClient(context.scratch, "2", node.huggingface).expect_snapshots, repo) for node in nodes]
    else:
        runs = [in_background(expect_snapshot, node.huggingface, repo) for node in nodes]
    for download in runs:
        download.result()
    expect_egress(hub, repo, 1.02 if IS_SOAK else 1.05)
    # Each node that fetches a part of an LFS file gets its own signed URL, with a GET that is redirected.
    calls = collections.Counter((request.method, request.target) for request in hub.requests
                                if request.port == "hub" and (request.method, request.status) != ("GET", 302))
    repeated = {call: count for call, count in calls.items() if count > 1}
    if repeated and not IS_SANITIZED:
        raise ExcessTraffic(f"the Hub answered these more than once: {repeated}")


@long_case("when the busiest of ten nodes is killed half-way, the other nine finish and little is fetched again")
@alone
def _(context):
    hub = MockHub(context.scratch)
    repo = sharded_model(hub, 2, 100 * MIB if IS_SOAK else 32 * MIB)
    hub.rate = 20_000_000
    nodes = context.cluster(hub, 10, hub.config()).nodes
    runs = {node: in_background(expect_snapshot, node.huggingface, repo) for node in nodes}
    wait_for(lambda: hub.file_bytes() >= 0.4 * repo.size(), 60, "the Hub has sent a good part")
    victim = max(nodes, key=lambda node: node.source_bytes()["upstream"])
    wait_for(lambda: hub.file_bytes() >= 0.5 * repo.size(), 60, "the Hub has sent half")
    victim.kill9()
    expect(runs.pop(victim).exception() or IS_SANITIZED, "the node had finished before it was killed")
    for download in runs.values():
        download.result()
    expect_egress(hub, repo, 1.10)


@case("a daemon that is killed half-way fetches the rest and at most one extent more for each file")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", {f"{number}.safetensors": Lfs(os.urandom(48 * MIB)) for number in range(2)})
    node = context.cluster(hub, 1, hub.config()).nodes[0]
    hub.hold_after(56 * MIB)
    run = in_background(expect_snapshot, node.huggingface, repo)
    wait_for(lambda: hub.holding and sum(node.have_bytes("sha256:" + file.sha256) for file in repo.files().values())
             >= repo.size() / 2, 60, "the node holds half")
    node.kill9()
    expect(run.exception(), "the download ended before the kill")
    rest = repo.size() - hub.file_bytes()
    hub.requests = []
    hub.release()
    expect_snapshot(node.start().wait_ready().huggingface, repo)
    expect(hub.file_bytes() <= rest + 2 * EXTENT, f"{rest} bytes were left, and it fetched {hub.file_bytes()}")


@case("a file that the Hub sends corrupted completes on no node, whole or as a range to its end")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    nodes = context.cluster(hub, 2, hub.config()).nodes
    for path in ("model.safetensors", "vocab.txt"):
        hub.corrupt(repo.files()[path], 5000)
        for node, headers in zip(nodes, ({}, {"Range": "bytes=1000-"}), strict=True):
            try:
                status = http_get(file_url(node.huggingface, repo, path), headers).status
            except ConnectionResetError:
                continue
            expect(status >= 500, f"{path} with {headers} is complete, with status {status}")
        hub.corrupt(repo.files()[path], 5000, times=0)
    for node in nodes:
        wait_until_served(node.huggingface, repo)


@case("a client that may hold corrupted bytes cannot resume after them, also once the daemon has restarted")
def _(context):
    hub = MockHub(context.scratch)
    content = os.urandom(4 * MIB)
    repo = hub.add("org/model", {"bad.bin": Lfs(content), "good.bin": Lfs(content[::-1])})
    [node] = context.cluster(hub, 1, hub.config()).nodes
    hub.corrupt(repo.files()["bad.bin"], 5000, times=1)
    wait_until_served(node.huggingface, repo)
    node.kill9()
    pathlib.Path(node.config["node"]["data_dir"], "names").unlink()  # as if further names had displaced these
    node.start().wait_ready()
    resumed = http_get(file_url(node.huggingface, repo, "bad.bin"), {"Range": "bytes=10000-"})
    expect(resumed.status == 200 and resumed.body == content, f"status {resumed.status}, not the whole file")
    expect_equal(http_get(file_url(node.huggingface, repo, "good.bin"), {"Range": "bytes=10000-"}).status, 206,
                 "a file that was never corrupted")


@case("without the Hub, a model is served after all nodes have restarted, also by a node that never asked for it")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    hub.page_size = 3
    cluster = context.cluster(hub, 2, hub.config())
    first, second = cluster.nodes
    expect_snapshot(first.huggingface, repo)
    expect_equal(http_request("HEAD", file_url(first.huggingface, repo, "absent.json")).status, 404, "a missing file")
    hub.stop()
    expect_equal(first.terminate(), 0, "exit code")
    second.kill9()
    cluster.add()
    cluster.start()
    for node in reversed(cluster.nodes):
        wait_until_served(node.huggingface, repo)
        url = file_url(node.huggingface, repo, "absent.json")
        wait_for(lambda url=url: http_request("HEAD", url).headers.get("x-error-code") == "EntryNotFound", 10,
                 f"{node.name} knows that the file is missing")
        expect_equal(download_hash(file_url(node.huggingface, repo, "vocab.txt")), repo.files()["vocab.txt"].sha256,
                     "a file by its branch")
        url = file_url(node.huggingface, repo, "never-asked.json")
        wait_for(lambda url=url: http_get(url).status == 404, 10, "a file that the cached tree lacks")
        expect_equal(http_get(f"{node.huggingface}/org/unknown/resolve/main/a").status, 504, "an unknown repository")


@case("a moved branch is seen after huggingface.revalidate, and only its new files are fetched")
def _(context):
    hub = MockHub(context.scratch)
    files = model_files()
    repo = hub.add("org/model", files)
    old = repo.resolve()
    nodes = context.cluster(hub, 2, hub.config(revalidate="300ms")).nodes
    for node in nodes:
        expect_snapshot(node.huggingface, repo)
        download_hash(file_url(node.huggingface, repo, "config.json"))
    before = hub.file_bytes()
    repo.commit({**files, "config.json": b"moved"})
    time.sleep(0.7)  # an answer that a node took from another may be twice as old
    for node in nodes:
        expect_equal(http_get(file_url(node.huggingface, repo, "config.json")).body, b"moved", "the file on the branch")
        expect_snapshot(node.huggingface, repo)
        expect_snapshot(node.huggingface, repo, old)
    expect_equal(hub.file_bytes() - before, len(b"moved"), "bytes fetched for the new commit")


@case("a 429 to one node keeps the others from the Hub, and they go on serving what the cluster has")
def _(context):
    hub = MockHub(context.scratch)
    held, other = hub.add("org/held", model_files()), hub.add("org/other", model_files())
    first, second = context.cluster(hub, 2, hub.config(revalidate="1ms")).nodes
    expect_snapshot(first.huggingface, held)
    hub.throttle(65)
    expect_equal(http_request("HEAD", file_url(first.huggingface, other, "config.json")).status, 429, "status")
    # A node that has not heard of the pause would ask the Hub, so give gossip many of its rounds.
    time.sleep(1.5)
    answer = http_request("HEAD", file_url(second.huggingface, other, "vocab.txt"))
    expect_equal(answer.status, 429, "status on the second node")
    expect(0 < int(answer.headers["retry-after"]) <= 66, f"Retry-After: {answer.headers['retry-after']}")
    expect_equal(hub.count(status=429), 1, "requests that reached the Hub during the pause")
    expect_snapshot(second.huggingface, held)
    # The API has its own quota, and the Hub must confirm the limit before a branch's old commit is served.
    expect_equal(hub.count(status=429), 3, "requests after a snapshot of a branch")


@case("during a pause too long to wait for, a node asks the Hub once a second, and so learns that the limit has ended")
def _(context):
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files())
    url = file_url(context.cluster(hub, 1, hub.config()).nodes[0].huggingface, repo, "config.json")
    hub.throttle(200)
    began = time.monotonic()
    for _ in range(50):
        answer = http_request("HEAD", url)
        expect_equal(answer.status, 429, "status")
        expect(70 < int(answer.headers["retry-after"]) <= 201, f"Retry-After: {answer.headers['retry-after']}")
    expect(hub.count(status=429) <= 1 + time.monotonic() - began, f"{hub.count(status=429)} of 50 requests reached the Hub")
    hub.throttle(0)
    time.sleep(1.1)
    expect_equal(http_request("HEAD", url).status, 200, "status after the limit")


def peak_memory(node):
    with open(f"/proc/{node.process.pid}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) * 1024


def time_on_two_nodes(context, size):
    """(seconds, the larger peak memory) for a model of one file."""
    path = os.path.join(context.scratch.dir("models"), "model.safetensors")
    block = os.urandom(MIB - 8)
    with open(path, "wb") as file:
        file.writelines(number.to_bytes(8) + block for number in range(size // MIB))
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", {"model.safetensors": Lfs(path)})
    nodes = context.cluster(hub, 2, {**hub.config(), "cache": {"max_bytes": f"{2 * size // MIB + 1024}MiB"}}).nodes
    os.sync()
    began = time.monotonic()
    for download in [in_background(expect_snapshot, node.huggingface, repo) for node in nodes]:
        download.result()
    seconds, memory = time.monotonic() - began, max(map(peak_memory, nodes))
    print(f"  {size // MIB} MiB: {seconds:.1f} s, at most {memory // MIB} MiB of memory")
    expect_egress(hub, repo, 1.02)
    for node in nodes:
        node.stop()
        shutil.rmtree(node.config["node"]["data_dir"])
    return seconds, memory


@case("a large model on two nodes takes under 256 MiB of memory, and at most 11 times the time of a tenth of it")
def _(context):
    if "WAGGLE_MODEL_MIB" not in os.environ:
        raise Skip("./dev soak models-large runs it")
    signal.alarm(3600)
    size = int(os.environ["WAGGLE_MODEL_MIB"]) * MIB
    small_seconds, _ = time_on_two_nodes(context, size // 10)
    seconds, memory = time_on_two_nodes(context, size)
    expect(memory < 256 * MIB, f"a daemon took {memory // MIB} MiB")
    expect(seconds <= 11 * small_seconds, f"{seconds:.1f} s against {small_seconds:.1f} s")


@case("a client that has a wrong range gets no further one, until a download begins again")
def _(context):
    hub, content = MockHub(context.scratch), os.urandom(4 * MIB)
    repo = hub.add("org/model", {"bad.bin": Lfs(content)})
    [node] = context.cluster(hub, 1, hub.config()).nodes
    hub.corrupt(repo.files()["bad.bin"], 5000, times=1)

    def read(number):
        return http_get(file_url(node.huggingface, repo, "bad.bin"), {"Range": f"bytes={number * MIB}-{(number + 1) * MIB - 1}"})

    expect(read(0).body != content[:MIB], "the first range is right")
    run(node, "warm", "hf:org/model")
    expect_equal([read(number).status for number in (1, 2, 3, 1)], [502] * 4, "the further ranges")
    expect(b"".join(read(number).body for number in range(4)) == content, "the second download")


@case("a whole response that was cut for wrong bytes cannot be completed with a closed range, as aria2 asks for it")
def _(context):
    hub, content = MockHub(context.scratch), os.urandom(4 * MIB)
    repo = hub.add("org/model", {"bad.bin": Lfs(content)})
    [node] = context.cluster(hub, 1, hub.config()).nodes
    hub.corrupt(repo.files()["bad.bin"], 5000, times=1)
    url = file_url(node.huggingface, repo, "bad.bin")
    with contextlib.suppress(OSError, http.client.HTTPException):
        http_get(url)
    run(node, "warm", "hf:org/model")
    expect_equal(http_get(url, {"Range": f"bytes={3 * MIB}-{4 * MIB - 1}"}).status, 502, "the rest")
    expect(http_get(url, {"Range": "bytes=8-99"}).body == content[8:100], "another reader's range")
    expect(http_get(url).body == content, "the second download")
