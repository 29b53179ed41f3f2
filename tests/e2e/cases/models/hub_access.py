"""Gated and private repositories: who gets their files, and where tokens go."""

import contextlib
import os
import pathlib

from harness.clients.basic import http_get, http_request
from harness.clients.hub_clients import bearer, expect_snapshot, file_url, model_files, wait_until_served
from harness.mocks.mock_hub import MockHub
from harness.network.namespace import enter_private_network
from harness.network.lan import Lan
from harness.nodes.cluster import Cluster
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import IS_SANITIZED
from harness.runner.process import wait_for


def new_token():
    return "hf_" + os.urandom(17).hex()


def token_file(context, token):
    path = pathlib.Path(context.scratch.dir("secrets"), "token")
    path.write_text(token + "\n")
    return str(path)


def statuses(node, repo, token=None):
    """Of every way to ask for a git file and an LFS file."""
    return {http_request(method, file_url(node.huggingface, repo, path, revision), {**bearer(token), **headers}).status
            for path in ("config.json", "model.safetensors") for revision in ("main", repo.resolve())
            for method, headers in (("HEAD", {}), ("GET", {}), ("GET", {"Range": "bytes=0-9"}))}


def memory_holds(node, text):
    with open(f"/proc/{node.process.pid}/maps") as maps, open(f"/proc/{node.process.pid}/mem", "rb", 0) as memory:
        for span, permissions, *_ in map(str.split, maps.readlines()):
            first, end = (int(address, 16) for address in span.split("-"))
            if permissions.startswith("rw") and end - first <= 256 * MIB:  # larger ones are a sanitizer's
                with contextlib.suppress(OSError):
                    if text.encode() in os.pread(memory.fileno(), end - first, first):
                        return True
    return False


@case("what one caller fetched with a token no other caller gets, on any node, with the Hub up or down")
def _(context):
    hub, reader, other = MockHub(context.scratch), new_token(), new_token()
    hub.tokens.add(other)
    gated = hub.add("org/gated", model_files(), gated=True, readers={reader})
    private = hub.add("org/private", model_files(), private=True, readers={reader})
    nodes = context.cluster(hub, 2, hub.config(revalidate="1ms")).nodes
    for repo in (gated, private):
        expect_snapshot(nodes[0].huggingface, repo, token=reader)
    hub.stop()
    for node in nodes:
        for repo in (gated, private):
            wait_until_served(node.huggingface, repo, token=reader)
            expect_equal(statuses(node, repo) | statuses(node, repo, other), {504}, f"{repo.name} without the Hub")
        expect_equal(http_get(node.huggingface + "/api/models/org/private/revision/main").status, 504, "its listing")
    hub.start()
    for node in nodes:
        for repo, token, status in ((gated, None, 401), (gated, other, 403), (private, None, 401), (private, other, 404)):
            expect_equal(statuses(node, repo, token), {status}, f"{repo.name} on {node.name}")


@case("the registry port does not hand out a gated file by its digest")
def _(context):
    hub, reader = MockHub(context.scratch), new_token()
    repo = hub.add("org/gated", model_files(), gated=True, readers={reader})
    nodes = context.cluster(hub, 2, hub.config()).nodes
    expect_snapshot(nodes[0].huggingface, repo, token=reader)
    for node in nodes:
        for path in ("config.json", "model.safetensors"):
            digest = "sha256:" + repo.files()[path].sha256
            wait_for(lambda node=node, digest=digest: node.api(f"blobs/{digest}"), 10, "the node knows the blob")
            status = http_get(f"{node.mirror}/v2/any/name/blobs/{digest}").status
            expect(status >= 400, f"{node.name} answers {status} for {path}")


@case("tokens reach the Hub only: no log, file, metric, other node or CDN")
def _(context):
    hub, callers, nodes_own = MockHub(context.scratch), new_token(), new_token()
    repos = {token: hub.add(f"org/gated-{number}", model_files(), gated=True, readers={token or nodes_own})
             for number, token in enumerate((callers, None))}
    cluster = context.idle_cluster(hub, 2, {**hub.config(), "log": {"level": "trace"}})
    first, second = cluster.nodes
    first.change_config({"huggingface": {"token_file": token_file(context, nodes_own)}})
    cluster.start()
    wrong = new_token()
    for token, repo in repos.items():
        expect_snapshot(first.huggingface, repo, token=token)
    expect_equal(statuses(first, repos[callers], wrong), {401}, "a wrong token")
    expect_equal(http_get(first.huggingface + "/api/whoami-v2", bearer(callers)).status, 200, "a proxied call")
    hub.stop()
    expect_equal(http_get(file_url(first.huggingface, repos[callers], "new"), bearer(callers)).status, 404, "an outage")
    digest = "sha256:" + repos[None].files()["model.safetensors"].sha256
    wait_for(lambda: second.api(f"blobs/{digest}"), 10, "gossip has reached the second node")

    tokens = callers, nodes_own, wrong
    # Gossip is encrypted, so the place to look for what it carried is its receiver's memory.
    expect(memory_holds(first, nodes_own) or IS_SANITIZED, "the search finds nothing")
    expect(not any(memory_holds(second, token) for token in tokens), "a token reached the second node")
    places = {f"{node.name}{path}": http_get(node.ops + path).body
              for node in cluster.nodes for path in ("/metrics", "/api/v1/status", "/api/v1/blobs")}
    for node in cluster.nodes:
        expect_equal(node.terminate(), 0, "exit code")
        places[node.process.log] = node.log().encode()
        places |= {path: path.read_bytes() for path in pathlib.Path(node.home).rglob("*") if path.is_file()}
    expect("org/gated-0/resolve" in first.log(), "the log does not show requests")
    expect_equal([place for place, content in places.items() if any(token.encode() in content for token in tokens)], [],
                 "places that hold a token")
    expect_equal({request.token for request in hub.requests if request.port == "cdn"}, {""}, "tokens at the CDN")


@case("a HEAD from an address that is not allowed names that address in the header that huggingface_hub shows")
def _(context):
    lan = Lan(context.scratch)
    wire = lan.switch("wire")
    host, client = (lan.host(f"n{number}", (wire, [f"10.9.0.{number}/24"])) for number in (1, 2))
    config = {"huggingface": {"bind": ["10.9.0.1:30002"], "allow": ["10.8.0.0/24"], "endpoint": "http://127.0.0.1:9"}}
    wait_for(lan.node(host, [], config).start().ready, 30, "the node is ready")
    with client.inside():
        answer = http_request("HEAD", "http://10.9.0.1:30002/org/model/resolve/main/config.json")
    expect_equal((answer.status, "add 10.9.0.2 to" in answer.headers.get("x-error-message", "")), (403, True), "the refusal")


@case("the node's token serves callers on loopback under access: open, only for reading, and can be replaced")
def _(context):
    enter_private_network(context.scratch, ["10.9.0.13"])
    hub, token, other = MockHub(context.scratch), new_token(), new_token()
    hub.tokens.add(other)
    repo = hub.add("org/gated", model_files(), gated=True, readers={token})
    cluster = Cluster(context.scratch, hub, 0, config=hub.config(token_file=token_file(context, token)))
    is_open = cluster.add()
    challenges = cluster.add({"huggingface": {"access": "challenge"}})
    remote = cluster.add({"huggingface": {"bind": ["10.9.0.13:30002"], "allow": ["10.9.0.0/24"]}})
    remote.huggingface = "http://10.9.0.13:30002"  # a connection to this address also comes from it
    for node in cluster.nodes:
        node.change_config({"cluster": {"join": is_open.config["cluster"]["bind"]}})
    cluster.start()

    expect_snapshot(is_open.huggingface, repo)
    expect_equal(statuses(is_open, repo, other), {403}, "a caller's own token counts instead of the node's")
    for method, path in (("GET", "/api/whoami-v2"), ("POST", "/api/models/org/gated/commit/main"),
                         ("DELETE", "/api/models/org/gated/branch/main")):
        http_request(method, is_open.huggingface + path)
        expect_equal((hub.requests[-1].path, hub.requests[-1].token), (path, ""), "what the Hub got")
    for node in (challenges, remote):
        expect_equal(statuses(node, repo), {401}, f"{node.name} without a token")
        expect_snapshot(node.huggingface, repo, token=token)

    later = hub.add("org/later", model_files(), gated=True, readers={other})
    token_file(context, other)
    wait_until_served(is_open.huggingface, later)
