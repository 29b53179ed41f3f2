"""Endpoints that mirror the Hub and write their own ETags."""

import hashlib
import os

from harness.clients.basic import http_get
from harness.clients.hub_clients import (IS_SOAK, VERSIONS, HubClient, download_hash, expect_snapshot, file_url, hashes_in,
                                         hashes_of, model_files, wait_until_served)
from harness.mocks.mock_hub import MockHub, Response
from harness.operations.commands import run, start_nodes
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_copies, expect_equal

MODEL = "hf:org/model"
LARGE = 33 * MIB  # above what a node verifies in memory


def sha1(content):
    return hashlib.sha1(content).hexdigest()


ETAGS = {
    "a plain SHA-1": lambda content: f'"{sha1(content)}"',
    "an MD5": lambda content: f'"{hashlib.md5(content).hexdigest()}"',
    "weak": lambda content: f'W/"65f0a1b2-{len(content):x}"',
    "40 opaque digits": lambda content: f'"{sha1(content + b"salt")}"',
    "64 opaque digits": lambda content: f'"{hashlib.sha256(content + b"salt").hexdigest()}"',
}


def start(context, count, size, etag, oid_of=None):
    hub = MockHub(context.scratch)
    hub.page_size = 3
    if etag:
        hub.act_as_mirror(ETAGS[etag], oid_of)
    return hub, hub.add("org/model", model_files(size)), start_nodes(context, hub, hub.config(), *[{}] * count)


def expect_verbs(context, node, repo):
    """get, warm --to and mount."""
    root = context.scratch.dir(node.name, "models")
    run(node, "get", MODEL, "-o", f"{root}/got")
    run(node, "warm", "--pin", MODEL, "--to", f"{root}/warmed")
    directories = [f"{root}/got", f"{root}/warmed", run(node, "get", MODEL).stdout.strip()]
    if os.geteuid() == 0:
        directories.append(f"{root}/mounted")
        run(node, "mount", MODEL, directories[-1])
    for directory in directories:
        expect_equal(hashes_in(directory), hashes_of(repo), directory)


for kind in ETAGS:
    @case(f"two nodes share a model whose ETags are {kind}, and serve it in an outage")
    def _(context, etag=kind):
        is_thorough = IS_SOAK or etag == "a plain SHA-1"
        hub, repo, nodes = start(context, 2, LARGE if is_thorough else 11 * MIB, etag)
        for version in VERSIONS if is_thorough else ():
            HubClient(context.scratch, version, nodes[0].huggingface).expect_snapshots(repo)
        expect_snapshot(nodes[0].huggingface, repo)
        expect_verbs(context, nodes[1], repo)
        expect_copies(hub.file_bytes() / repo.size(), "the model")
        hub.stop()
        for node in nodes:
            wait_until_served(node.huggingface, repo)


for listed, tag, oid in (("plain SHA-1s", "a plain SHA-1", sha1), ("no hashes", "weak", lambda _: "")):
    @case(f"if the listing has {listed}, large files are passed through until warm has hashed them")
    def _(context, etag=tag, oid_of=oid):
        hub, repo, nodes = start(context, 2, LARGE, etag, oid_of)
        expect_snapshot(nodes[0].huggingface, repo)
        run(nodes[0], "get", MODEL, "-o", f"{nodes[0].home}/cold")
        expect_equal(hashes_in(f"{nodes[0].home}/cold"), hashes_of(repo), "the files of get")
        hub.requests.clear()
        run(nodes[0], "warm", "--all", MODEL)
        expect_verbs(context, nodes[1], repo)
        expect_copies(hub.file_bytes() / repo.size(), "the model")
        hub.stop()
        wait_until_served(nodes[0].huggingface, repo)


@case("a mirror without listings still serves its files")
def _(context):
    hub, repo, (node,) = start(context, 1, LARGE, "a plain SHA-1")
    hub.filters.insert(0, lambda request, proceed: Response(404) if "/tree/" in request.path else proceed(request))
    for path, file in repo.files().items():
        expect_equal(download_hash(file_url(node.huggingface, repo, path)), file.sha256, path)


for server, tag, oid in (("the Hub", None, None), ("a mirror with MD5 ETags", "an MD5", None),
                         ("a mirror with only SHA-1s", "a plain SHA-1", sha1)):
    @case(f"wrong bytes from {server} are refused and not kept")
    def _(context, etag=tag, oid_of=oid):
        hub, repo, (node,) = start(context, 1, LARGE if oid_of else MIB, etag, oid_of)
        hub.corrupt(repo.files()["vocab.txt"], 7)
        expect_equal(http_get(file_url(node.huggingface, repo, "vocab.txt")).status, 502, "a small file")
        hub.corrupt(repo.files()["vocab.txt"], 7, times=0)
        if oid_of or IS_SOAK:
            hub.corrupt(repo.files()["model.safetensors"], 7)
            failed = run(node, "warm", MODEL, status=1)
            expect("model.safetensors" in failed.stdout + failed.stderr, str(failed))
            hub.corrupt(repo.files()["model.safetensors"], 7, times=0)
        wait_until_served(node.huggingface, repo)
