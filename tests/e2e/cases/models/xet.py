"""huggingface_hub and hf_xet use the nodes as their xet store."""

import os

from harness.clients.basic import http_get
from harness.clients.hub_clients import HubClient, hashes_in, hashes_of, in_background, model_files
from harness.clients.xet_client import XetSession, json_of, terms_of, token_url
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.nodes.cluster import program
from harness.operations.commands import restart, run, start_nodes
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_copies, expect_equal
from harness.runner.process import wait_for
from harness.servers.nginx import start_nginx
from harness.servers.objects import tls_config

WEIGHTS = "model.safetensors"


def start(context, *configs, size=20 * MIB + 5, **options):
    """(hub, repository, a node for each of `configs`)"""
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files(size), **options)
    return hub, repo, *start_nodes(context, hub, hub.config(), *(configs or [{}]))


def expect_by_xet(client, hub, repo):
    client.expect_snapshots(repo)
    expect(client.used_xet(), "the client used HTTP")
    expect(not hub.xet_used(), "the Hub's xet store got a request")
    expect_equal(hub.count(path="/v1/telemetry"), 0, "reports that reached the Hub")


def client_with_direct_listing(context, hub, node, token=None):
    client = HubClient(context.scratch, "2", node.huggingface, token)
    client.evaluate(f"hf.snapshot_download('org/model', allow_patterns='*.json', endpoint={hub.endpoint!r})")
    return client


@case("three cold nodes take one copy, also for a client with a listing from a direct download")
def _(context):
    hub, repo, *nodes = start(context, {}, {}, {}, size=70 * MIB + 1)
    hub.page_size = 2
    clients = [HubClient(context.scratch, "1", nodes[0].huggingface), HubClient(context.scratch, "2", nodes[1].huggingface),
               client_with_direct_listing(context, hub, nodes[2])]
    for download in [in_background(expect_by_xet, client, hub, repo) for client in clients]:
        download.result()
    expect_copies(hub.file_bytes() / repo.size(), "three clients")


@case("files of every size around a chunk and a term arrive whole, cold and warm")
def _(context):
    hub, repo, node = start(context)
    sizes = [0, 1, *(border + step for border in (128 << 10, 8 * MIB) for step in (-1, 0, 1))]
    repo.commit({f"a b+ü%20/{size}.bin": Lfs(os.urandom(size)) for size in sizes})
    for _ in range(2):
        expect_by_xet(client_with_direct_listing(context, hub, node), hub, repo)


for access, reader in (("public", None), ("gated", "hf_reader")):
    @case(f"a pinned {access} model is served after a restart while the Hub is down, also as HEAD")
    def _(context, token=reader):
        hub, repo, first, second = start(context, {}, {}, gated=bool(token), readers={"hf_reader"})
        clients = [client_with_direct_listing(context, hub, second, token),
                   HubClient(context.scratch, "2", second.huggingface, token)]
        run(first, "warm", "--pin", "hf:org/model", token=token or "")
        hub.stop()
        restart([first, second])
        wait_for(lambda: clients[1].attempt("hf.model_info('org/model', revision='HEAD').sha") == [{"value": repo.resolve()}],
                 30, "HEAD is the pinned commit")
        for client in clients:
            expect_by_xet(client, hub, repo)
        HubClient(context.scratch, "2", second.huggingface, token).expect_snapshots(repo, revision="HEAD")


@case("single files and HfFileSystem use the store, with the Hub's file ids")
def _(context):
    hub, repo, node = start(context)
    file = repo.files()[WEIGHTS]
    for call in (f"hf.hf_hub_download('org/model', {WEIGHTS!r}, local_dir='out')",
                 f"hf.HfFileSystem().get_file('org/model/{WEIGHTS}', 'out/{WEIGHTS}')"):
        client = HubClient(context.scratch, "2", node.huggingface)
        client.evaluate(call)
        expect_equal((hashes_in(f"{client.home}/out"), client.used_xet()), ({WEIGHTS: file.sha256}, True), call)
    ids = client.evaluate(f"hf.get_hf_file_metadata(hf.hf_hub_url('org/model', {WEIGHTS!r})).xet_file_data.file_hash",
                          f"next(file.xet_hash for file in hf.list_repo_tree('org/model') if file.path == {WEIGHTS!r})")
    expect_equal((ids, hub.xet_used()), ([file.xet_hash] * 2, False), "the ids, and the use of the Hub's store")


@case("version 0.36 stays on HTTP, and so does every client of a node with xet: false")
def _(context):
    hub, repo, usual, off = start(context, {}, {"huggingface": {"xet": False}})
    for version, node in (("0.36", usual), ("2", off)):
        client = HubClient(context.scratch, version, node.huggingface)
        client.expect_snapshots(repo)
        expect(not client.used_xet() and not hub.xet_used(), f"version {version} used xet")
    expect_equal(json_of(http_get(token_url(off.huggingface, repo.name)))["casUrl"], hub.xet, "the store")


@case("with xet: false, a client that has kept xet ids still gets a pinned model in an outage")
def _(context):
    hub, repo, node = start(context, {"huggingface": {"xet": False}})
    client = client_with_direct_listing(context, hub, node)
    run(node, "warm", "--pin", "hf:org/model")
    hub.stop()
    expect_equal(http_get(token_url(node.huggingface, repo.name)).status, 200, "the token")
    expect_by_xet(client, hub, repo)


@case("with early_bytes: own, only cached files go by xet, because terms would wait for the whole download")
def _(context):
    hub, repo, node = start(context, {"transfer": {"early_bytes": "own"}})
    client = HubClient(context.scratch, "2", node.huggingface)
    client.expect_snapshots(repo)
    expect(not client.used_xet(), "the first client used xet")
    run(node, "warm", "hf:org/model")
    expect_by_xet(HubClient(context.scratch, "2", node.huggingface), hub, repo)


@case("small files stay on HTTP, and so does a client over TLS, because hf_xet rejects this certificate")
def _(context):
    hub, repo, node = start(context)
    pair = tls_config(context.scratch, [node.address])["objects"]
    node.change_config({"huggingface": pair})
    restart([node])
    for scheme, wanted in (("http", hub.add("org/small", model_files(MIB))), ("https", repo)):
        client = HubClient(context.scratch, "2", node.huggingface.replace("http", scheme), SSL_CERT_FILE=pair["tls_cert"],
                           NO_PROXY=node.address)
        client.expect_snapshots(wanted)
        expect(not client.used_xet(), f"{wanted.name} came by xet")


@case("the store is offered only at an address that is certain")
def _(context):
    hub, repo, node = start(context, {"huggingface": {"xet_hosts": ["hub.waggle"]}})
    for host, store in (("hub.waggle", "http://hub.waggle/"), ("localhost:8080", "http://localhost:8080/"), ("other", hub.xet)):
        granted = json_of(http_get(token_url(node.huggingface, repo.name), {"Host": host}))
        expect(granted["casUrl"].startswith(store), f"the store for {host} is {granted['casUrl']}")


@case("behind a proxy that spreads the requests over two nodes, tokens and URLs hold on both")
def _(context):
    hub, repo, *nodes = start(context, {"huggingface": {"xet_hosts": ["127.0.0.1:*"]}}, {})
    run(nodes[0], "warm", "hf:org/model")
    pair = tls_config(context.scratch, ["127.0.0.1"], is_authority=False)["objects"]
    headers = "proxy_set_header X-Forwarded-Host $http_host; proxy_set_header X-Forwarded-Proto $scheme;"
    endpoint = start_nginx(context.scratch, "".join(f"location {path} {{ proxy_pass {node.huggingface}; {headers} }}"
                                                    for path, node in zip(("/", "/-/"), nodes, strict=True)), pair)
    expect_by_xet(HubClient(context.scratch, "2", endpoint, SSL_CERT_FILE=pair["tls_cert"], NO_PROXY="127.0.0.1"), hub, repo)


@case("a file that is larger than the cache comes from the Hub once if its terms are read in order")
def _(context):
    hub, repo, node = start(context, {"cache": {"max_bytes": "16MiB"}}, size=100 * MIB)
    file = repo.files()[WEIGHTS]
    content = b"".join(term.read() for term in XetSession(node.huggingface, repo).terms(file))
    expect(content == file.read(0, file.size), "wrong bytes")
    expect_copies(hub.file_bytes() / file.size, "one client")
    expect_by_xet(HubClient(context.scratch, "2", node.huggingface), hub, repo)


@case("a plan may begin inside a term, and its terms may be read in any order")
def _(context):
    _, repo, node = start(context)
    file, session = repo.files()[WEIGHTS], XetSession(node.huggingface, repo)
    plan = json_of(session.plan(file, 9_000_001))
    content = b"".join(reversed([term.read() for term in reversed(terms_of(plan))]))
    expect(content[plan["offset_into_first_range"]:] == file.read(9_000_001, file.size), "wrong bytes")
    expect_equal(session.plan(file, file.size).status, 416, "a plan past the end")


@case("a client that knows a branch's earlier file gets that file, and not the new one")
def _(context):
    hub, repo, node = start(context, {"huggingface": {"revalidate": "1ms"}})
    earlier = hashes_of(repo)[WEIGHTS]

    def push_after_listing(request, proceed):
        response = proceed(request)
        if request.kind in ("tree", "paths-info") and len(repo.commits) == 1:
            repo.commit(model_files(repo.files()[WEIGHTS].size))
        return response
    hub.filters.append(push_after_listing)
    client = HubClient(context.scratch, "2", node.huggingface)
    client.evaluate(f"hf.HfFileSystem().get_file('org/model/{WEIGHTS}', 'out/{WEIGHTS}')")
    expect_equal(hashes_in(f"{client.home}/out"), {WEIGHTS: earlier}, "the file")


@case("a token opens only its repository and a URL only its file, until the Hub refuses their owner")
def _(context):
    hub, repo, node = start(context, {"log": {"level": "debug"}}, gated=True, readers={"hf_reader"})
    hub.filters.append(lambda request, proceed: None if request.port == "xet" else proceed(request))
    file, owner = repo.files()[WEIGHTS], XetSession(node.huggingface, repo, "hf_reader")
    term = owner.terms(file)[-1]
    term.read()
    stranger = XetSession(node.huggingface, hub.add("org/open", model_files()))
    expect(stranger.plan(file).status >= 400, "another repository's token gets a plan")
    path, _, grant = term.url.partition("?grant=")
    flipped = grant[:-1] + ("1" if grant[-1] == "0" else "0")
    for text in ("", flipped, grant[:-2], owner.token):
        expect_equal(http_get(f"{path}?grant={text}").status, 403, "a changed URL")
    stranger.token = grant
    expect_equal(stranger.plan(file).status, 401, "a plan for a URL's grant")
    expect(b"hf_reader" not in bytes.fromhex(grant + owner.token), "the Hub's token can be read")
    expect(not any(secret in node.log() for secret in ("hf_reader", grant, owner.token)), "the log has a secret")
    run(node, "warm", "hf:org/model", token="hf_reader")
    repo.readers.clear()
    expect_equal(http_get(f"{node.huggingface}/org/model/resolve/main/new", {"Authorization": "Bearer hf_reader"}).status, 401,
                 "the Hub's refusal")
    expect_equal(term.get().status, 403, "the URL after the refusal")


@case("a token and a data URL outlast a restart, and have expired a day later")
def _(context):
    _, repo, node = start(context)
    file, session = repo.files()[WEIGHTS], XetSession(node.huggingface, repo)
    term = session.terms(file)[0]
    restart([node])
    expect_equal((session.plan(file).status, term.get().status), (200, 206), "the plan and the data after a restart")
    node.stop()
    node.start({"LD_PRELOAD": program("tests/clock_ahead/clock_ahead.so")}).wait_ready()
    expect_equal((session.plan(file).status, term.get().status), (401, 403), "the plan and the data a day later")
