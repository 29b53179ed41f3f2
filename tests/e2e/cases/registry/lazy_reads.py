"""What the origin sends when several nodes read ranges of one cold layer on /blobs."""

import concurrent.futures
import os
import random
import statistics
import time

from harness.clients.basic import http_get
from harness.mocks.mock_registry import MockRegistry
from harness.origins.image import MIB
from harness.runner.cases import Context, Skip, case, expect
from harness.runner.process import Scratch

EGRESS_MAX = 1.05
STEP = 256 * 1024


class ColdLayer:
    """A layer at an origin that sends `rate` bytes per second and connection, and `count` nodes."""

    def __init__(self, context, count, size, rate):
        self._registry, self._content = MockRegistry(context.scratch), os.urandom(size)
        self._registry.rate = rate
        self._url = f"{self._registry.endpoint}/v2/team/app/blobs/{self._registry.add_blob('team/app', self._content)}"
        self.nodes = context.cluster(self._registry, count).nodes

    def ranges(self, seed):
        """As overlaybd reads: the first byte, the end, then a range in every 256 KiB in random order."""
        chance, size = random.Random(seed), len(self._content)
        starts = [start + chance.randrange(min(STEP, size - start)) for start in range(0, size, STEP)]
        chance.shuffle(starts)
        return [(0, 0), (size - 4096, size - 1),
                *((start, min(size, start + chance.choice((4096, 65536))) - 1) for start in starts)]

    def read(self, node, first, last):
        """Returns the seconds that the read took."""
        began = time.monotonic()
        answer = http_get(f"{node.mirror}/blobs/{self._url}", {"Range": f"bytes={first}-{last}"})
        expect(answer.status == 206 and answer.body == self._content[first:last + 1],
               f"{node.name}, bytes {first}-{last}: {answer.status}")
        return time.monotonic() - began

    def egress(self):
        """Layers that the origin was asked for. A response counts in full even if it was cut or is still running."""
        size, total = len(self._content), 0
        for request in list(self._registry.requests):
            first, last = map(int, request.headers["range"].removeprefix("bytes=").split("-"))
            total += min(last + 1, size) - first
        return total / size


@case("three nodes that take turns reading random ranges of a 48 MiB layer fetch it once")
def _(context):
    layer = ColdLayer(context, 3, 48 * MIB, rate=4e6)
    for turn in zip(*(layer.ranges(seed) for seed in range(3)), strict=False):
        for node, (first, last) in zip(layer.nodes, turn, strict=False):
            layer.read(node, first, last)
    expect(layer.egress() <= EGRESS_MAX, f"the origin sent {layer.egress():.3f} times the layer")


def read_at_once(layer):
    """Every node reads its ranges at the same time; returns all latencies, sorted."""
    def read_all(seed, node):
        return [layer.read(node, first, last) for first, last in layer.ranges(seed)]

    with concurrent.futures.ThreadPoolExecutor(len(layer.nodes)) as pool:
        return sorted(took for each in pool.map(read_all, range(len(layer.nodes)), layer.nodes) for took in each)


@case("soak: nodes that read random ranges at the same time fetch layers of any size once")
def _(_context):
    if os.environ.get("WAGGLE_SOAK") != "1":
        raise Skip("a measurement: set WAGGLE_SOAK=1")
    over = []
    for count, mebibytes, rate in ((3, 48, None), (3, 48, 20e6), (3, 48, 4e6), (1, 48, 10e6), (2, 6, 4e6),
                                   (6, 20, 10e6), (4, 140, 20e6)):
        with Scratch("waggle-lazy-") as scratch:
            layer = ColdLayer(Context(scratch), count, mebibytes * MIB, rate)
            took = read_at_once(layer)
            line = (f"{count} nodes, {mebibytes} MiB, {rate / 1e6 if rate else 'unlimited'} MB/s per connection: "
                    f"origin {layer.egress():.3f} times, reads take {1000 * statistics.mean(took):.1f} ms, "
                    f"p99 {1000 * took[len(took) * 99 // 100]:.0f} ms")
            print("  " + line)
            over += [line] * (layer.egress() > EGRESS_MAX)
    expect(not over, "\n".join(over))
