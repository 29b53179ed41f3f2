"""Releases before 0.5.0 serve no xet, and 0.4.0 has kept false hashes for the files of a "Xet V2" repository."""

import os
import time

from harness.clients.basic import http_get
from harness.clients.hub_clients import HubClient, hashes_in, hashes_of, model_files
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.origins.image import MIB
from harness.runner.cases import Skip, case, expect, expect_copies, expect_equal
from harness.runner.process import wait_for

from cases.models.hub_xet_ids import MODEL, drop_sha256
from cases.models.xet import client_with_direct_listing, expect_by_xet
from .release_builds import builds, needs_release, release_version, switch

for field, kept in (("xet_hash", "warm"), ("oid", "warm"), ("oid", "listing")):
    @case(f"after a release's {kept}, a repeated warm succeeds under the new build, with the ETag {field}")
    def _(context, tag_field=field, kept=kept):
        if release_version() != (0, 4, 0):
            raise Skip("only 0.4.0 has kept such hashes")
        old, new = builds()
        hub = MockHub(context.scratch)
        repo = hub.add("org/model", model_files(12 * MIB))
        drop_sha256(hub, repo, tag_field)
        cluster = context.idle_cluster(hub, 2, hub.config())
        first, second = (old.start(context.scratch, node) for node in cluster.nodes)
        cluster.wait_joined()
        if kept == "warm":
            expect(old.run(first, "warm", MODEL).returncode != 0, "the release has no such fault")
        else:
            commit, = repo.commits
            expect_equal(http_get(f"{second.huggingface}/api/models/org/model/tree/{commit}").status, 200, "the listing")
        switch(context.scratch, cluster, new, new)

        def warms():
            done = new.run(second, "warm", MODEL)
            print(done.stderr, end="")
            return done.returncode == 0
        wait_for(warms, 60, "warm succeeds", every=1)
        expect_equal(hashes_in(new.must(first, "get", MODEL).strip()), hashes_of(repo), "the files")


def start_mixed(context, **options):
    """(hub, repository, the release's node, the new node)"""
    needs_release((0, 3, 0), "stored listings")
    hub = MockHub(context.scratch)
    repo = hub.add("org/model", model_files(12 * MIB), **options)
    cluster = context.idle_cluster(hub, 2, hub.config())
    nodes = [build.start(context.scratch, node) for build, node in zip(builds(), cluster.nodes, strict=True)]
    cluster.wait_joined()
    return hub, repo, *nodes


@case("with the listings of a new node, a release's client uses xet only if the release serves it, also in an outage")
def _(context):
    hub, repo, old, new = start_mixed(context)
    builds()[1].must(new, "warm", "--pin", MODEL)
    for _ in range(2):
        client = HubClient(context.scratch, "2", old.huggingface)
        client.expect_snapshots(repo)
        expect_equal(bool(client.used_xet()), release_version() >= (0, 5, 0), "the client used xet")
        hub.stop()
    expect_equal(client.evaluate("hf.list_repo_refs('org/model').branches[0].target_commit"), [repo.resolve()], "the refs")


@case("a new node serves by xet what a release has cached without ids")
def _(context):
    hub, repo, old, new = start_mixed(context)
    builds()[0].must(old, "warm", MODEL)

    def uses_xet():
        client = HubClient(context.scratch, "2", new.huggingface)
        client.expect_snapshots(repo)
        return client.used_xet()
    wait_for(uses_xet, 60, "the node has learned the ids")
    expect_by_xet(client_with_direct_listing(context, hub, new), hub, repo)
    expect_copies(hub.file_bytes() / repo.size(), "all clients")


for outcome, is_outage in (("while a slow Hub tells the ids", False), ("in an outage, once it is pinned again", True)):
    @case(f"all shards of a release's pin go by xet {outcome}")
    def _(context, is_outage=is_outage):
        needs_release((0, 3, 0), "stored listings")
        old, new = builds()
        hub = MockHub(context.scratch)
        repo = hub.add("org/model", {"config.json": b"{}", **{f"{number}.bin": Lfs(os.urandom(MIB)) for number in range(6)}})
        cluster = context.idle_cluster(hub, 1, hub.config())
        node = old.start(context.scratch, cluster.nodes[0])
        cluster.wait_joined()
        client = client_with_direct_listing(context, hub, node)
        old.must(node, "warm", "--pin", MODEL)
        switch(context.scratch, cluster, new)
        hub.filters.append(lambda request, proceed: time.sleep(0.5 * ("/tree/" in request.path)) or proceed(request))
        if is_outage:
            new.must(node, "warm", "--pin", MODEL)
            hub.stop()
            switch(context.scratch, cluster, new)
        expect_by_xet(client, hub, repo)


@case("a SHA-256 git repository works through both builds in turn")
def _(context):
    _, repo, old, new = start_mixed(context, object_format="sha256")
    for node in (old, new, old, new):
        client = HubClient(context.scratch, "2", node.huggingface, HF_HUB_DISABLE_XET="1")
        client.evaluate("hf.hf_hub_download('org/model', 'model.safetensors')")
        client.expect_snapshots(repo)
    builds()[1].must(new, "warm", MODEL)
