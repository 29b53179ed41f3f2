"""Nodes behind a TCP load balancer, such as a Kubernetes Service: a client's next connection may reach any of them."""

import http.client
import itertools
import json
import os
import pathlib
import signal

from harness.clients.basic import http_get
from harness.clients.hub_clients import bearer, file_url, in_background, model_files
from harness.clients.s3_client import path_of, texts
from harness.clients.xet_client import XetSession
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import basic
from harness.network.lan import Lan
from harness.nodes.cluster import HUGGINGFACE_PORT, MIRROR_PORT, merged
from harness.operations.commands import restart, run
from harness.origins.image import MIB
from harness.pulls.registries import PRIVATE
from harness.pulls.world import World
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import LOCAL, create_local_bucket, s3, start_nodes

NET = "10.78.0"
CLIENT, FIRST, SECOND = (f"{NET}.{last}" for last in (3, 11, 12))
WEIGHTS = "model.safetensors"
BALANCED = {"node": {"load_balanced": True}, "huggingface": {"allow": [CLIENT]}}


def start(context, config):
    """(the Hub, the host of the Hub and of clients, two nodes on hosts of their own)"""
    lan = Lan(context.scratch)
    lan.switch("lan")
    client, *hosts = (lan.host(name, ("lan", [f"{address}/24"]))
                      for name, address in (("client", CLIENT), ("n1", FIRST), ("n2", SECOND)))
    with client.inside():
        hub = MockHub(context.scratch, CLIENT)
    base = merged(hub.config(bind=[f"0.0.0.0:{HUGGINGFACE_PORT}"]), {"mirror": {"bind": [f"0.0.0.0:{MIRROR_PORT}"]}})
    nodes = [lan.node(host, [f"{FIRST}:7947"], merged(base, config)).start() for host in hosts]
    wait_for(lambda: all(node.ready() and node.members() for node in nodes), 30, "the nodes have joined")
    return hub, client, *nodes


def hub_at(address):
    return f"http://{address}:{HUGGINGFACE_PORT}"


@case("allow_members admits another node's machine, also while its daemon is down, but no stranger and not with the node's token")
def _(context):
    token = pathlib.Path(context.scratch.dir("secrets"), "token")
    token.write_text("hf_node")
    hub, stranger, first, second = start(context, {"huggingface": {"allow_members": True, "token_file": str(token)}})
    url = file_url("", hub.add("org/model", model_files(), gated=True, readers={"hf_node", "hf_pod"}), WEIGHTS)

    def status(host, endpoint, token=None):
        with host.inside():
            return http_get(endpoint + url, bearer(token)).status

    expect_equal(status(second.host, hub_at("127.0.0.1")), 200, "the node's own loopback")
    expect_equal([status(first.host, hub_at(SECOND), token) for token in ("hf_pod", None)], [200, 401], "a member's machine")
    expect_equal(status(stranger, hub_at(SECOND), "hf_pod"), 403, "a stranger")
    with first.host.inside():
        expect_equal(http_get(f"http://{SECOND}:{MIRROR_PORT}/v2/").status, 403, "a port without allow_members")
    first.stop()
    wait_for(lambda: not second.members(), 30, "the first node has left")
    expect_equal(status(first.host, hub_at(SECOND), "hf_pod"), 200, "the machine of a member that has left")
    second.stop()
    second.change_config({"mirror": {"allow_members": True}})
    first.start()
    second.start()
    wait_for(second.members, 30, "the nodes have joined again")
    for host, expected in ((first.host, 200), (stranger, 403)):
        with host.inside():
            expect_equal(http_get(f"http://{SECOND}:{MIRROR_PORT}/livez").status, expected, f"the mirror for {host.name}")


@case("a load-balanced xet download gets no wrong term from a node that dies before it can tell the others")
def _(context):
    hub, client, first, _ = start(context, BALANCED)
    repo = hub.add("org/model", model_files(28 * MIB))
    file = repo.files()[WEIGHTS]
    hub.corrupt(file, MIB, times=1)
    hub.hold_beyond(20 * MIB)
    with client.inside():
        terms = XetSession(hub_at(FIRST), repo).terms(file)
        early = in_background(terms[0].read)
        wait_for(lambda: first.have_bytes(f"sha256:{file.sha256}") >= 20 * MIB, 60, "the first node has the wrong byte")
        expect(http_get(file_url(hub_at(FIRST), repo, "vocab.txt")).status == 200, "the first node answers")
        first.kill9()
        hub.release()
        parts = [] if early.exception() else [early.result()]
        for term in terms[len(parts):]:
            term.url = term.url.replace(FIRST, SECOND)
            parts.append(term.read())
    expect(b"".join(parts) == file.read(0, file.size), "the download has completed with wrong bytes")


@case("a load-balanced node offers xet to remote clients only for files that it has")
def _(context):
    hub, client, first, _ = start(context, BALANCED)
    repo = hub.add("org/model", model_files(9 * MIB))

    def is_offered(host, address):
        with host.inside():
            tree = json.loads(http_get(f"{hub_at(address)}/api/models/org/model/tree/{repo.resolve()}").body)
        return any("xetHash" in entry for entry in tree if entry["path"] == WEIGHTS)

    expect_equal((is_offered(client, FIRST), is_offered(first.host, "127.0.0.1")), (False, True), "offers of a cold file")
    run(first, "warm", "hf:org/model")
    expect(is_offered(client, FIRST), "a cached file is not offered")


@case("after SIGTERM, a load-balanced node ends the connections of remote clients, unless it is the last node")
def _(context):
    hub, client, *nodes = start(context, BALANCED)
    url = file_url("", hub.add("org/model", model_files()), "config.json")

    def is_kept(connection):
        connection.request("GET", url)
        with connection.getresponse() as response:
            expect(response.status == 200 and response.read(), f"the answer has status {response.status}")
            return not response.will_close

    def connect(host, address):
        connection = http.client.HTTPConnection(address, HUGGINGFACE_PORT, timeout=30)
        with host.inside():
            expect(is_kept(connection), "a connection ends before SIGTERM")
        return connection

    for node, address, is_last in zip(nodes, (FIRST, SECOND), (False, True), strict=True):
        wait_for(lambda node=node, is_last=is_last: bool(node.members()) != is_last, 30, "the node knows who is left")
        remote, local = connect(client, address), connect(node.host, "127.0.0.1")
        node.process.signal(signal.SIGTERM)
        wait_for(lambda node=node, local=local: is_kept(local) and not node.ready(), 30, "the node is stopping")
        expect_equal((is_kept(remote), is_kept(local)), (is_last, True), f"connections that {node.name} keeps")
        remote.close()
        local.close()
        expect_equal(node.process.wait(30), 0, "the exit code")


@case("a token of the registry mirror holds on every load-balanced node, and otherwise only on its own")
def _(context):
    world = World(context.scratch)
    nodes, name = world.nodes(2, "challenge"), f"{world.corp.name}/{PRIVATE}"
    login = {"Authorization": basic(f"{world.corp.name}/{world.corp.login.user}", world.corp.login.password)}

    def statuses():
        token = json.loads(http_get(f"{nodes[0].mirror}/v2/token?scope=repository:{name}:pull", login).body)["token"]
        return [http_get(f"{node.mirror}/v2/{name}/manifests/v1", bearer(token)).status for node in nodes]

    expect_equal(statuses(), [200, 401], "answers without node.load_balanced")
    for node in nodes:
        node.change_config({"node": {"load_balanced": True}})
    restart(nodes)
    expect_equal(statuses(), [200, 200], "answers with it")


@case("each step of a multipart upload to a local bucket may reach another node")
def _(context):
    nodes = start_nodes(context, 3).nodes
    create_local_bucket(nodes)
    clients, path = itertools.cycle(map(s3, nodes)), path_of(LOCAL, "key")
    [upload] = texts(next(clients).must("POST", path, {"uploads": ""}).body, "UploadId")
    parts, listed = [os.urandom(5 * MIB), os.urandom(5 * MIB), b"end"], ""
    for number, part in enumerate(parts, 1):
        sent = next(clients).must("PUT", path, {"uploadId": upload, "partNumber": str(number)}, body=part)
        listed += f"<Part><PartNumber>{number}</PartNumber><ETag>{sent.headers['etag']}</ETag></Part>"
    next(clients).must("POST", path, {"uploadId": upload},
                       body=f"<CompleteMultipartUpload>{listed}</CompleteMultipartUpload>".encode())
    expect(next(clients).read(LOCAL, "key") == b"".join(parts), "the object")
