"""Users' own logins work through a node, and a password reaches only the registry that it belongs to."""

import contextlib

from harness.mocks.mock_registry import BasicAuth, error
from harness.pulls.client import Way
from harness.pulls.daemons import Docker
from harness.pulls.enroot import Enroot
from harness.pulls.registries import PRIVATE, PUBLIC
from harness.pulls.tools import Apptainer, ApptainerWithVariables, Oras, Skopeo
from harness.pulls.world import World
from harness.runner.cases import case, expect


@case("under challenge, APPTAINER_DOCKER_PASSWORD does not reach the default registry's token server")
def _(context):
    world = World(context.scratch)
    client = ApptainerWithVariables(world, Way.MIRROR)
    world.node("challenge")
    client.log_in(world.corp)
    try:
        client.pull_through_node(world.corp, PRIVATE)
    finally:
        world.expect_no_stray_credential()


@case("under challenge, Apptainer pulls a public image of a registry that is not the default")
def _(context):
    world = World(context.scratch)
    client = Apptainer(world, Way.MIRROR)
    world.node("challenge")
    client.pull_through_node(world.corp, PUBLIC)
    world.expect_no_stray_credential()


def pull_private_images(context, kind, way, **node_options):
    world = World(context.scratch)
    client = kind(world, way, world.node(**node_options).mirror)
    for registry in (world.corp, world.basic):
        client.log_in(registry)
        client.pull_through_node(registry, PRIVATE)
    world.expect_no_stray_credential()


@case("after `registries apply`, Apptainer pulls with a login that is stored for the mirror too")
def _(context):
    pull_private_images(context, Apptainer, Way.MIRROR)


@case("Apptainer's stored login keeps working after `registries apply`, and its other registries go through the node")
def _(context):
    world = World(context.scratch)
    client = Apptainer(world, Way.DIRECT)
    world.node()
    for registry in (world.hub, world.basic):
        client.log_in(registry)
    client.apply()
    for registry in (world.hub, world.basic):
        client.pull(registry, PRIVATE)
    client.pull_through_node(world.corp, PUBLIC)
    world.expect_no_stray_credential()


@case("Apptainer with a login that was stored after `registries apply` is told to log in to the mirror")
def _(context):
    world = World(context.scratch)
    client = Apptainer(world, Way.MIRROR)
    world.node()
    client.log_in_at_registry_only(world.corp)
    client.pull_through_node(world.corp, PUBLIC)
    message = client.refusal(world.corp, PRIVATE)
    expect("log in" in message.lower() or "login" in message, f"no advice in: {message}")


@case("after `registries apply`, skopeo with a login for the registry alone continues at the registry")
def _(context):
    world = World(context.scratch)
    client = Skopeo(world, Way.MIRROR)
    world.node("challenge")
    for registry in client.registries():
        client.log_in_at_registry_only(registry)
        client.pull(registry, PRIVATE)
    world.expect_no_stray_credential()


@case("Docker logs in and pulls by a prefixed name")
def _(context):
    pull_private_images(context, Docker, Way.PREFIXED)


@case("Docker logs in and pulls at a mirror port with TLS")
def _(context):
    pull_private_images(context, Docker, Way.PREFIXED, has_tls=True)


@case("enroot logs in and pulls by a prefixed name")
def _(context):
    pull_private_images(context, Enroot, Way.PREFIXED)


@case("enroot pulls from a mirror port with TLS, with plain HTTP forbidden")
def _(context):
    pull_private_images(context, Enroot, Way.PREFIXED, access="challenge", has_tls=True)


@case("a user who has logged in pulls a public image when the anonymous quota is spent")
def _(context):
    world = World(context.scratch)
    world.hub.spend_anonymous_quota()
    world.node()
    for client in (Skopeo(world, Way.PREFIXED), Oras(world, Way.PREFIXED)):  # oras sends a login only after a 401
        world.hub.publish(PUBLIC, 50_000)
        client.log_in(world.hub, world.hub.bound_login)
        client.pull_through_node(world.hub, PUBLIC)


@case("a default registry whose repositories may look like prefixed names gets no other registry's password")
def _(context):
    world = World(context.scratch)
    client = Skopeo(world, Way.PREFIXED)
    for access, default in (("open", world.corp), ("challenge", world.basic)):
        node = world.node(access, default)
        for registry in client.registries():
            client.log_in(registry)
            client.pull_through_node(registry, PRIVATE)
        world.expect_no_stray_credential()
        node.stop()


@case("a login for the mirror's host stays with its registry when the user pulls from others, also after a restart")
def _(context):
    world = World(context.scratch)
    client = Skopeo(world, Way.PREFIXED)
    node = world.node()
    client.log_in(world.corp)
    client.pull_through_node(world.hub, PUBLIC)
    client.pull_through_node(world.corp, PRIVATE)
    client.refusal(world.hub, PRIVATE)
    world.expect_no_stray_credential()
    node.stop()
    node.start().wait_ready()
    client.refusal(world.basic, PRIVATE)
    world.expect_no_stray_credential()


@case("with mirror.login_registry, no other registry sees a plain login, even before its first use")
def _(context):
    world = World(context.scratch)
    client = Skopeo(world, Way.PREFIXED)
    node = world.node()
    node.stop()
    node.change_config({"mirror": {"login_registry": f"https://{world.corp.name}/"}})
    node.start().wait_ready()
    client.log_in(world.corp)
    message = client.refusal(world.basic, PRIVATE)
    world.expect_no_stray_credential()
    expect("mirror.login_registry" in message, message)
    client.pull_through_node(world.corp, PRIVATE)
    client.log_in(world.basic, world.basic.bound_login)
    client.pull_through_node(world.basic, PRIVATE)
    world.expect_no_stray_credential()


@case("Apptainer's login stays with one host of a domain, and reaches a second one that the user name names")
def _(context):
    world = World(context.scratch)
    sibling = world.corp_sibling
    world.node()
    stored = Apptainer(world, Way.MIRROR)
    stored.log_in(world.hub)
    stored.pull_through_node(world.hub, PRIVATE)
    stored.refusal(world.basic, PRIVATE)
    world.expect_no_stray_credential()
    client = Apptainer(world, Way.MIRROR)
    client.apply(sibling.name)
    client.log_in(world.corp)
    client.build(f"{world.corp.name}/{PRIVATE}:v1")
    with contextlib.suppress(AssertionError):
        client.build(f"{sibling.name}/{PRIVATE}:v1")
    world.expect_no_stray_credential()
    login = world.corp.login
    next(guard for guard in sibling.api.filters if isinstance(guard, BasicAuth)).users.update([login])
    client.log_in(sibling, login._replace(user=f"{sibling.name}/{login.user}"))
    client.pull_through_node(sibling, PRIVATE)


@case("`apptainer build`, which asks for no token, keeps a stored login with its registry too")
def _(context):
    world = World(context.scratch)
    world.node()
    client = Apptainer(world, Way.MIRROR)
    client.log_in(world.corp)
    client.build(f"{world.corp.name}/{PRIVATE}:v1")
    with contextlib.suppress(AssertionError):
        client.build(f"{PRIVATE}:v1")
    world.expect_no_stray_credential()


@case("a login opens a repository that the registry has hidden from an anonymous pull behind a 404")
def _(context):
    def hide(request, proceed):
        response = proceed(request)
        is_denied = response.status == 401 and "insufficient" in response.headers["WWW-Authenticate"]
        return error(404, "NAME_UNKNOWN") if is_denied else response

    world = World(context.scratch)
    world.corp.api.filters.insert(0, hide)
    world.node()
    for kind in (Skopeo, Oras):
        repo = f"team/{kind.kind}"
        world.corp.publish(repo, 5000)
        client = kind(world, Way.PREFIXED)
        client.refusal(world.corp, repo)
        client.log_in(world.corp, world.corp.bound_login)
        client.pull_through_node(world.corp, repo)


@case("Docker with registry-mirrors pulls a private image with an account's password, which the node withholds")
def _(context):
    world = World(context.scratch)
    client = Docker(world, Way.MIRROR, world.node().mirror)
    client.log_in(world.hub, world.hub.add_account("ann", "a plain password"))
    client.pull_through_node(world.hub, PUBLIC)
    client.pull(world.hub, PRIVATE)
