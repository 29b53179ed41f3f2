"""A release has kept false hashes for the files of a "Xet V2" repository."""

from harness.cases import case, expect, expect_equal
from harness.clients import http_get
from harness.hub_clients import hashes_in, hashes_of, model_files
from harness.image import MIB
from harness.mock_hub import MockHub
from harness.process import wait_for

from cases.models.hub_xet_ids import MODEL, drop_sha256
from .release_builds import builds, needs_release, switch

for field, kept in (("xet_hash", "warm"), ("oid", "warm"), ("oid", "listing")):
    @case(f"after a release's {kept}, a repeated warm succeeds under the new build, with the ETag {field}")
    def _(context, tag_field=field, kept=kept):
        needs_release((0, 4, 0), "such kept hashes")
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
