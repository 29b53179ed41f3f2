"""Whatever a real client pulls directly, it pulls through a node: in every way, access mode and state of the node."""

import concurrent.futures
import contextlib
import functools
import os

from harness.origins.image import MIB
from harness.pulls.client import Way
from harness.pulls.daemons import Containerd, Containerd2, Docker, Ollama
from harness.pulls.enroot import Enroot
from harness.pulls.registries import PRIVATE, PUBLIC
from harness.pulls.tools import Apptainer, ApptainerWithVariables, Oras, Skopeo
from harness.pulls.world import World
from harness.runner.cases import alone, case, expect, expect_copies

CLIENTS = (Apptainer, ApptainerWithVariables, Skopeo, Oras, Containerd, Containerd2, Docker, Ollama, Enroot)
WARM_COPIES_MAX = 0.001  # an access check reads one byte of a blob


class Cells:
    """Lets a case go on after a failed cell, so that it reports all of them."""

    def __init__(self):
        self._failures = []

    @contextlib.contextmanager
    def cell(self, name):
        try:
            yield
        except AssertionError as failure:
            self._failures.append(f"{name}: {failure}")

    def expect_all_passed(self):
        expect(not self._failures, "\n    ".join([f"{len(self._failures)} cells failed", *self._failures]))


def images_of(client):
    return [(registry, repo) for registry in client.registries() for repo in client.repositories(registry)]


def log_in_if_private(client, registry, repo):
    client.log_out()
    if repo == PRIVATE:
        client.log_in(registry)


def direct(context, kind):
    """The control: the mocks serve this client, and refuse it a private image without a login."""
    world = World(context.scratch)
    client = kind(world, Way.DIRECT)
    for registry, repo in images_of(client):
        client.log_out()
        if repo == PRIVATE:
            client.refusal(registry, repo)
            client.log_in(registry)
        client.pull(registry, repo)
    world.expect_no_stray_credential()


def row(context, kind, way, access):
    world, cells = World(context.scratch), Cells()
    client = kind(world, way)
    default = client.registries()[0]
    node = world.node(access, default)
    for registry, repo in images_of(client):
        with cells.cell(f"{registry.name}/{repo}, cold"):
            log_in_if_private(client, registry, repo)
            expect(client.pull_through_node(registry, repo) >= 1, "the node did not fetch the image")
            with cells.cell(f"{registry.name}/{repo}, warm"):
                expect_copies(client.pull_through_node(registry, repo), "a second pull", WARM_COPIES_MAX)
            if (repo, access) == (PRIVATE, "challenge"):
                with cells.cell(f"{registry.name}/{repo}, warm, without a login"):
                    client.log_out()
                    client.refusal(registry, repo)
    for registry, repo in images_of(client):
        node.stop()
        node = world.isolated_node(access, default)
        with cells.cell(f"{registry.name}/{repo}, isolated"):
            log_in_if_private(client, registry, repo)
            client.pull(registry, repo)
    with cells.cell("all pulls"):
        world.expect_no_stray_credential()
    cells.expect_all_passed()


def foreign_login(context, kind, way, access):
    """The client offers the login of the mirror's host with every image. `corp` is the registry that it belongs to."""
    world = World(context.scratch)
    client = kind(world, way)
    world.node(access)

    def pull_from_others():
        client.pull_through_node(world.hub, PUBLIC)
        client.refusal(world.hub, PRIVATE)
        client.refusal(world.basic, PRIVATE)
        world.expect_no_stray_credential()

    client.log_in(world.corp, world.corp.bound_login)
    pull_from_others()
    client.pull_through_node(world.corp, PRIVATE)
    client.log_in(world.corp)
    client.pull_through_node(world.corp, PRIVATE)
    pull_from_others()


def crowd(context, kind, way, access):
    world = World(context.scratch)
    nodes = world.nodes(3, access, world.model_registries[0] if kind is Ollama else None)
    clients = [kind(world, way, node.mirror) for node in nodes]
    registry = clients[0].registries()[:2][-1]  # not the default one, if this way reaches another
    registry.storage.rate = 40 * MIB  # so that the pulls overlap
    for repo in clients[0].repositories(registry):
        image, before = registry.publish(repo, 20 * MIB, 3 * MIB), registry.blob_bytes()
        for client in clients:
            log_in_if_private(client, registry, repo)
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            for pull in [pool.submit(client.pull, registry, repo) for client in clients]:
                pull.result()
        copies = (registry.blob_bytes() - before) / image.blob_bytes
        print(f"  {registry.name}/{repo}: {copies:.3f} copies")
        expect_copies(copies, f"{registry.name}/{repo}")
    world.expect_no_stray_credential()


def add(name, function, *arguments):
    return case(name)(functools.wraps(function)(lambda context: function(context, *arguments)))


def add_cases(kind):
    add(f"{kind.kind} pulls directly", direct, kind)
    for access in ("open", "challenge"):
        for way in kind.ways:
            add(f"{kind.kind} pulls {way.value} through a cold, warm and isolated node, {access}", row, kind, way, access)
            if way is Way.PREFIXED or (way is Way.MIRROR and kind in (Apptainer, Skopeo)):
                add(f"{kind.kind} pulls {way.value} with the login of another registry, {access}",
                    foreign_login, kind, way, access)
        way = Way.PROXY if kind is Ollama else kind.ways[0]
        alone(add(f"{kind.kind} takes one copy for three nodes, {access}", crowd, kind, way, access))


if "WAGGLE_SOAK" in os.environ:
    for client_kind in CLIENTS:
        add_cases(client_kind)
