#!/usr/bin/env python3
"""How long /livez takes while the disk is frozen and while large journals are rewritten, and what a node without a disk costs.

`sick_disk.py [--entries N] [--runs N]`, as root. One JSON line each."""

import argparse
import concurrent.futures
import ctypes
import hashlib
import json
import os
import platform
import statistics
import struct
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests", "e2e"))

from harness.nodes.all_ports import AllPorts  # noqa: E402
from harness.nodes.sick_disk import wait_state  # noqa: E402
from harness.origins.image import MIB  # noqa: E402
from harness.runner.cases import Context  # noqa: E402
from harness.runner.process import Scratch, wait_for  # noqa: E402

LIVEZ_MS_MAX = 100
SEGMENT_NAMES_MAX = 262_144
# A process of its own, so that this one's work does not delay it. It prints its longest wait when its input ends.
POLLER = """
import http.client, select, sys, time
connection, longest = http.client.HTTPConnection(sys.argv[1], timeout=30), 0
print(flush=True)
while not select.select([sys.stdin], [], [], 0.002)[0]:
    began = time.monotonic()
    connection.request("GET", "/livez")
    connection.getresponse().read()
    longest = max(longest, time.monotonic() - began)
print(1000 * longest)
"""


def say(name: str, values: list[float], unit: str, goal: float | None, **params: object) -> None:
    commit = subprocess.run(["git", "-C", ROOT, "rev-parse", "--short", "HEAD"], capture_output=True, text=True).stdout.strip()
    value = statistics.median(values)
    print(json.dumps({"name": name, "params": params, "value": round(value, 2), "unit": unit,
                      "spread": [round(min(values), 2), round(max(values), 2)],
                      **({} if goal is None else {"goal": goal, "met": value <= goal}),
                      "machine": f"{platform.machine()} {os.cpu_count()} CPUs", "date": time.strftime("%F"), "commit": commit}),
          flush=True)


def longest_livez_ms(node: Any, action: Callable[[], object]) -> float:
    with subprocess.Popen([sys.executable, "-c", POLLER, node.ops.removeprefix("http://")], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, text=True) as poller:
        assert poller.stdout
        poller.stdout.readline()
        action()
        return float(poller.communicate()[0])


def write_journals(data_dir: str, entries: int) -> list[str]:
    """A pack's entries and names of segments, as docs/internals/cache-format.md has them. Their torn ends force a rewrite."""
    checksum = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    checksum.restype, checksum.argtypes = ctypes.c_uint64, [ctypes.c_char_p, ctypes.c_size_t]

    def write(name: str, header: bytes, bodies: Any) -> str:
        with open(os.path.join(data_dir, name), "wb") as file:
            file.write(header)
            file.writelines(struct.pack("<QH", checksum(body, len(body)), len(body)) + body for body in bodies)
            file.write(b"torn")
        return file.name

    pack = hashlib.sha256(b"pack")
    directory = os.path.join(data_dir, "blobs", "sha256", pack.hexdigest()[:2])
    os.makedirs(directory)
    with open(os.path.join(directory, pack.hexdigest()), "wb") as file:
        file.write(b"pack")
    frames = (b"\x05" + pack.digest() + b"".join(os.urandom(8) + struct.pack("<II", 0, 4) for _ in range(1000))
              for _ in range(entries // 1000))
    names = (b"\x95\xcf" + os.urandom(8) + b"\xce" + struct.pack(">I", number) + b"\xc4\x21\x01" + pack.digest() + b"\x04\xa0"
             for number in range(SEGMENT_NAMES_MAX))
    return [write("packs", b"waggle-packs-1\n", frames), write("names-segments", b"waggle-names-1\n", names)]


def during_rewrites(scratch: Any, entries: int) -> float:
    world = AllPorts(Context(scratch), 1)
    inodes = {path: os.stat(path).st_ino for path in write_journals(world.disk.place, entries)}
    world.start()
    content = world.new_at_origin("object", 9 * MIB)

    def rewrite() -> None:
        content.expect_read(world.sick)
        wait_for(lambda: all(os.stat(path).st_ino != inode for path, inode in inodes.items()), 60, "the journals are rewritten")

    longest = longest_livez_ms(world.sick, rewrite)
    assert os.path.getsize(os.path.join(world.disk.place, "packs")) >= 16 * entries, "the rewrite has lost entries"
    return longest


def while_frozen(scratch: Any) -> tuple[float, float, float]:
    """The longest /livez; then, for what a peer holds, the origins' bytes and the time over that of a healthy node."""
    world = AllPorts(Context(scratch), 3).start()
    held = world.held_by(world.peer, 48 * MIB)
    new = [world.new_at_origin(kind, 10 * MIB) for kind in ("layer", "model", "object", "url")]

    def seconds_to_read(node: Any) -> float:
        began = time.monotonic()
        for content in held:
            content.expect_read(node)
        return time.monotonic() - began

    def meet_the_freeze() -> None:
        with concurrent.futures.ThreadPoolExecutor(len(new)) as pool:
            list(pool.map(lambda content: content.expect_read(world.sick), new))
        wait_state(world.sick, "hung")

    with world.disk.frozen():
        longest = longest_livez_ms(world.sick, meet_the_freeze)
        before = world.origin_bytes()
        sick_seconds = seconds_to_read(world.sick)
        return longest, world.origin_bytes() - before, sick_seconds / seconds_to_read(world.nodes[1])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--entries", type=int, default=1_000_000)
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    rewrites, frozen = [], []
    for _ in range(options.runs):
        with Scratch() as scratch:
            rewrites.append(during_rewrites(scratch, options.entries))
    say("livez_during_rewrites", rewrites, "ms", LIVEZ_MS_MAX, entries=options.entries, names=SEGMENT_NAMES_MAX)
    for _ in range(options.runs):
        with Scratch() as scratch:
            frozen.append(while_frozen(scratch))
    say("livez_while_frozen", [run[0] for run in frozen], "ms", LIVEZ_MS_MAX)
    say("origin_bytes_while_frozen", [run[1] for run in frozen], "bytes", 0)
    say("read_time_while_frozen", [run[2] for run in frozen], "times a healthy node's", None)


if __name__ == "__main__":
    main()
