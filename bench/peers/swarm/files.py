#!/usr/bin/env python3
"""Several files at once to every node of the lab: an image's layers, a model's shards. `./dev bench peers-files`.

All nodes ask for all files at one moment, each reader reads from the first byte to the last. One JSON line per system
and number of nodes, medians of `--runs`: `value` is when the last node had everything, over the bound; `first_byte_*`,
`first_chunk_*` and `worst_gap_s` are of all readers; a chunk that one node gets directly is what the network allows.
`requests_of_one` is what a node alone asks of the origin."""

import argparse
import json
import os
import statistics
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(os.path.dirname(HERE)))
sys.path.insert(0, os.path.join(ROOT, "tests", "e2e"))

from harness.runner.process import Scratch, end_in_order, wait_for  # noqa: E402

from lab import Blob, Lab  # noqa: E402
from meters import Meter  # noqa: E402
from race import Shape, quantile, warm_memory  # noqa: E402
from reader import Reader  # noqa: E402
from swarm import PROGRAMS, attempt, publish, rounded, stamp  # noqa: E402
from systems import SYSTEMS  # noqa: E402

CHUNK_MIB = 0.25  # of files up to 256 MiB


def all_ended(readers):
    if failed := next((reader.error for reader in readers if reader.error), None):
        raise AssertionError(failed)
    return all(reader.ended for reader in readers)


def one_run(kind, files, shape, queue_ms):
    with Scratch("waggle-files-") as scratch:
        lab = Lab(scratch, shape.nodes, shape.node_mbit, shape.origin_mbit, queue_ms)
        meter = Meter(scratch, lab)
        system = kind(lab, files[0], "flash")
        system.blobs = files
        system.prepare()
        readers = [*system.readers, *(Reader(host, *system.source(node), file)
                                      for node, host in enumerate(lab.hosts) for file in files[1:])]
        warm_memory(shape.nodes * shape.blob_bytes)
        began = meter.start()
        for reader in readers:
            reader.start()
        wait_for(lambda: all_ended(readers), shape.bound * system.patience(shape.nodes), "all readers have ended")
        spent = meter.stop()
        last = max(reader.ended for reader in readers) - began
        firsts = [reader.first_byte - reader.began for reader in readers]
        chunks = [reader.first_chunk - reader.began for reader in readers]
        return {"ratio": last / shape.bound, "last_s": last, "first_byte_p50_s": statistics.median(firsts),
                "first_byte_p99_s": quantile(firsts, 0.99), "first_byte_worst_s": max(firsts),
                "first_chunk_p50_s": statistics.median(chunks), "first_chunk_p99_s": quantile(chunks, 0.99),
                "worst_gap_s": max(reader.worst_gap for reader in readers),
                "origin_requests": system.server.requests(),
                "origin_x": meter.origin_bytes(system.header_bytes) / shape.blob_bytes,
                "cpu_idle_percent": spent["cpu_idle_percent"]}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--systems", default="waggle", help="waggle, waggle-pull, waggle-multicast, direct")
    parser.add_argument("--nodes", default="1,8", help="comma-separated")
    parser.add_argument("--files", type=int, default=8)
    parser.add_argument("--file-mib", type=float, default=16)
    parser.add_argument("--node-mbit", type=float, default=100)
    parser.add_argument("--origin-mbit", type=float, default=50)
    parser.add_argument("--queue-ms", type=float, default=25)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--out", help="append the lines there too")
    options = parser.parse_args()
    end_in_order()
    os.environ["TMPDIR"] = "/dev/shm"
    Reader.program = os.path.join(PROGRAMS, "reader")
    # One chunk at a file's share of the origin's rate: what a reader waits for at least.
    chunk_s = CHUNK_MIB * 2**20 * 8 / 1e6 / (options.origin_mbit / options.files)
    requests_of_one = {}
    failed = False
    for nodes in map(int, options.nodes.split(",")):
        shape = Shape(nodes, int(options.files * options.file_mib * 2**20), options.node_mbit, options.origin_mbit)
        for name in options.systems.split(","):
            runs, failures = [], []
            for repetition in range(options.runs):
                with Scratch("waggle-files-blobs-") as scratch:
                    files = [Blob(scratch.dir(f"file{i}"), int(options.file_mib * 2**20)) for i in range(options.files)]
                    attempt(f"{name} {nodes} nodes {repetition + 1}/{options.runs}", runs, failures,
                            one_run, SYSTEMS[name], files, shape, options.queue_ms)
            line = {"name": "peers/files", "unit": "x of the bound", "bound_s": shape.bound, "chunk_s": chunk_s,
                    "params": {"system": name, "nodes": nodes, "files": options.files, "file_mib": options.file_mib,
                               "node_mbit": options.node_mbit, "origin_mbit": options.origin_mbit, "runs": len(runs)}}
            if runs:
                medians = {key: statistics.median(run[key] for run in runs) for key in runs[0]}
                line |= {"value": medians["ratio"], **medians}
                if nodes == 1:
                    requests_of_one[name] = medians["origin_requests"]
                if name in requests_of_one:
                    line["requests_of_one"] = requests_of_one[name]
            if failures:
                line["failures"] = failures
                failed = True
            line |= stamp()
            publish(json.dumps(rounded(line)), options.out)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
