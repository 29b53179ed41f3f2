"""Registries at which a request is expensive: a quota, a late first byte, or a body that cannot be resumed."""

import math
import time

from harness.mocks.mock_registry import ODDITIES, MockRegistry
from harness.origins.content import Layer, expect_at_most
from harness.origins.image import MIB
from harness.origins.limiter import Quota
from harness.runner.cases import case, expect_equal, long_case


class LateFirstByte:
    """A filter that delays every response."""

    def __init__(self, seconds):
        self._seconds, self._arrivals = seconds, []

    def __call__(self, request, proceed):
        self._arrivals.append(time.monotonic())
        time.sleep(self._seconds)
        return proceed(request)

    def round_trips(self):
        """The length of the longest series of requests in which each arrived after the previous one was answered."""
        count, answered = 0, -math.inf
        for arrival in sorted(self._arrivals):
            if arrival >= answered:
                count, answered = count + 1, arrival + self._seconds
        return count


@case("a quota of one request is enough for a layer")
def _(context):
    registry = MockRegistry(context.scratch)
    layer = Layer(registry, 40 * MIB)
    node = context.cluster(registry, 1).nodes[0]
    registry.filters.append(Quota(1, 1))  # enough for a direct download
    layer.expect_read(node)
    statuses = [request.status for request in layer.requests()]
    expect_at_most(statuses.count(429), 6, "refused requests")
    after_refusal = statuses[statuses.index(429):] if 429 in statuses else []
    expect_at_most(sum(status != 429 for status in after_refusal), 1, f"requests served after the first 429 of {statuses}")


def expect_delay_paid_twice(context, seconds, size):
    registry = MockRegistry(context.scratch)
    layer = Layer(registry, size)
    node = context.cluster(registry, 1).nodes[0]
    delay = LateFirstByte(seconds)
    registry.filters.append(delay)
    layer.expect_read(node)
    expect_at_most(delay.round_trips(), 2, "sequential round trips")
    expect_at_most(layer.origin_bytes(), 1.25 * size, "bytes from the registry")


@case("a first-byte delay of 1 s is paid at most twice")
def _(context):
    expect_delay_paid_twice(context, 1, 48 * MIB)


@long_case("a first-byte delay of 4 s is paid at most twice")
def _(context):
    expect_delay_paid_twice(context, 4, 96 * MIB)


@long_case("a body that pauses for 4 s is awaited if the registry ignores ranges")
def _(context):
    registry = MockRegistry(context.scratch)
    layer = Layer(registry, 8 * MIB)

    def pause_half_way(request, proceed):
        response = proceed(request)
        response.before_piece = lambda offset: offset == layer.size // 2 and registry.stopped.wait(4)
        return response

    ODDITIES["no ranges"](registry)
    registry.filters.append(pause_half_way)
    layer.expect_read(context.cluster(registry, 1).nodes[0])
    expect_equal((len(layer.requests()), layer.origin_bytes()), (1, layer.size), "requests and bytes at the registry")
