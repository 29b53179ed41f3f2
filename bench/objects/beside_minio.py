"""waggle's S3 API beside MinIO in the same run, on loopback and tmpfs, loaded by `waggle bench objects`.

A GET or PUT row's value is the median of waggle's rate over the median of MinIO's. MinIO is one server with one
copy; waggle is two nodes, and a PUT is acknowledged once both have the object."""

import argparse
import dataclasses
import json
import os
import statistics
import subprocess
import sys
import time
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "cloud"))

# lab comes first: it puts the harness on the path.
from lab import Scratch, report
from harness.clients.s3_client import S3Client, path_of, texts
from harness.nodes.cluster import merged, program
from harness.runner.cases import Context
from harness.servers.objects import BACKED, LOCAL, NODE_KEYS, STORE_KEYS, Store, create_local_bucket, s3, start_nodes

PAGE_KEYS = 1000
PAGE_GOAL_MS = 50


@dataclasses.dataclass(frozen=True)
class Load:
    method: str
    size: int
    objects: int
    workers: int


LOADS = {
    "get-64k": Load("get", 64 << 10, 500, 8),
    "get-64m": Load("get", 64 << 20, 4, 4),
    "put-64k": Load("put", 64 << 10, 500, 8),
    "put-64m": Load("put", 64 << 20, 2, 2),
}
ROWS = [*LOADS, "list"]


class Site:
    """A new bucket in MinIO, and two new nodes with that bucket and a local one."""

    def __init__(self, scratch: Scratch, config: dict[str, Any]) -> None:
        store = Store(scratch)
        self.minio: S3Client = store.direct
        self.minio_bucket: str = store.bucket
        backed = {BACKED: {"endpoint": store.direct.endpoint}}  # not through the harness's counting relay
        base = {"cache": {"min_free": "64MiB", "max_bytes": "1GiB"}, "objects": {"replicas": 2, "buckets": backed}}
        nodes = start_nodes(Context(scratch), 2, store, merged(base, config)).nodes
        create_local_bucket(nodes)
        self.waggle: S3Client = s3(nodes[0])

    def load(self, server: S3Client, bucket: str, *words: object) -> dict[str, Any]:
        """One run of `waggle bench objects`. Requests to both servers are signed."""
        keys = STORE_KEYS if server is self.minio else NODE_KEYS
        done = subprocess.run(
            [program("waggle"), "--json", "bench", "objects", "--endpoint", server.endpoint, "--bucket", bucket,
             *map(str, words)], env={"AWS_ACCESS_KEY_ID": keys.access, "AWS_SECRET_ACCESS_KEY": keys.secret},
            stdout=subprocess.PIPE, check=True)
        result: dict[str, Any] = json.loads(done.stdout)
        return result


def run_load(name: str, site: Site, seconds: float, runs: int) -> None:
    load = LOADS[name]
    shape = ["--size", load.size, "--objects", load.objects, "--workers", load.workers]
    sides = {"minio": (site.minio, site.minio_bucket), "local": (site.waggle, LOCAL)}
    words = [*shape, "--put-percent", 100]
    if load.method == "get":
        for server, bucket in sides.values():
            site.load(server, bucket, *shape, "--keep", "--duration", 0)
        sides["backed"] = (site.waggle, BACKED)
        words = ["--existing", "--warm-up", "--workers", load.workers]
    figures: dict[str, list[dict[str, Any]]] = {side: [] for side in sides}
    for _ in range(runs):
        for side, (server, bucket) in sides.items():
            figures[side].append(site.load(server, bucket, *words, "--duration", seconds)[load.method])
    medians = {side: sorted(results, key=lambda run: run["mb_per_second"])[len(results) // 2]
               for side, results in figures.items()}
    minio = medians.pop("minio")
    for side, own in medians.items():
        ratios = sorted(round(run["mb_per_second"] / minio["mb_per_second"], 2) for run in figures[side])
        value = ratios[len(ratios) // 2]
        goal = {"goal": 1, "met": value >= 1} if load.method == "get" else {}
        report(f"objects/{name}", {"bucket": side, "workers": load.workers, "seconds": seconds, "runs": runs},
               value=value, unit="of MinIO's rate", spread=[ratios[0], ratios[-1]], **goal,
               **summary("", own), **summary("minio_", minio))


def summary(prefix: str, run: dict[str, Any]) -> dict[str, float]:
    return {f"{prefix}per_s": round(run["operations_per_second"], 1), f"{prefix}mb_s": round(run["mb_per_second"], 1),
            f"{prefix}p50_ms": run["latency_ms"]["p50"], f"{prefix}p99_ms": run["latency_ms"]["p99"]}


def run_listing(site: Site, keys: int) -> None:
    """Times every page of the bucket, from the connection to the last byte."""
    began = time.perf_counter()
    site.load(site.waggle, LOCAL, "--size", 16, "--objects", keys, "--workers", 64, "--keep", "--duration", 0)
    fill_seconds = time.perf_counter() - began
    query = {"list-type": "2", "max-keys": str(PAGE_KEYS)}
    pages: list[float] = []
    listed = 0
    while True:
        began = time.perf_counter()
        body = site.waggle.must("GET", path_of(LOCAL), query).body
        pages.append((time.perf_counter() - began) * 1000)
        listed += body.count(b"<Key>")
        token = texts(body, "NextContinuationToken")
        if not token:
            break
        query["continuation-token"] = token[0]
    if listed != keys:
        sys.exit(f"the listing has {listed} keys, not {keys}")
    value = round(statistics.median(pages), 2)
    report("objects/list", {"keys": keys, "page": PAGE_KEYS}, value=value, unit="ms a page",
           spread=[round(min(pages), 2), round(max(pages), 2)], goal=PAGE_GOAL_MS, met=value < PAGE_GOAL_MS,
           fill_s=round(fill_seconds, 1))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", help=f"of {', '.join(ROWS)}; default: all")
    parser.add_argument("--seconds", type=float, default=2, help="of each run")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--keys", type=int, default=100_000, help="of the row list")
    parser.add_argument("--config", type=json.loads, default={}, help="further settings of waggled, as JSON")
    options = parser.parse_args()
    if unknown := set(options.rows) - set(ROWS):
        parser.error(f"no row is called {', '.join(unknown)}")
    for name in options.rows or ROWS:
        with Scratch(keep_logs_in="build/bench-logs") as scratch:
            site = Site(scratch, options.config)
            if name == "list":
                run_listing(site, options.keys)
            else:
                run_load(name, site, options.seconds, options.runs)


if __name__ == "__main__":
    main()
