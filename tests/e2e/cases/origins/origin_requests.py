"""Registries at which a request is expensive: a quota, a late first byte, or a body that cannot be resumed."""

import math
import threading
import time

from harness.cases import case, expect_equal, long_case
from harness.clients import Skopeo
from harness.image import MIB
from harness.mock_pulls import mock_with_image
from harness.mock_registry import ODDITIES, MockRegistry, error
from harness.origins.content import Layer, expect_at_most


class Quota:
    """A filter that allows `burst` requests and one more every `period` seconds. Its 429 has no Retry-After."""

    def __init__(self, burst, period):
        self._burst, self._period = burst, period
        self._tokens, self._updated = burst, time.monotonic()
        self._lock = threading.Lock()

    def __call__(self, request, proceed):
        with self._lock:
            now = time.monotonic()
            self._tokens = min(self._burst, self._tokens + (now - self._updated) / self._period)
            self._updated = now
            is_allowed = self._tokens >= 1
            self._tokens -= is_allowed
        return proceed(request) if is_allowed else error(429, "TOOMANYREQUESTS")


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


@long_case("a pull succeeds with few requests at a registry that allows 20, and one more every 3 s")
def _(context):
    registry, image = mock_with_image(context, 64 * MIB, 32 * MIB, 16 * MIB)
    registry.rate = 8 * MIB
    node = context.cluster(registry, 1).nodes[0]
    for name, endpoint in (("direct", registry.endpoint), ("mirror", node.mirror)):
        registry.filters[:] = [Quota(20, 3)]
        registry.requests.clear()
        client = Skopeo(context.scratch, name)
        client.pull(endpoint, image, deadline=60)
        client.verify(image)
        # The quota, one refused round of parallel requests, and an attempt each second after that.
        expect_at_most(len(registry.requests), 20 + 24 + 12, f"{name}: requests, including refused ones")
        expect_at_most(registry.blob_bytes(), 1.25 * image.blob_bytes, f"{name}: bytes from the registry")


@case("after a 429 a node backs off, and takes the rest of the layer with one request")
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
