#!/usr/bin/env python3
"""Datasets that are read through a backed bucket: what reaches the store, and what the reads cost.

`epochs.py [OPTION...] [ROW...]` prints one JSON line for each row:
  epochs   three nodes read two epochs; the second begins with a listing, after `revalidate` has passed
  million  one node caches many objects of 1 KiB and restarts; then a peer reads a sample
  quota    four nodes, each with room for 40 % of a dataset, read three epochs; one line for small and one for large objects
In each epoch the dataset is shuffled anew and divided among the nodes. The store is synthetic, and every body is checked.
With --against, epochs also measures a release, and gives this tree's times and CPU times as ratios to the release's."""

import argparse
import contextlib
import itertools
import json
import os
import pathlib
import random
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any
from unittest import mock

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e"))

from harness.clients.s3_client import path_of  # noqa: E402
from harness.datasets.reader import address_of, read_objects, read_shards  # noqa: E402
from harness.datasets.synthetic import Dataset, SyntheticStore  # noqa: E402
from harness.nodes.cluster import Cluster, merged  # noqa: E402
from harness.runner.process import Scratch, end_in_order, wait_for  # noqa: E402
from harness.servers.objects import BACKED, keys_config, peak_memory_bytes, s3  # noqa: E402

KIB, MIB = 1 << 10, 1 << 20
QUOTA_SHARE = 0.4
RESTART_SECONDS_MAX = 1800
FILL_WORKERS = 64
TURNS = 10  # of two builds in the second epoch, which is short and CPU-bound, so that drift of the machine hits both
RELEASE_RATIO_MAX = 1.15
SECOND_REQUEST_SHARE_MAX = 0.01

Row = dict[str, Any]


def cpu_seconds(pid: int) -> float:
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def resident_mib(node: Any) -> int:
    return int(pathlib.Path(f"/proc/{node.process.pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE") // MIB


class Site:
    """A store with one dataset, and nodes in front of it."""

    def __init__(self, scratch: Scratch, dataset: Dataset, node_count: int, latency: float, revalidate: str,
                 max_bytes: int | str = "1TiB", first_node: int = 1) -> None:
        self.dataset, self.store = dataset, SyntheticStore(scratch, dataset, latency=latency)
        config = merged(self.store.config(revalidate=revalidate), {"cache": {"max_bytes": max_bytes}})
        # The store stands in for the registry, which no row uses.
        self.cluster = Cluster(scratch, self.store, node_count, config=merged(keys_config(scratch), config), first=first_node)
        self.cluster.start()
        self.nodes = self.cluster.nodes
        self._random = random.Random(1)
        time.sleep(1.2)  # members open their sessions one second after they have met

    def shuffled(self) -> list[int]:
        return self._random.sample(self.dataset.numbers, self.dataset.count)

    def read_epoch(self, workers: int, is_direct: bool = False) -> None:
        self.read(self.shuffled(), workers, is_direct)

    def read(self, order: list[int], workers: int, is_direct: bool = False) -> None:
        addresses = [self.store.address if is_direct else address_of(node) for node in self.nodes]
        read_shards(self.dataset, [(address, order[at::len(addresses)]) for at, address in enumerate(addresses)], workers)

    def list_objects(self) -> None:
        """Through the first node. An XML parser would cost more CPU time than the node needs."""
        query, listed = {"list-type": "2", "prefix": self.dataset.prefix}, 0
        while True:
            page = s3(self.nodes[0]).must("GET", path_of(BACKED), query).body.decode()
            listed += page.count("<Key>")
            if not (token := re.search(r"<NextContinuationToken>([^<]+)", page)):
                break
            query["continuation-token"] = token[1]
        if listed != self.dataset.count:
            sys.exit(f"the listing has {listed} of {self.dataset.count} objects")

    @contextlib.contextmanager
    def measured(self) -> Iterator[Row]:
        """Yields a row that is filled when the block ends."""
        row: Row = {}
        counts, cpu, began = self.store.counts(), self._cpu_seconds(), time.monotonic()
        yield row
        row["seconds"] = round(time.monotonic() - began, 3)
        row["cpu_seconds"] = {name: round(value - cpu[name], 2) for name, value in self._cpu_seconds().items()}
        counts = self.store.counts() - counts
        row.update({name: counts[name] for name in ("requests", "gets", "heads", "listings", "object_bytes")})

    def _cpu_seconds(self) -> dict[str, float]:
        return {"daemons": sum(cpu_seconds(node.process.pid) for node in self.nodes), "client": time.process_time(),
                "store": cpu_seconds(self.store.process.pid)}


def summed(rows: list[Row]) -> Row:
    return {name: summed([row[name] for row in rows]) if isinstance(value, dict) else round(sum(row[name] for row in rows), 3)
            for name, value in rows[0].items()}


class Epochs:
    """The two epochs of one build."""

    def __init__(self, scratch: Scratch, options: argparse.Namespace, first_node: int = 1) -> None:
        self._options = options
        self._site = Site(scratch, Dataset(options.objects, 16 * KIB), 3, options.latency_ms / 1000, f"{options.revalidate}s",
                          first_node=first_node)
        self._first: Row = {}
        self._second: list[Row] = []  # its listing, then its turns

    def read_direct(self) -> Row:
        with self._site.measured() as direct:
            self._site.read_epoch(self._options.workers, is_direct=True)
        return direct

    def read_first(self) -> None:
        with self._site.measured() as self._first:
            self._site.read_epoch(self._options.workers)

    def read_second(self, turns: int) -> Iterator[None]:
        """Pauses before each turn."""
        with self._site.measured() as listing:
            self._site.list_objects()
        self._second, order = [listing], self._site.shuffled()
        for turn in range(turns):
            yield
            with self._site.measured() as part:
                self._site.read(order[turn::turns], self._options.workers)
            self._second.append(part)

    def results(self, direct: Row) -> Row:
        """The time of the second epoch includes its listing. The direct epoch has none."""
        listing, second = self._second[0], summed(self._second)
        first_ratio, second_ratio = (epoch["seconds"] / direct["seconds"] for epoch in (self._first, second))
        request_share = second["requests"] / direct["requests"]
        return {"first_to_direct": round(first_ratio, 2), "second_to_direct": round(second_ratio, 2),
                "second_request_share": round(request_share, 4),
                "met": (first_ratio <= 1.3 and second_ratio <= 0.5 and request_share <= SECOND_REQUEST_SHARE_MAX
                        and second["object_bytes"] == 0),
                "first": self._first, "second": second, "listing_seconds": listing["seconds"]}


def release_build(commit: str) -> str:
    """The directory of its programs. The first call builds them."""
    found = subprocess.run([ROOT / "dev.d/release/release.sh", commit], stdout=subprocess.PIPE, text=True, check=False)
    if found.returncode != 0:
        sys.exit(found.returncode)
    return found.stdout.strip()


def compared(own: Row, release: Row) -> Row:
    ratios, tick = {}, 1 / os.sysconf("SC_CLK_TCK")
    for epoch in ("first", "second"):
        ratios[f"{epoch}_seconds"] = own[epoch]["seconds"] / release[epoch]["seconds"]
        ratios[f"{epoch}_cpu"] = own[epoch]["cpu_seconds"]["daemons"] / max(release[epoch]["cpu_seconds"]["daemons"], tick)
    return {"ratios": {name: round(ratio, 3) for name, ratio in ratios.items()},
            "met": max(ratios.values()) <= RELEASE_RATIO_MAX and own["second_request_share"] <= SECOND_REQUEST_SHARE_MAX,
            "release": {name: value for name, value in release.items() if name != "met"}}


def epochs(scratch: Scratch, options: argparse.Namespace) -> Row:
    builds = [Epochs(scratch, options)]
    if options.against:
        with mock.patch.dict(os.environ, WAGGLE_BUILD=release_build(options.against)):
            builds.append(Epochs(scratch, options, first_node=4))
    direct = builds[0].read_direct()
    for build in builds:
        build.read_first()
    time.sleep(options.revalidate)
    list(itertools.zip_longest(*(build.read_second(TURNS if options.against else 1) for build in builds)))
    results = [build.results(direct) for build in builds]
    row = {"objects": options.objects, "latency_ms": options.latency_ms, "workers": options.workers,
           "revalidate_seconds": options.revalidate, **results[0], "direct": direct}
    if options.against:
        row["against"] = {"commit": options.against, **compared(*results)}
    return row


def million(scratch: Scratch, options: argparse.Namespace) -> Row:
    """The store answers at once. The peer is a member all the time, and reads its sample as soon as both are ready."""
    dataset = Dataset(options.cached_objects, KIB)
    site = Site(scratch, dataset, 2, 0, "5m")
    holder, peer = site.nodes
    with site.measured() as fill:
        read_objects(site.store, holder, dataset, workers=FILL_WORKERS)
    memory = {"filled": resident_mib(holder), "peak_filling": peak_memory_bytes(holder) // MIB}
    sample = random.Random(1).sample(dataset.numbers, min(2 * options.sample, dataset.count))

    def fetched_share(numbers: list[int]) -> float:
        return float(read_objects(site.store, peer, dataset, numbers) / dataset.size / len(numbers))

    def is_serving() -> bool:
        with contextlib.suppress(OSError):
            return bool(s3(holder).get(BACKED, dataset.key(0)).body == dataset.content(0))
        return False

    shares = {"before_restart": fetched_share(sample[::2])}
    began = time.monotonic()
    holder.terminate(RESTART_SECONDS_MAX)
    stop_seconds, counts, began = time.monotonic() - began, site.store.counts(), time.monotonic()
    holder.start()
    wait_for(is_serving, RESTART_SECONDS_MAX, "the node serves an object")
    start_seconds, is_from_cache = time.monotonic() - began, site.store.counts()["object_bytes"] == counts["object_bytes"]
    site.cluster.wait_joined(RESTART_SECONDS_MAX)
    shares["after_restart"] = fetched_share(sample[1::2])
    memory |= {"restarted": resident_mib(holder), "peak_restarted": peak_memory_bytes(holder) // MIB,
               "peak_peer": peak_memory_bytes(peer) // MIB}
    return {"objects": dataset.count, "sample": len(sample) // 2, "rss_mib": memory, "stop_seconds": round(stop_seconds, 2),
            "first_object_seconds": round(start_seconds, 2), "first_object_from_cache": is_from_cache,
            "peer_store_share": {name: round(share, 4) for name, share in shares.items()},
            "met": max(memory.values()) < 512 and start_seconds <= 5 and is_from_cache and max(shares.values()) < 0.01,
            "fill": fill}


def quota(scratch: Scratch, options: argparse.Namespace, dataset: Dataset, workers: int) -> Row:
    size = dataset.count * dataset.size
    site, rows = Site(scratch, dataset, 4, options.latency_ms / 1000, "never", int(QUOTA_SHARE * size)), []
    for _ in range(3):
        with site.measured() as row:
            site.read_epoch(workers)
        rows.append(row)
    copies = sum(row["object_bytes"] for row in rows) / size
    return {"objects": dataset.count, "size": dataset.size, "workers": workers, "store_copies": round(copies, 3),
            "met": copies <= 1.3, "epochs": rows}


def quota_small(scratch: Scratch, options: argparse.Namespace) -> Row:
    return quota(scratch, options, Dataset(options.objects, 16 * KIB), options.workers)


def quota_large(scratch: Scratch, options: argparse.Namespace) -> Row:
    return quota(scratch, options, Dataset(options.large_objects, options.large_mib * MIB), 2)


def main() -> None:
    rows = {"epochs": [epochs], "million": [million], "quota": [quota_small, quota_large]}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for option, default, meaning in (
            ("--objects", 100_000, "objects of 16 KiB, for epochs and quota"),
            ("--workers", 6, "connections to each node, for those objects"),
            ("--latency-ms", 20, "the store's delay, for epochs and quota"),
            ("--revalidate", 300, "seconds, for epochs; it has to exceed the time of the second epoch"),
            ("--cached-objects", 1_000_000, "objects for million"),
            ("--sample", 5000, "objects that the peer reads before the restart, and again after it"),
            ("--large-objects", 500, "large objects for quota"),
            ("--large-mib", 4, "their size")):
        parser.add_argument(option, type=int, default=default, help=f"{meaning}; default: {default}")
    parser.add_argument("--against", metavar="COMMIT", help="a release to compare with; see dev.d/release/release.sh --list")
    parser.add_argument("rows", nargs="*", help="default: all, or epochs with --against")
    options = parser.parse_args()
    options.rows = options.rows or (["epochs"] if options.against else list(rows))
    if options.against and "epochs" not in options.rows:
        parser.error("--against needs the row epochs")
    if unknown := set(options.rows) - set(rows):
        parser.error(f"no such row: {', '.join(sorted(unknown))}")
    end_in_order()
    for measure in (measure for name in options.rows for measure in rows[name]):
        with Scratch("waggle-bench-", keep_logs_in=str(ROOT / "build" / "bench-logs")) as scratch:
            row = {"name": f"dataset_{measure.__name__}", **measure(scratch, options), "date": time.strftime("%F")}
            print(json.dumps(row), flush=True)


if __name__ == "__main__":
    main()
