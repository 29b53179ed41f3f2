"""hf_xet verifies nothing and keeps the terms that it has, so the node must keep a wrong file from completing."""

import pathlib
import shutil

from harness.clients.hub_clients import HubClient, hashes_in, hashes_of, in_background, snapshot_call
from harness.clients.xet_client import XetSession
from harness.mocks.mock_hub import Response
from harness.operations.commands import restart, run
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

from .xet import WEIGHTS, expect_by_xet, start

SIZE = 28 * MIB + 5
SMALL_CACHE = {"cache": {"max_bytes": "8MiB"}}

for place, flipped in (("first", MIB), ("second", 9 * MIB), ("last", SIZE - 1)):
    for cache, settings in (("", {}), (" of a file that does not fit the cache", SMALL_CACHE)):
        @case(f"a wrong byte in the {place} term{cache} never completes, and the same process then gets the right file")
        def _(context, offset=flipped, config=settings):
            hub, repo, node = start(context, config, size=SIZE)
            file = repo.files()[WEIGHTS]
            hub.corrupt(file, offset)
            hub.hold_beyond(20 * MIB)
            hub.filters.append(lambda request, proceed: hub.corrupt(file, 0, 0) or proceed(request)
                               if request.path.endswith("/refs") else proceed(request))
            client = HubClient(context.scratch, "2", node.huggingface)
            runs = in_background(client.attempt, *[snapshot_call(repo)] * 2, "bool(hf.list_repo_refs('org/model'))",
                                 snapshot_call(repo))
            client.wait_for_partial_file(16 * MIB)
            hub.release()
            first, second, _, repaired = runs.result()
            expect("404" in first.get("message", "") and "error" in second and "value" in repaired, f"{runs.result()}")
            expect_equal(hashes_in(repaired["value"]), hashes_of(repo), "the files")


def take_wrong_term(hub, repo, node):
    """(session, terms) of a download that has got a wrong first term, and whose end the Hub withholds."""
    file, session = repo.files()[WEIGHTS], XetSession(node.huggingface, repo)
    terms = session.terms(file)
    expect(terms[0].read() != file.read(0, 8 * MIB), "the first term is right")
    expect(hub.file_bytes(file) < file.size, "the Hub has sent all")
    return session, terms


def start_with_flip(context, *configs):
    hub, repo, *nodes = start(context, *configs, size=SIZE)
    hub.corrupt(repo.files()[WEIGHTS], MIB, times=1)
    hub.hold_beyond(20 * MIB)
    return hub, repo, *nodes


def expect_revoked(session, terms, file):
    expect_equal([term.get().status for term in reversed(terms)], [404] * len(terms), "the URLs of the plan")
    expect_equal(session.plan(file, 16 * MIB).status, 404, "a further plan of the same download")
    again = session.terms(file)
    expect(not {term.xorb for term in again} & {term.xorb for term in terms}, "a xorb id is used again")
    expect(b"".join(term.read() for term in again) == file.read(0, file.size), "the new download has wrong bytes")


@case("wrong bytes from a peer revoke the plans on both nodes, also beyond a restart")
def _(context):
    hub, repo, *nodes = start_with_flip(context, {}, {})
    downloads = [take_wrong_term(hub, repo, node) for node in nodes]
    hub.release()
    for session, terms in downloads:
        expect_revoked(session, terms, repo.files()[WEIGHTS])
    restart(nodes)
    expect_equal([terms[-1].get().status for _, terms in downloads], [404, 404], "the last terms")


@case("a wrong term is noticed although a crash has lost the chunks that it came from")
def _(context):
    hub, repo, node = start_with_flip(context)
    session, terms = take_wrong_term(hub, repo, node)
    node.kill9()
    shutil.rmtree(f"{node.home}/data/partial")
    hub.release()
    restart([node])
    run(node, "warm", "hf:org/model")
    expect_revoked(session, terms, repo.files()[WEIGHTS])


@case("a term that is read again after the last one has left is checked too")
def _(context):
    hub, repo, node = start(context, size=SIZE)
    file = repo.files()[WEIGHTS]
    terms = XetSession(node.huggingface, repo).terms(file)
    terms[-1].read()
    restart([node])
    run(node, "rm", "hf:org/model")
    hub.corrupt(file, MIB)
    expect_equal(terms[0].get().status, 404, "the first term")


@case("an outage in a file's last bytes revokes no plan")
def _(context):
    hub, repo, node = start(context, size=32 * MIB + 5)
    file = repo.files()[WEIGHTS]
    hub.hold_beyond(32 * MIB)
    terms = XetSession(node.huggingface, repo).terms(file)
    terms[2].read()
    wait_for(lambda: node.have_bytes(f"sha256:{file.sha256}") >= 32 * MIB, 60, "only the end is missing")
    hub.stop()
    expect_equal(terms[-1].get().status, 504, "the last term in the outage")
    hub.start()
    expect(terms[-1].read() == file.read(31 * MIB, MIB + 5), "the last term after it")


@case("a refusal by the CDN is final, so that the client does not ask again for minutes")
def _(context):
    hub, repo, node = start(context)
    hub.filters.append(lambda request, proceed: Response(403) if request.port == "cdn" else proceed(request))
    expect_equal(XetSession(node.huggingface, repo).terms(repo.files()[WEIGHTS])[0].get().status, 404, "the first term")


@case("damage in a node's own copy and in a peer's is repaired")
def _(context):
    hub, repo, *nodes = start(context, {}, {}, size=SIZE)
    run(nodes[0], "warm", "--all", "hf:org/model")
    for node in nodes:
        node.stop()
        [path] = pathlib.Path(node.home, "data/blobs").rglob(repo.files()[WEIGHTS].sha256)
        with path.open("r+b") as blob:
            blob.seek(11 * MIB)
            blob.write(bytes(64))
    restart(nodes)
    expect_by_xet(HubClient(context.scratch, "2", nodes[0].huggingface), hub, repo)


for ending, settings in (("a crash", {}), ("a crash, for a file that does not fit the cache,", SMALL_CACHE), ("SIGTERM", {})):
    @case(f"{ending} in mid-download of a gated model gives the right file")
    def _(context, is_crash=ending != "SIGTERM", config=settings):
        hub, repo, node = start(context, config, size=SIZE, gated=True, readers={"hf_reader"})
        repo.commit({WEIGHTS: repo.files()[WEIGHTS]})
        hub.hold_beyond(20 * MIB)  # hf_xet asks for four terms at a time, in any order, so at most three may stall
        client = HubClient(context.scratch, "2", node.huggingface, "hf_reader")
        download = in_background(expect_by_xet, client, hub, repo)
        client.wait_for_partial_file()
        if is_crash:
            node.kill9()
        else:
            hub.rate = 8 * MIB
        hub.release()
        restart([node])
        download.result()
