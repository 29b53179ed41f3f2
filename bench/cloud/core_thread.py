"""CPU seconds per GiB of the one thread that runs the cores, in each role of a node.

A client reads the blob from every node that receives it, so serving that client counts too. In `warm` one node takes
the blob from the origin, and then a second one takes it from the first. In `cold` four nodes want it at once, so it is
relayed while it arrives. The figure of `crowd` is the busiest node's. That of `relay` is for all threads of the busiest node
that did not fetch, over those of `from a peer` and `to a peer` together."""

import argparse
import statistics
from typing import Any

import clients
from lab import Authority, Scratch, cpu_seconds, peak_mib, report, start_nodes
from origin import MIB, Limits, Origin, make_blob

GOAL, CROWD_GOAL, RELAY_GOAL = 0.15, 0.2, 1.4


def pull(readers: list[Any], nodes: list[Any], name: str, gib: float) -> list[dict[str, float]]:
    """What each of `nodes` spends while `readers` read the blob."""
    before = [(cpu_seconds(node, core_thread_only=True), cpu_seconds(node)) for node in nodes]
    seconds = clients.run_together([
        ["curl", "-sSf", "--noproxy", "*", "-o", "/dev/null", clients.blob_url(node.mirror, name)] for node in readers])
    return [{"value": (cpu_seconds(node, core_thread_only=True) - core) / gib, "all_threads": (cpu_seconds(node) - total) / gib,
             "seconds": seconds, "peak_mib": peak_mib(node)} for node, (core, total) in zip(nodes, before, strict=True)]


def run_once(origin: Origin, ca_file: str, name: str, options: argparse.Namespace) -> dict[str, dict[str, float]]:
    config, gib, roles = {"transfer": {"threads": options.threads}}, options.mib / 1024, {}
    if "warm" in options.cases:
        with Scratch(keep_logs_in="build/bench-logs") as scratch:
            first, second = start_nodes(scratch, origin, 2, ca_file, config)
            [roles["from upstream"]] = pull([first], [first], name, gib)
            roles["to a peer"], roles["from a peer"] = pull([second], [first, second], name, gib)
    if "cold" in options.cases:
        with Scratch(keep_logs_in="build/bench-logs") as scratch:
            nodes = start_nodes(scratch, origin, 4, ca_file, config)
            spent = pull(nodes, nodes, name, gib)
            roles["crowd"] = max(spent, key=lambda one: one["value"])
            fetcher = max(nodes, key=lambda node: node.source_bytes()["upstream"])
            relaying = max(one["all_threads"] for one, node in zip(spent, nodes, strict=True) if node is not fetcher)
        if "warm" in options.cases:
            both = roles["from a peer"]["all_threads"] + roles["to a peer"]["all_threads"]
            roles["relay"] = {"value": relaying / both, "all_threads": relaying}
    return roles


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cases", default="warm,cold")
    parser.add_argument("--mib", type=int, default=1024)
    parser.add_argument("--threads", type=int, default=4)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--tls", choices=("on", "off"), default="on", help="to the origin")
    options = parser.parse_args()
    with Scratch() as scratch:
        name, authority = make_blob(scratch.dir("blobs"), options.mib * MIB), Authority(scratch)
        certificate = authority.issue("origin", "127.0.0.1") if options.tls == "on" else None
        origin = Origin(scratch.dir("blobs"), Limits(latency=0), certificate)
        runs = [run_once(origin, authority.certificate, name, options) for _ in range(options.runs)]
    for role in runs[0]:
        medians = {key: round(statistics.median(run[role][key] for run in runs), 3) for key in runs[0][role]}
        values = sorted(round(run[role]["value"], 3) for run in runs)
        goal = {"crowd": CROWD_GOAL, "relay": RELAY_GOAL}.get(role, GOAL)
        report("core_thread", {"role": role, "mib": options.mib, "threads": options.threads, "tls": options.tls == "on",
                               "runs": options.runs}, unit="of from and to a peer" if role == "relay" else "s/GiB",
               spread=[values[0], values[-1]], **medians, goal=goal, met=medians["value"] <= goal)


if __name__ == "__main__":
    main()
