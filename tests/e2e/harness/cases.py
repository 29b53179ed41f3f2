"""Named cases: a decorator that lists them and the context that each one gets."""

import os

from .cluster import Cluster
from .image import make_image
from .registry import Registry

CASES = []


def case(name):
    """Registers `function(context)` under `name`, a sentence of behaviour."""
    def register(function):
        CASES.append((f"{function.__module__.rpartition('.')[2]}: {name}", function))
        return function
    return register


def long_case(name):
    """A case that mostly waits for the daemon's timers. `./dev soak long-cases` runs these."""
    return case(f"{name} [long]") if "WAGGLE_SOAK" in os.environ else lambda function: function


def crowd_egress_max(goal):
    """The most that an origin may send to nodes that download at the same moment, in copies of the content.

    A node fetches for itself when another is late, so the figure depends on how the machine schedules them. `./dev soak
    crowds` holds it to `goal`. Other runs check that no node has made a download of its own.
    """
    return goal if "WAGGLE_SOAK" in os.environ else 1.5


class Skip(Exception):
    """What the case needs is not here; it is counted as skipped, with this reason."""


def expect(condition, message):
    if not condition:
        raise AssertionError(message)


def expect_equal(found, wanted, what):
    expect(found == wanted, f"{what}: {found!r}, expected {wanted!r}")


class Context:
    """What a case builds on; everything made here ends with the case."""

    def __init__(self, scratch):
        self.scratch = scratch

    def registry(self, rate=None):
        return Registry(self.scratch, rate)

    def image(self, registry, *layer_sizes, repo="team/app", tag="v1"):
        """Made on the spot and pushed."""
        image = make_image(self.scratch.dir("images", repo.replace("/", "_") + "-" + tag), repo, layer_sizes)
        registry.push(image, tag)
        return image

    def cluster(self, registry, count, config=None):
        """Started and joined."""
        return Cluster(self.scratch, registry, count, config=config).start()

    def idle_cluster(self, registry, count, config=None):
        """Configured, not started."""
        return Cluster(self.scratch, registry, count, config=config)
