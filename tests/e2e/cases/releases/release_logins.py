"""The logins that a release has bound to their registries."""

from harness.pulls.world import World
from harness.runner.cases import case

from cases.pulls.pull_bindings import bound_client, expect_still_bound, flood_names, node_with_hub
from .release_builds import builds, close, needs_release


@case("a release's binding holds after an upgrade, also if other names flood the node before its next use")
def _(context):
    needs_release((0, 4, 0), "logins at the mirror")
    old, new = builds()
    world = World(context.scratch)
    node = old.start(context.scratch, node_with_hub(world)).wait_ready()
    client = bound_client(world)
    close(node)
    flood_names(new.start(context.scratch, node).wait_ready())
    expect_still_bound(world, client)
