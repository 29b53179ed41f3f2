#!/usr/bin/env python3
"""One container's reads: `client.py JOB`, where JOB is JSON. It prints "ready", waits for a line on stdin, opens the
layer, reads, and prints one line of JSON. Every byte is checked.

JOB: "url" at the registry, "p2p" or "refill" as harness/clients/overlaybd.py takes them, "file" with the same content; and
either "scan", the bytes of each read, or "random", the sizes of reads that take turns, "count" of each, and "seed"."""

import hashlib
import json
import os
import random
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tests", "e2e"))

from harness.clients.overlaybd import PAGE, TAR_HEADER, Layer  # noqa: E402


def timed(read, *place):
    began = time.monotonic()
    return read(*place), time.monotonic() - began


def scan(layer, block):
    hasher, worst = hashlib.sha256(layer.read(TAR_HEADER, 0)), 0.0
    began = time.monotonic()
    for offset in range(TAR_HEADER, layer.size, block):
        body, took = timed(layer.read, block, offset)
        hasher.update(body)
        worst = max(worst, took)
    return {"seconds": time.monotonic() - began, "worst_read_s": worst, "digest": "sha256:" + hasher.hexdigest()}


def read_at_random(layer, sizes, count, seed, path):
    chance, latencies = random.Random(seed), {size: [] for size in sizes}
    with open(path, "rb") as file:
        for _ in range(count):
            for size in sizes:
                offset = TAR_HEADER + chance.randrange((layer.size - TAR_HEADER - size) // PAGE) * PAGE
                body, took = timed(layer.read, size, offset)
                latencies[size].append(took)
                if body != os.pread(file.fileno(), size, offset):
                    raise AssertionError(f"wrong bytes at {offset}")
    return {"latencies": latencies}


def main():
    job = json.loads(sys.argv[1])
    print("ready", flush=True)
    sys.stdin.readline()
    began = time.monotonic()
    layer = Layer(job["url"], job.get("p2p"), job.get("refill", 0))
    layer.open_device()
    opened = time.monotonic() - began
    if "scan" in job:
        figures = scan(layer, job["scan"])
    else:
        figures = read_at_random(layer, job["random"], job["count"], job["seed"], job["file"])
    print(json.dumps({"size": layer.size, "open_s": opened, "device_retries": layer.device_retries, **figures}))


if __name__ == "__main__":
    main()
