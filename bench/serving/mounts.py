#!/usr/bin/env python3
"""What `waggle mount` costs, and how fast many small files come from a peer. Needs root.

`mounts.py [--gib N] [--files N] [--runs N] [ROW...]` prints one JSON line for each row: large, many and cold."""

import argparse
import hashlib
import json
import os
import pathlib
import statistics
import sys
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e"))

from harness.mocks.hub_content import Lfs  # noqa: E402
from harness.mocks.mock_hub import MockHub  # noqa: E402
from harness.nodes.cluster import merged  # noqa: E402
from harness.operations.commands import run, start_nodes  # noqa: E402
from harness.origins.image import MIB  # noqa: E402
from harness.runner.cases import Context  # noqa: E402
from harness.runner.process import Scratch  # noqa: E402

MODEL = "hf:org/model"
SHARD_BYTES = 512 * MIB


def seconds_of(node: Any, *words: str) -> float:
    began = time.monotonic()
    run(node, *words)
    return time.monotonic() - began


def spread(values: list[float]) -> dict[str, float]:
    return {"median": round(statistics.median(values), 3), "min": round(min(values), 3), "max": round(max(values), 3)}


def disk_bytes(directory: str) -> int:
    """Each inode once."""
    stats = (path.lstat() for path in pathlib.Path(directory).rglob("*"))
    return 512 * sum({stat.st_ino: stat.st_blocks for stat in stats}.values())


def bytes_from_disk(path: pathlib.Path) -> int:
    """What reading the file takes from the block device."""
    def so_far() -> int:
        return int(pathlib.Path("/proc/self/io").read_text().split("read_bytes:")[1].split()[0])

    before = so_far()
    with path.open("rb") as file:
        hashlib.file_digest(file, "md5")
    return so_far() - before


def shards(scratch: Scratch, count: int) -> dict[str, Lfs]:
    """Sparse at the Hub, but not in the cache."""
    files = {}
    for number in range(count):
        path = pathlib.Path(scratch.dir("hub"), f"model-{number}.safetensors")
        path.write_bytes(os.urandom(MIB))
        os.truncate(path, SHARD_BYTES)
        files[path.name] = Lfs(path)
    return files


def start(scratch: Scratch, files: dict[str, Any], count: int) -> tuple[Any, list[Any]]:
    hub = MockHub(scratch)
    repo = hub.add(MODEL.removeprefix("hf:"), files)
    config = merged(hub.config(), {"cache": {"max_bytes": f"{repo.size() // MIB + 1024}MiB"}})
    return repo, start_nodes(Context(scratch), hub, config, *[{}] * count)


def cached_mounts(scratch: Scratch, repo: Any, node: Any, runs: int) -> dict[str, Any]:
    """Each run mounts from nothing. Then three mounts read one file that is not in memory."""
    data, name = node.config["node"]["data_dir"], next(iter(repo.files()))
    before, times = disk_bytes(data), []
    for number in range(runs):
        directory = scratch.dir(f"run-{number}")
        times.append(seconds_of(node, "mount", MODEL, directory))
        added = disk_bytes(data) - before
        run(node, "umount", directory)
    directories = [scratch.dir(f"shared-{number}") for number in range(3)]
    for directory in directories:
        run(node, "mount", MODEL, directory)
    paths = [pathlib.Path(directory, name) for directory in directories]
    with paths[0].open("rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    return {"bytes": repo.size(), "files": len(repo.files()), "mount_seconds": spread(times), "added_bytes": added,
            "added_share": round(added / repo.size(), 6), "read_from_disk": [bytes_from_disk(path) for path in paths]}


def large(scratch: Scratch, options: argparse.Namespace) -> dict[str, Any]:
    repo, (node,) = start(scratch, shards(scratch, options.gib * 1024 * MIB // SHARD_BYTES), 1)
    run(node, "warm", MODEL)
    return cached_mounts(scratch, repo, node, options.runs)


def many(scratch: Scratch, options: argparse.Namespace) -> dict[str, Any]:
    files = {f"part-{number % 50}/file-{number}.json": os.urandom(32 * 1024) for number in range(options.files)}
    repo, (first, second, third) = start(scratch, files, 3)
    times = {"warm_from_hub_seconds": seconds_of(first, "warm", MODEL)}
    result = cached_mounts(scratch, repo, first, options.runs)
    times["get_from_peer_seconds"] = seconds_of(second, "get", MODEL, "--endpoint", second.huggingface, "-o", scratch.dir("got"))
    times["mount_from_peers_seconds"] = seconds_of(third, "mount", MODEL, scratch.dir("third"))
    return {**result, **{name: round(value, 2) for name, value in times.items()}}


def cold(scratch: Scratch, options: argparse.Namespace) -> dict[str, Any]:
    _, (node,) = start(scratch, shards(scratch, 2), 1)
    directory, ratios = scratch.dir("mount"), []
    for _ in range(options.runs):
        warm = seconds_of(node, "warm", MODEL)
        run(node, "rm", MODEL)
        ratios.append(seconds_of(node, "mount", MODEL, directory) / warm)
        run(node, "umount", directory)
        run(node, "rm", MODEL)
    return {"mount_to_warm": spread(ratios), "warm_seconds": round(warm, 2)}


def main() -> None:
    rows = {"large": large, "many": many, "cold": cold}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--gib", type=int, default=10)
    parser.add_argument("--files", type=int, default=5000)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("rows", nargs="*", default=list(rows))
    options = parser.parse_args()
    for name in options.rows:
        with Scratch("waggle-bench-") as scratch:
            print(json.dumps({"name": f"mount_{name}", **rows[name](scratch, options), "date": time.strftime("%F")}), flush=True)


if __name__ == "__main__":
    main()
