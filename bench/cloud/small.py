"""What small files cost.

`blobs`: three nodes read 400 new blobs of 20 KB, 32 at once. The value is their CPU time over that for the same bytes as
S3 objects.
`warm`: the time of the first `waggle warm` of a model of 5,000 files of 8 KiB, over a release's. The data directory is on
the disk."""

import argparse
import os
import subprocess
import tempfile
import time
from unittest import mock

from cloud import ROWS, RowBench
from lab import ROOT, Scratch, program, programs_of, report_ratios, start_nodes

from harness.mocks.mock_hub import MockHub

BLOBS_GOAL, WARM_GOAL = 2, 0.333


def blobs(options: argparse.Namespace) -> None:
    with Scratch() as for_blobs, Scratch() as for_objects:
        row = ROWS["small-32"]
        sides = RowBench(for_blobs, row, {}, as_objects=False), RowBench(for_objects, row, {}, as_objects=True)
        runs = [[1000 * side.waggle(tls=False)["cpu_s"] / len(row.sizes) / row.nodes for side in sides]
                for _ in range(options.runs)]
    report_ratios("small/blobs", {"nodes": row.nodes}, [run[0] for run in runs], [run[1] for run in runs],
                  "of an object's CPU time, each in ms per node", BLOBS_GOAL)


def warm_once(hub: MockHub, build: str | None) -> float:
    with mock.patch.object(tempfile, "tempdir", f"{ROOT}/build"), Scratch() as scratch, programs_of(build):
        [node] = start_nodes(scratch, hub, 1, "", hub.config())
        began = time.monotonic()
        subprocess.run([program("waggle"), "--api", node.socket, "warm", "hf:org/model"], check=True, capture_output=True)
        return time.monotonic() - began


def warm(options: argparse.Namespace) -> None:
    with Scratch() as scratch:
        hub = MockHub(scratch)
        hub.add("org/model", {f"part-{number % 50}/file-{number}.json": os.urandom(8192) for number in range(options.files)})
        runs = [(warm_once(hub, None), warm_once(hub, options.release)) for _ in range(options.runs)]
    report_ratios("small/warm", {"files": options.files, "release": os.path.basename(options.release)}, [run[0] for run in runs],
                  [run[1] for run in runs], "of the release's time", WARM_GOAL)


def main() -> None:
    rows = {"blobs": blobs, "warm": warm}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", help="blobs or warm; default: both")
    parser.add_argument("--release", required=True, help="the directory of the programs to compare with")
    parser.add_argument("--files", type=int, default=5000)
    parser.add_argument("--runs", type=int, default=5)
    options = parser.parse_args()
    if unknown := set(options.rows) - set(rows):
        parser.error(f"no row is called {', '.join(unknown)}")
    for name in options.rows or rows:
        rows[name](options)


if __name__ == "__main__":
    main()
