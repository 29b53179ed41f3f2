"""The first read of a blob that lies in a neighbour's containerd, over a later read by the same node.

In `waiting` the blob was there before the daemons. In `new` it is read as soon as the index lists it."""

import argparse
import os

import clients
from lab import Cluster, Scratch, programs_of, report_ratios, wait_for, warm_memory
from origin import MIB, Limits, Origin, make_blob

GOALS = {"waiting": 1.4, "new": 1.4}


def run_once(blobs: str, name: str, row: str) -> tuple[float, float]:
    with Scratch(keep_logs_in="build/bench-logs") as scratch:
        origin, store, size = Origin(scratch.dir("empty"), Limits()), scratch.dir("store"), os.path.getsize(f"{blobs}/{name}")
        scratch.defer(origin.stop)
        path = f"{scratch.dir('store', 'blobs', 'sha256')}/{name}"
        cluster = Cluster(scratch, origin, 2)
        holder, reader = cluster.nodes
        holder.change_config({"cache": {"containerd": {"content_store": store}}})
        if row == "waiting":
            os.link(f"{blobs}/{name}", path)
        cluster.start()
        wait_for(lambda: reader.api("status")["sessions"], 10, "the nodes have a session")
        seconds = []
        for _ in range(2):
            if not os.path.exists(path):
                os.link(f"{blobs}/{name}", f"{store}/ingest")
                os.rename(f"{store}/ingest", path)
            wait_for(lambda: (reader.api(f"blobs/sha256:{name}") or {}).get("holders"), 10, "the index lists the blob")
            seconds.append(clients.run_together([clients.discard(reader.mirror, name)]))
            wait_for(lambda: reader.waggle("rm", f"sha256:{name}").returncode == 0, 10, "the reader's copy is removed")
        if reader.source_bytes()["peer"] < 2 * size:
            raise RuntimeError("a read did not come from the neighbour")
        return seconds[0], seconds[1]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=1024)
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--build", metavar="DIR", help="of another commit, in place of this one")
    options = parser.parse_args()
    with Scratch() as scratch, programs_of(options.build), warm_memory((2 * options.mib + 512) * MIB):
        name = make_blob(scratch.dir("blobs"), options.mib * MIB)
        for row, goal in GOALS.items():
            runs = [run_once(scratch.dir("blobs"), name, row) for _ in range(options.runs)]
            report_ratios(f"first_read/{row}", {"mib": options.mib}, [run[0] for run in runs], [run[1] for run in runs],
                          "of a later read's time", goal)


if __name__ == "__main__":
    main()
