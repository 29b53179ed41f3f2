#!/usr/bin/env python3
"""What real daemons with a backed bucket send while nothing happens, and what a pause costs. Needs root.

`background.py [--nodes N...] [--local]` prints one JSON line for each size. The kernel counts the IP packets between the nodes.
WAGGLE_BUILD names another release's programs. The exit status is 1 if a goal is missed."""

import argparse
import json
import pathlib
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e"))

from harness.history.testbed import frozen  # noqa: E402
from harness.network.counters import ClusterCounter  # noqa: E402
from harness.network.namespace import enter_private_network  # noqa: E402
from harness.runner.cases import Context  # noqa: E402
from harness.runner.process import Scratch  # noqa: E402
from harness.servers.objects import BACKED, LOCAL, Store, create_local_bucket, idle_nodes, s3  # noqa: E402

PAUSE_SECONDS, WINDOW_SECONDS, FROZEN_SECONDS = 30, 60, 20
IDLE_BYTES_GOAL, GROWTH_GOAL = 2000, 1.6
KEY, REPEATS = "shard", 200


def milliseconds(action: Callable[[], Any]) -> float:
    began = time.perf_counter()
    action()
    return round(1000 * (time.perf_counter() - began), 2)


class Bench:
    def __init__(self, scratch: Scratch, count: int, has_local_bucket: bool) -> None:
        enter_private_network(scratch)
        scratch.prefix = []
        self.counter, self.store = ClusterCounter(), Store(scratch)
        config = {"objects": {"buckets": {BACKED: {"revalidate": "never"}}}}
        self.nodes = idle_nodes(Context(scratch), count, self.store, config).start(120).nodes
        self.clients = [s3(node) for node in self.nodes]
        self.store.put(KEY, bytes(1000))
        if has_local_bucket:
            create_local_bucket(self.nodes)
            for node, client in zip(self.nodes, self.clients, strict=True):
                client.put(LOCAL, node.name, bytes(1000))
        self.read_for(3, self.clients)

    def read_for(self, seconds: float, clients: list[Any]) -> int:
        """Each client reads once a second. Returns the number of reads."""
        rounds, began = 0, time.monotonic()
        while time.monotonic() - began < seconds:
            for client in clients:
                client.read(BACKED, KEY)
            rounds += 1
            time.sleep(max(0, began + rounds - time.monotonic()))
        return rounds * len(clients)

    def cpu_seconds(self) -> float:
        return sum(int(path.read_text().split()[0]) for node in self.nodes
                   for path in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/schedstat")) / 1e9

    def by_protocol(self) -> dict[str, float]:
        totals: dict[str, float] = {}
        for node in self.nodes:
            for name, labels, value in node.metrics().samples:
                if name == "waggle_background_bytes_total":
                    totals[labels["protocol"]] = totals.get(labels["protocol"], 0) + value
        return totals

    def traffic(self, action: Callable[[], Any]) -> dict[str, Any]:
        """For one node and second, but the processors for all."""
        protocols, (sent, packets) = self.by_protocol(), self.counter.read()
        cpu, began = self.cpu_seconds(), time.monotonic()
        action()
        seconds, cpu = time.monotonic() - began, self.cpu_seconds() - cpu
        sent_after, packets_after = self.counter.read()
        share = seconds * len(self.nodes)
        return {"bytes": round((sent_after - sent) / share), "packets": round((packets_after - packets) / share, 1),
                "processors": round(cpu / seconds, 3),
                "protocols": {name: round((value - protocols[name]) / share) for name, value in self.by_protocol().items()}}

    def latencies(self, clients: list[Any], operate: Callable[[Any], Any]) -> dict[str, float]:
        first = [milliseconds(lambda client=client: operate(client)) for client in clients]  # type: ignore[misc]
        steady = [milliseconds(lambda: operate(clients[0])) for _ in range(REPEATS)]
        return {"first_ms": statistics.median(first), "steady_ms": statistics.median(steady)}

    def beside_frozen(self) -> dict[str, int]:
        before = len(self.store.relay.requests)
        with frozen(self.nodes[-1]):
            reads = self.read_for(FROZEN_SECONDS, self.clients[:-1])
        return {"reads": reads, "at_store": len(self.store.relay.requests) - before}

    def run(self) -> dict[str, Any]:
        time.sleep(PAUSE_SECONDS)
        result: dict[str, Any] = {"idle": self.traffic(lambda: time.sleep(WINDOW_SECONDS))}
        before = len(self.store.relay.requests)
        result["read"] = self.latencies(self.clients[:5], lambda client: client.read(BACKED, KEY))
        result["read"]["at_store"] = len(self.store.relay.requests) - before
        result["write"] = self.latencies(self.clients[5:10], lambda client: client.put(BACKED, "checkpoint", bytes(1000)))
        self.read_for(PAUSE_SECONDS, self.clients)
        result["reading"] = self.traffic(lambda: self.read_for(10, self.clients))
        result["beside_frozen"] = self.beside_frozen()
        return result


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--nodes", type=int, nargs="+", default=[12, 48], help="at least 10")
    parser.add_argument("--local", action="store_true", help="each node also holds objects of a local bucket")
    options = parser.parse_args()
    if min(options.nodes) < 10:
        parser.error("--nodes: at least 10")
    idle = []
    for count in options.nodes:
        with Scratch("waggle-bench-") as scratch:
            result = Bench(scratch, count, options.local).run()
        idle.append(result["idle"]["bytes"])
        print(json.dumps({"name": "background", "nodes": count, "local": options.local, **result, "idle_goal": IDLE_BYTES_GOAL,
                          "growth": round(idle[-1] / idle[0], 2), "growth_goal": GROWTH_GOAL}), flush=True)
    return int(max(idle) > IDLE_BYTES_GOAL or idle[-1] > GROWTH_GOAL * idle[0])


if __name__ == "__main__":
    sys.exit(main())
