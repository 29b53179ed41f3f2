"""A plain login at the mirror stays with the one host that has accepted it, and Docker Hub does not get it by mistake."""

import http.client
import re

from harness.clients.basic import http_get
from harness.mocks.mock_hub import MockHub, Response
from harness.mocks.mock_registry import basic
from harness.nodes.cluster import HUGGINGFACE_PORT
from harness.pulls.client import Way
from harness.pulls.registries import PRIVATE, PUBLIC
from harness.pulls.tools import Skopeo
from harness.pulls.world import World
from harness.runner.cases import case, expect, expect_equal

CACHED_NAMES_MAX = 16_384


def node_with_hub(world):
    """Stopped. Its Hub has none of the files that it is asked for."""
    hub, node = MockHub(world.scratch), world.node()
    hub.filters.append(lambda *_: Response(404, {"X-Error-Code": "EntryNotFound", "X-Repo-Commit": "c" * 40}))
    node.stop()
    node.change_config(hub.config())
    return node


def flood_names(node):
    """Each HEAD leaves a name for the branch and one for its commit."""
    connection = http.client.HTTPConnection(node.address, HUGGINGFACE_PORT, timeout=30)
    for number in range(CACHED_NAMES_MAX // 2 + 100):
        connection.request("HEAD", f"/org/model/resolve/main/{number}")
        with connection.getresponse() as response:
            expect_equal(response.status, 404, "a missing file")
    connection.close()


def bound_client(world):
    client = Skopeo(world, Way.PREFIXED)
    client.log_in(world.corp)
    client.pull_through_node(world.corp, PRIVATE)
    return client


def expect_still_bound(world, client):
    client.refusal(world.basic, PRIVATE)
    world.expect_no_stray_credential()
    world.corp.publish(PRIVATE, 5000)
    client.pull_through_node(world.corp, PRIVATE)


@case("a binding outlasts a flood of other names, and a crash")
def _(context):
    world = World(context.scratch)
    node = node_with_hub(world).start().wait_ready()
    client = bound_client(world)
    flood_names(node)
    expect_still_bound(world, client)
    node.kill9()
    node.start().wait_ready()
    expect_still_bound(world, client)


@case("a mistyped name does not show an unbound login to Docker Hub")
def _(context):
    world = World(context.scratch)
    for access in ("open", "challenge"):
        node = world.node(access)
        for way in (Way.UNPREFIXED, Way.PREFIXED):
            client = Skopeo(world, way)
            client.log_in(world.corp)
            client.pull_through_node(world.hub, PUBLIC)
            message = client.refusal(world.hub, PRIVATE)
            world.expect_no_stray_credential()
            expect("docker.io/USER" in message, f"no advice in: {message}")
        challenge = http_get(f"{node.mirror}/v2/{PRIVATE}/manifests/v1", {"User-Agent": "other/1"}).headers["www-authenticate"]
        expect_equal(re.findall('realm="(.*?)"', challenge), [node.mirror + "/v2/token"], "where an unknown client logs in")
        client.pull_through_node(world.corp, PRIVATE)
        node.stop()


@case("Docker Hub gets its own access token, and an account's password if the user name says so")
def _(context):
    world = World(context.scratch)
    world.node("challenge")
    client = Skopeo(world, Way.UNPREFIXED)
    account = world.hub.add_account("ann", "a plain password")
    for login in (world.hub.login, account._replace(user="docker.io/ann")):
        client.log_in(world.hub, login)
        client.pull_through_node(world.hub, PRIVATE)


@case("an access token of Docker Hub goes to no other registry, although public pulls do not bind it")
def _(context):
    world = World(context.scratch)
    world.node()
    client = Skopeo(world, Way.PREFIXED)
    client.log_in(world.hub)
    client.pull_through_node(world.hub, PUBLIC)
    client.refusal(world.basic, PRIVATE)
    world.expect_no_stray_credential()


@case("a user whose login is withheld is told so when the anonymous quota is spent")
def _(context):
    world = World(context.scratch)
    world.hub.spend_anonymous_quota()
    world.node()
    client = Skopeo(world, Way.PREFIXED)
    client.log_in(world.corp)
    message = client.refusal(world.hub, PUBLIC)
    world.expect_no_stray_credential()
    expect("docker.io/USER" in message, f"no advice in: {message}")


@case("a script's password reaches neither Docker Hub by mistake nor a registry that is not its owner")
def _(context):
    world = World(context.scratch)
    node = world.node("challenge")

    def statuses(prefix):
        return {http_get(f"{node.mirror}/v2/{prefix}{PRIVATE}/manifests/v1",
                         {"User-Agent": agent, "Authorization": basic(*world.corp.login)}).status
                for agent in ("curl/8.0", "python-requests/2.32")}

    expect_equal([statuses(prefix) for prefix in ("", "docker.io/", "corp.test/")], [{401}, {401}, {200}], "the answers")
    bound_client(world)
    expect_equal([statuses(prefix) for prefix in ("basic.test/", "corp.test/")], [{401}, {200}], "the answers once it is bound")
    world.expect_no_stray_credential()
