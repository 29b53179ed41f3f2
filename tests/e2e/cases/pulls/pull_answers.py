"""Real clients get the registry's own image or error from a node, also if they have no fallback."""

import time

from harness.mocks.mock_registry import error
from harness.pulls.client import Way
from harness.pulls.daemons import Containerd, Containerd2, Ollama
from harness.pulls.enroot import Enroot
from harness.pulls.registries import PRIVATE, PUBLIC
from harness.pulls.tools import Apptainer, Skopeo
from harness.pulls.world import World
from harness.runner.cases import case, expect


@case("Apptainer waits for a layer whose first byte comes after 9 s")
def _(context):
    world = World(context.scratch)
    client = Apptainer(world, Way.MIRROR)
    world.node()

    def delay(request, proceed):
        if world.corp.images[PUBLIC].biggest.digest in request.path:
            time.sleep(9)
        return proceed(request)

    world.corp.storage.filters.append(delay)
    client.pull_through_node(world.corp, PUBLIC)


@case("Apptainer pulls through a new node whose seed is down")
def _(context):
    world = World(context.scratch)
    client = Apptainer(world, Way.MIRROR)
    world.isolated_node()
    client.pull(world.corp, PUBLIC)


@case("with http_proxy, enroot gets the image of the URL's host, not the default registry's of the same name")
def _(context):
    world = World(context.scratch)
    client = Enroot(world, Way.PROXY)
    world.node()
    client.pull_through_node(world.corp, PUBLIC)
    client.log_in(world.corp)
    client.pull_through_node(world.corp, PRIVATE)
    expect(not world.hub.api.requests, "the default registry was asked")
    world.expect_no_stray_credential()


@case("Ollama pulls a model")
def _(context):
    world = World(context.scratch)
    client, registry = Ollama(world, Way.UNPREFIXED), world.model_registries[0]
    world.node(default=registry)
    client.pull_through_node(registry, PUBLIC)


def expect_429_in_message(context, kind):
    world = World(context.scratch)
    direct, mirrored = kind(world, Way.DIRECT), kind(world, Way.MIRROR)
    world.hub.spend_anonymous_quota()
    world.node()
    for client in (direct, mirrored, mirrored):  # the kubelet tries again, when the node already knows of the quota
        message = client.refusal(world.hub, PUBLIC)
        expect("429 Too Many Requests" in message, f"{client.way.value}: {message}")


@case("a pull over CRI with containerd 1.6 names the 429 when Docker Hub's quota is spent")
def _(context):
    expect_429_in_message(context, Containerd)


@case("a pull over CRI with containerd 2 names the 429 when Docker Hub's quota is spent")
def _(context):
    expect_429_in_message(context, Containerd2)


@case("skopeo with a prefixed name waits out a manifest's short Retry-After")
def _(context):
    refusals = [error(429, "TOOMANYREQUESTS", **{"Retry-After": "3"}) for _ in range(2)]
    world = World(context.scratch)
    world.corp.api.filters.append(
        lambda request, proceed: refusals.pop() if refusals and "/manifests/" in request.path else proceed(request))
    world.node()
    Skopeo(world, Way.PREFIXED).pull_through_node(world.corp, PUBLIC)
