"""waggled's CPU time for a PUT and for a new image layer, on a node with few objects and on one with many.

Each node holds the only replica of its objects, and has one peer. Objects and layers have 8 KiB. The two nodes take turns, and
a row's value is the median of the turns' ratios, of the CPU time of all threads. With the cache `full`, the quota is what the
node holds: its replicas, and the layers of the earlier rows, which each new object or layer has to evict."""

import argparse
import contextlib
import dataclasses
import http.client
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "cloud"))

# lab comes first: it puts the harness on the path.
from lab import Scratch, cpu_seconds, peak_mib, report
from harness.clients.basic import HOST, http_get
from harness.mocks.mock_registry import MockRegistry
from harness.nodes.cluster import MIRROR_PORT, Cluster, program
from harness.runner.process import Timeout, end_in_order, wait_for
from harness.servers.objects import LOCAL, OBJECTS_PORT, create_local_bucket, s3

SIZE_BYTES = 8 << 10
FEW_OBJECTS = 1000
RATIO_GOAL = 2
FILL_STEP_OBJECTS = 25_000
FILL_WORKERS = 64
IDLE_SECONDS = 3
SETTLE_SECONDS = 1800
ANNOUNCE_SECONDS = 60

Request = tuple[str, str, bytes | None]  # method, target, body


@dataclasses.dataclass
class Figures:
    """Of one kind of operation. The lists have an entry for each run."""

    cpu_ms: list[float] = dataclasses.field(default_factory=list)
    evictions: list[float] = dataclasses.field(default_factory=list)
    has_reached_peer: list[bool] = dataclasses.field(default_factory=list)  # layers only


class Site:
    """A node that is measured, its peer, and a registry."""

    def __init__(self, scratch: Scratch, first_node: int, operations: int) -> None:
        self.objects, self._operations = 0, operations
        self._registry = MockRegistry(scratch)
        config = {"cache": {"min_free": "64MiB", "max_bytes": "1TiB"}, "objects": {"replicas": 1, "repair_after": "1h"}}
        self._cluster = Cluster(scratch, self._registry, 2, config=config, first=first_node).start()
        self.node, self._peer = self._cluster.nodes
        create_local_bucket(self._cluster.nodes)

    def fill(self, objects: int) -> None:
        """Stores that many objects, or as many as leave room in the table for a run of PUTs."""
        table = self._table(self.node)
        objects = min(objects, table["entries_max"] - table["entries"] - self._operations)
        for done in range(0, objects, FILL_STEP_OBJECTS):
            count, began, cpu_before = min(FILL_STEP_OBJECTS, objects - done), time.monotonic(), cpu_seconds(self.node)
            subprocess.run([program("waggle"), "--json", "bench", "objects", "--endpoint", s3(self.node).endpoint,
                            "--bucket", LOCAL, "--size", str(SIZE_BYTES), "--objects", str(count),
                            "--workers", str(FILL_WORKERS), "--keep", "--duration", "0"],
                           env={}, stdout=subprocess.DEVNULL, check=True)
            print(f"many-objects: {done + count} of {objects} stored; {count / (time.monotonic() - began):.0f} PUTs/s, "
                  f"{(cpu_seconds(self.node) - cpu_before) / count * 1000:.2f} ms of CPU each", file=sys.stderr)
        self._settle()
        replicas = self._table(self.node)["replicas_here"]
        if replicas != objects or self._cache_bytes() < objects * SIZE_BYTES:
            sys.exit(f"the node has {replicas} replicas in {self._cache_bytes()} bytes, not {objects} distinct ones")
        self.objects = objects

    def shrink_quota(self) -> None:
        """Restarts the node with a quota of what it holds."""
        self.node.change_config({"cache": {"max_bytes": self._cache_bytes()}})
        self.node.terminate(SETTLE_SECONDS)
        self.node.start()
        self._cluster.wait_joined(SETTLE_SECONDS)
        self._settle()

    def idle_cpu_ms_per_s(self) -> float:
        before = cpu_seconds(self.node)
        time.sleep(IDLE_SECONDS)
        return round((cpu_seconds(self.node) - before) / IDLE_SECONDS * 1000, 1)

    def take_up_room(self) -> None:
        """Fills what the objects of a run have left free."""
        self._pull(self._new_layers())

    def run_layers(self, figures: Figures) -> None:
        layers = self._new_layers()
        with self._metered(figures):
            self._pull(layers)
            is_announced = self._peer_learns_of(list(layers)[-1])
        figures.has_reached_peer.append(is_announced and self._peer_gets(*layers.popitem()))

    def run_puts(self, figures: Figures) -> None:
        """New keys, which are deleted afterwards: an overwrite would free the room that it needs."""
        paths = [f"/{LOCAL}/{os.urandom(8).hex()}" for _ in range(self._operations)]
        puts: list[Request] = [("PUT", path, os.urandom(SIZE_BYTES)) for path in paths]
        before = self._table(self.node)["replicas_here"]
        with self._metered(figures):
            self._send(OBJECTS_PORT, puts)
        if (stored := self._table(self.node)["replicas_here"] - before) != len(paths):
            sys.exit(f"the node holds {stored} of the {len(paths)} objects that were put through it")
        self._send(OBJECTS_PORT, [("DELETE", path, None) for path in paths])

    @contextlib.contextmanager
    def _metered(self, figures: Figures) -> Iterator[None]:
        evictions = self._evictions()
        before = cpu_seconds(self.node)
        yield
        figures.cpu_ms.append((cpu_seconds(self.node) - before) / self._operations * 1000)
        figures.evictions.append((self._evictions() - evictions) / self._operations)

    def _send(self, port: int, requests: list[Request]) -> None:
        """One after the other, on one connection."""
        with contextlib.closing(http.client.HTTPConnection(self.node.address, port, timeout=60)) as connection:
            for method, target, body in requests:
                connection.request(method, target, body)
                response = connection.getresponse()
                answer = response.read()
                if response.status not in (200, 204):
                    sys.exit(f"{method} {target}: {response.status} {answer[:300]!r}")

    def _new_layers(self) -> dict[str, bytes]:
        contents = [os.urandom(SIZE_BYTES) for _ in range(self._operations)]
        return {self._registry.add_blob("team/app", content): content for content in contents}

    def _pull(self, layers: dict[str, bytes]) -> None:
        self._send(MIRROR_PORT, [("GET", layer_path(digest), None) for digest in layers])

    def _peer_learns_of(self, digest: str) -> bool:
        return comes_true(lambda: self.node.name in (self._peer.api(f"blobs/{digest}") or {}).get("holders", []))

    def _peer_gets(self, digest: str, content: bytes) -> bool:
        """Without the registry."""
        before = self._registry.blob_bytes()
        answer = http_get(self._peer.mirror + layer_path(digest))
        return bool(answer.body == content and self._registry.blob_bytes() == before)

    def _settle(self) -> None:
        wait_for(lambda: self._table(self.node)["synced"] and
                 self._table(self.node)["entries"] == self._table(self._peer)["entries"],
                 SETTLE_SECONDS, "both nodes have the whole table", every=0.5)
        if not comes_true(lambda: len({node.api("status")["index"]["root"] for node in self._cluster.nodes}) == 1):
            print("many-objects: the content indexes of the two nodes differ", file=sys.stderr)

    def _cache_bytes(self) -> int:
        """What the quota counts. Release f09dcbf5 has no disk_bytes."""
        cache = self.node.api("status")["cache"]
        return int(cache.get("disk_bytes", cache["bytes"]))

    def _evictions(self) -> float:
        return float(self.node.metrics().total("waggle_cache_evictions_total"))

    @staticmethod
    def _table(node: Any) -> dict[str, int]:
        table: dict[str, int] = node.api("objects")["table"]
        return table


def layer_path(digest: str) -> str:
    return f"/v2/team/app/blobs/{digest}?ns={HOST}"


def comes_true(condition: Callable[[], bool]) -> bool:
    try:
        wait_for(condition, ANNOUNCE_SECONDS, "")
    except Timeout:
        return False
    return True


def run_rows(few: Site, many: Site, cache: str, operations: int, runs: int) -> None:
    idle = {"idle_cpu_ms_per_s": many.idle_cpu_ms_per_s(), "few_idle_cpu_ms_per_s": few.idle_cpu_ms_per_s()}
    params = {"cache": cache, "objects": many.objects, "few_objects": few.objects, "operations": operations, "runs": runs}
    for name, run in (("layer", Site.run_layers), ("put", Site.run_puts)):
        base, own = Figures(), Figures()
        for _ in range(runs):
            for site, figures in ((few, base), (many, own)):
                if cache == "full":
                    site.take_up_room()
                run(site, figures)
        ratios = [round(own_ms / base_ms, 2) for own_ms, base_ms in zip(own.cpu_ms, base.cpu_ms, strict=True)]
        value, evictions = statistics.median_high(ratios), round(statistics.median(own.evictions), 2)
        has_reached_peer = all(base.has_reached_peer + own.has_reached_peer)
        report(f"many-objects/{name}", params, value=value, unit="of the CPU time with few objects",
               spread=[min(ratios), max(ratios)], goal=RATIO_GOAL,
               met=value <= RATIO_GOAL and has_reached_peer and (cache != "full" or evictions > 0),
               cpu_ms=round(statistics.median(own.cpu_ms), 3), few_cpu_ms=round(statistics.median(base.cpu_ms), 3),
               evictions_each=evictions, few_evictions_each=round(statistics.median(base.evictions), 2),
               **({"reached_peer": has_reached_peer} if name == "layer" else {}), **idle, peak_mib=peak_mib(many.node))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--objects", type=int, default=500_000, help="how many are many; cut to what the table takes")
    parser.add_argument("--operations", type=int, default=200, help="PUTs, and layers, of each run")
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--directory", default=tempfile.gettempdir(),
                        help="for the nodes' data, 6 GiB for 500,000 objects; default: %(default)s")
    options = parser.parse_args()
    if min(options.objects, options.operations, options.runs) < 1:
        parser.error("--objects, --operations and --runs must be positive")
    tempfile.tempdir = os.path.abspath(options.directory)
    end_in_order()
    with Scratch(keep_logs_in="build/bench-logs") as scratch:
        few, many = Site(scratch, 1, options.operations), Site(scratch, 3, options.operations)
        few.fill(FEW_OBJECTS)
        many.fill(options.objects)
        run_rows(few, many, "roomy", options.operations, options.runs)
        for site in (few, many):
            site.shrink_quota()
        run_rows(few, many, "full", options.operations, options.runs)


if __name__ == "__main__":
    main()
