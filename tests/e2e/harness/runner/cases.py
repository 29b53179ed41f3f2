"""Named cases: a decorator that lists them and the context that each one gets."""

import os

from ..nodes.cluster import Cluster
from ..origins.image import make_image
from ..servers.registry import Registry
from .needs import Skip  # noqa: F401  cases import it from here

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


def alone(function):
    """Put below `case`: no other case runs meanwhile, because this one needs the processors."""
    function.runs_alone = True
    return function


def on_host_network(function):
    """Put below `case`: it gets no namespaces of its own, and runs alone."""
    function.uses_host_network = True
    return alone(function)


class ExcessTraffic(AssertionError):
    """An origin has sent too much. A node fetches for itself when another is late, which a busy machine can cause, so the
    runner takes the best of three tries. It repeats no other failure."""


def expect_copies(copies, what, copies_max=1.05):
    """`copies`: the bytes that an origin has sent, over the size of the content."""
    if copies > copies_max:
        raise ExcessTraffic(f"{what}: the origin sent {copies:.3f} copies; at most {copies_max}")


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
