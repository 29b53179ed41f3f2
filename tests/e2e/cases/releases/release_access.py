"""Access to blobs that a release has cached, with or without a record of their provenance, and to blobs in a mixed cluster."""

from harness.access import content
from harness.access.content import PROTOCOLS
from harness.access.origins import ANONYMOUS, COLLEAGUE, OWNER
from harness.access.routes import IMPOSTOR_URL, OTHER_REPOSITORY
from harness.access.tenants import Tenants, state_of
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.process import wait_for

from .release_builds import builds, expect_no_blame, is_first_release, needs_release, release_directory, release_version, switch


def released_content(origins):
    """One blob of each kind that the release caches."""
    if is_first_release():  # under `open` it uses only the node's credential
        return content.image(origins, "fleet") + content.digest_url(origins)
    return content.one_of_each_kind(origins)


def start_mixed(context, tenants, old_nodes):
    """Starts the release on `old_nodes` and this build on the others. A later start uses this build everywhere."""
    old, new = builds()
    configs = {node: node.config for node in tenants.nodes}
    for node in tenants.nodes:
        if node in old_nodes and is_first_release():
            node.write_config({key: value for key, value in node.config.items() if key not in ("huggingface", "objects")})
        (old if node in old_nodes else new).start(context.scratch, node)
    tenants.cluster.wait_joined()
    for node, config in configs.items():
        node.write_config(config)


def upgraded(context, challenge):
    """(two nodes of this build, the blobs that the release left on the first)"""
    release_directory()  # skips the case if there is none
    tenants = Tenants(context, 2, challenge)
    start_mixed(context, tenants, tenants.nodes)
    blobs = released_content(tenants.origins)
    tenants.bring_in(tenants.nodes[0], blobs)
    tenants.restart()
    tenants.wait_held(tenants.nodes[0], blobs)
    tenants.origins.forget_requests()
    return tenants, blobs


@case("under open, the release's blobs are read as before, and its gated files stay closed on the registry port")
def _(context):
    tenants, blobs = upgraded(context, challenge=())
    gated = [blob for blob in blobs if blob.protocol == "huggingface"]
    for when in ("after the upgrade", "after another restart"):
        for route in (OTHER_REPOSITORY, IMPOSTOR_URL):
            tenants.expect_served(tenants.nodes, [blob for blob in blobs if blob not in gated], ANONYMOUS, route, when)
            if gated:
                tenants.expect_closed(tenants.nodes, gated, [route], ANONYMOUS, when)
        tenants.expect_served(tenants.nodes, blobs, when=when)
        tenants.expect_fetched(blobs, 0, when)
        tenants.wait_held(tenants.nodes[1], blobs)
        tenants.restart()


@case("under challenge, the release's blobs are closed, fetched once more for an approved caller, and then shared")
def _(context):
    if release_version() >= (0, 3, 0):
        raise Skip("this release records provenance")
    tenants, blobs = upgraded(context, PROTOCOLS)
    first, second = tenants.nodes
    named_by_digest = [blob for blob in blobs if blob.kind in ("manifest", "layer", "URL with a digest", "LFS file")]
    tenants.expect_closed(tenants.nodes, blobs, when="after the upgrade")
    tenants.expect_served([first], blobs)
    tenants.expect_fetched(named_by_digest, 1)
    wait_for(lambda: all(state_of(first, blob)["provenance"] for blob in named_by_digest), 20, "the places are recorded")
    tenants.wait_held(first, blobs)
    tenants.origins.forget_requests()
    tenants.expect_served([second, first], blobs, COLLEAGUE)
    tenants.restart()
    tenants.wait_held(first, blobs)
    tenants.expect_served(tenants.nodes, blobs)
    tenants.expect_fetched(blobs, 0, "after their places were recorded")
    tenants.expect_closed(tenants.nodes, blobs, when="after their places were recorded")


def check_provenance(context, writer, reader):
    """The origins stay up, because they approve each caller."""
    needs_release((0, 3, 0), "provenance")
    tenants = Tenants(context, 2, PROTOCOLS)
    first, second = (writer.start(context.scratch, node) for node in tenants.nodes)
    tenants.cluster.wait_joined()
    blobs = released_content(tenants.origins)
    tenants.bring_in(first, blobs)
    recorded = [state_of(first, blob)["provenance"] for blob in blobs]
    expect(any(recorded), "no provenance was recorded")
    tenants.origins.forget_requests()
    for build in (reader, writer):
        switch(context.scratch, tenants.cluster, build, build)
        tenants.wait_held(first, blobs)
        expect_equal([state_of(first, blob)["provenance"] for blob in blobs], recorded, "the provenance")
        tenants.expect_closed(tenants.nodes, blobs)
        tenants.expect_served([second, first], blobs, COLLEAGUE)
        tenants.expect_fetched(blobs, 0)


@case("under challenge, the release's provenance admits the same callers without a download after an upgrade and a rollback")
def _(context):
    check_provenance(context, *builds())


@case("under challenge, this build's provenance admits the same callers without a download after a rollback")
def _(context):
    check_provenance(context, *reversed(builds()))


def mixed_cluster(context, challenge):
    """(an old and a new node, blobs that came in through either one and were read through the other)"""
    release_directory()  # skips the case if there is none
    tenants = Tenants(context, 2, challenge)
    old, new = tenants.nodes
    start_mixed(context, tenants, [old])
    blobs = []
    for source, reader in ((old, new), (new, old)):
        batch = released_content(tenants.origins)
        tenants.bring_in(source, batch, OWNER)
        tenants.expect_served([reader], batch, COLLEAGUE, when=f"from {source.name}")
        blobs += batch
    expect_no_blame(tenants.nodes)
    return tenants, blobs


@case("under open, old and new nodes share private content in both directions")
def _(context):
    tenants, blobs = mixed_cluster(context, challenge=())
    tenants.expect_fetched([blob for blob in blobs if blob.kind != "local object"], 1)


@case("under challenge, old and new nodes serve entitled callers, and the new node serves no stranger")
def _(context):
    tenants, blobs = mixed_cluster(context, PROTOCOLS)
    tenants.expect_closed(tenants.nodes[1:], blobs)
    if release_version() >= (0, 3, 0):  # the nodes exchange provenance
        tenants.expect_closed(tenants.nodes[:1], blobs)
        tenants.expect_fetched([blob for blob in blobs if blob.kind != "local object"], 1)
