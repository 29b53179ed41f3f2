"""What follows a stray refusal, an expired URL or an outage of the Hub."""

import json
import threading

from harness.clients.basic import http_get, http_request
from harness.clients.hub_clients import OLD_XET, HubClient, bearer, download_hash, file_url, model_files
from harness.clients.xet_client import XetSession
from harness.mocks import mock_registry
from harness.mocks.mock_hub import MockHub, Response
from harness.operations.commands import restart, run
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

WEIGHTS = "model.safetensors"


def start(context, count, size=9 * MIB, **options):
    hub = MockHub(context.scratch)
    return hub, hub.add("org/model", model_files(size), **options), context.cluster(hub, count, hub.config(revalidate="1s")).nodes


for event in ("at once", "after a restart"):
    @case(f"one stray 403 for a HEAD does not end the xet downloads of a public model, {event}")
    def _(context, restarts=event != "at once"):
        hub, repo, nodes = start(context, 2)
        file, once = repo.files()[WEIGHTS], threading.Lock()
        for node in nodes:
            download_hash(file_url(node.huggingface, repo, WEIGHTS, repo.resolve()))
        at_main = file_url(nodes[0].huggingface, repo, WEIGHTS)
        download_hash(at_main)
        running = [XetSession(node.huggingface, repo).terms(file) for node in nodes]
        hub.filters.append(lambda request, proceed: Response(403) if request.method == "HEAD" and once.acquire(blocking=False)
                           else proceed(request))
        wait_for(lambda: http_request("HEAD", at_main) and once.locked(), 20, "the node asks the Hub again", every=0.2)
        if restarts:
            restart(nodes)
        for node, terms in zip(nodes, running, strict=True):
            wait_for(lambda terms=terms: terms[0].get().status == 206, 20, f"{node.name} continues a download", every=0.2)
            later = XetSession(node.huggingface, repo).terms(file)
            expect(b"".join(term.read() for term in later) == file.read(0, file.size), f"{node.name}: wrong bytes")


@case("two plans for one file name the same xorbs")
def _(context):
    _, repo, [node] = start(context, 1, 20 * MIB)
    session, file = XetSession(node.huggingface, repo), repo.files()[WEIGHTS]
    first = session.terms(file)
    first[0].read()
    for other in (session, XetSession(node.huggingface, repo)):
        expect_equal([term.xorb for term in other.terms(file)], [term.xorb for term in first], "the xorb ids")


@case("hf_xet 1.2 renews a data URL that gets 403")
def _(context):
    _, repo, [node] = start(context, 1, 20 * MIB)
    forwarder, once = mock_registry.MockRegistry(context.scratch), threading.Lock()

    def forward(request):
        """As a port forward does, it leaves the headers unchanged."""
        if request.path.startswith("/-/xet/data/") and once.acquire(blocking=False):
            return mock_registry.Response(403)
        answer = http_request(request.method, node.huggingface + request.target, request.headers, body=request.body or None)
        size = int(answer.headers.pop("content-length", 0))
        return mock_registry.Response(answer.status, answer.headers, answer.body or bytes(size))

    forwarder.serve = forward
    HubClient(context.scratch, OLD_XET, forwarder.endpoint).expect_snapshots(repo)
    expect(once.locked(), "the client did not use xet")


def serve_documents(hub, documents, token=""):
    """`documents`: {path: JSON value}, for callers with that token."""
    def answer(request, proceed):
        if request.path not in documents:
            return proceed(request)
        if request.token != token:
            return Response(401)
        return Response(200, {"Content-Type": "application/json"}, json.dumps(documents[request.path]).encode())
    hub.filters.append(answer)


@case("the calls of kernels.get_kernel for a pinned repository are answered in an outage")
def _(context):
    hub, _, nodes = start(context, 2, MIB)
    files = {"build/torch-universal/k/__init__.py": b"pass"}
    repo = hub.add("org/k", files, type="kernels")
    commit = repo.commit(files, "v1")
    serve_documents(hub, {"/api/organizations/org/overview": {"name": "org", "fullname": "Org", "avatarUrl": ""}})
    run(nodes[0], "warm", "--pin", "hf:kernels/org/k@v1")
    calls = {"hf.HfApi().get_organization_overview('org').fullname": "Org",
             "{ref.name: ref.target_commit for ref in hf.list_repo_refs('org/k', repo_type='kernel').branches}['v1']": commit,
             f"[entry.path for entry in hf.list_repo_tree('org/k', 'build', repo_type='kernel', revision='{commit}')]":
             ["build/torch-universal"]}
    wanted = [{"value": value} for value in calls.values()]
    clients = [HubClient(context.scratch, "2", node.huggingface) for node in nodes]
    expect_equal(clients[0].attempt(*calls), wanted, "the answers before the outage")
    hub.stop()
    expect_equal(clients[0].attempt(*calls), wanted, "the answers in the outage")
    wait_for(lambda: clients[1].attempt(*calls) == wanted, 30, "the other node gives the same answers")


@case("an answer of an unknown API route is kept for an outage, and only for its token")
def _(context):
    hub, _, [node] = start(context, 1, MIB)
    serve_documents(hub, {"/api/new-feature/org/thing": {"secret": 1}}, "hf_a")
    url = f"{node.huggingface}/api/new-feature/org/thing"
    expect_equal(http_get(url, bearer("hf_a")).status, 200, "the status before the outage")
    hub.stop()
    kept = http_get(url, bearer("hf_a"), 90)
    expect_equal((kept.status, kept.body), (200, b'{"secret": 1}'), "the answer in the outage")
    for token in ("hf_b", None):
        expect(b"secret" not in http_get(url, bearer(token), 90).body, f"the token {token} gets the answer")
