#!/usr/bin/env python3
"""From the start of waggled to the first blob it serves, with a full cache; its memory; and what a quota is worth.

`startup.py [--blobs N] [--runs N]`: N small blobs lie in the cache. Each run starts waggled, waits until it serves the
last of them and until the API counts all. Then blobs of 1 to 4 MiB are pulled through a quota of 200 MiB, five times as
much as fits, and what the disk holds beyond it is measured after each. One JSON line each."""

import argparse
import hashlib
import json
import os
import platform
import statistics
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "tests", "e2e"))

from harness.clients.basic import http_get  # noqa: E402
from harness.nodes.cluster import Cluster  # noqa: E402
from harness.origins.image import MIB, make_image  # noqa: E402
from harness.runner.process import Scratch, wait_for  # noqa: E402
from harness.servers.registry import Registry  # noqa: E402

QUOTA = 200 * MIB
ANNOUNCED_MAX = 65_536  # a node tells the cluster of no more blobs: limits::ids_per_origin_max


def say(name, **values):
    commit = subprocess.run(["git", "-C", ROOT, "rev-parse", "--short", "HEAD"], capture_output=True, text=True).stdout.strip()
    print(json.dumps({"name": name, **values, "machine": f"{platform.machine()} {os.cpu_count()} CPUs",
                      "date": time.strftime("%F"), "commit": commit}), flush=True)


def fill(data_dir, count):
    """Complete blobs as docs/internals/cache-format.md has them."""
    for number in range(count):
        content = b"%d " % number * 64
        digest = hashlib.sha256(content).hexdigest()
        directory = os.path.join(data_dir, "blobs", "sha256", digest[:2])
        os.makedirs(directory, exist_ok=True)
        with open(os.path.join(directory, digest), "wb") as file:
            file.write(content)
    return digest


def resident_bytes(node):
    with open(f"/proc/{node.process.pid}/status") as status:
        return next(int(line.split()[1]) * 1024 for line in status if line.startswith("VmRSS"))


def startup(scratch, registry, options):
    node = Cluster(scratch, registry, 1).nodes[0]
    last = fill(node.config["node"]["data_dir"], options.blobs)
    seconds, memory = [], []
    for _ in range(options.runs):
        began = time.monotonic()
        node.start()

        def serves_all():
            try:
                return (http_get(f"{node.mirror}/v2/a/b/blobs/sha256:{last}?ns=registry.test").status == 200 and
                        node.api("status")["index"]["digests"] >= min(options.blobs, ANNOUNCED_MAX))
            except OSError:
                return False
        wait_for(serves_all, 120, "all blobs are known", every=0.01)
        seconds.append(time.monotonic() - began)
        memory.append(resident_bytes(node) / MIB)
        node.terminate(30)
    say("cache/startup", params={"blobs": options.blobs, "runs": options.runs}, seconds=round(statistics.median(seconds), 2),
        spread=[round(min(seconds), 2), round(max(seconds), 2)], rss_MiB=round(statistics.median(memory)),
        goal={"seconds": 5, "rss_MiB": 200}, met=statistics.median(seconds) <= 5 and statistics.median(memory) <= 200)


def churn(scratch, registry):
    node = Cluster(scratch, registry, 1, config={"cache": {"max_bytes": QUOTA, "min_free": 0}}).start().nodes[0]
    data_dir = node.config["node"]["data_dir"]
    most = pulled = 0
    for number in range(5 * QUOTA // (20 * MIB)):
        image = make_image(scratch.dir("images", str(number)), f"churn/{number}", [(1 + i % 4) * MIB for i in range(8)])
        registry.push(image, "v1")
        for blob in image.layers:
            answer = http_get(f"{node.mirror}/v2/{image.repo}/blobs/{blob.digest}?ns=registry.test")
            if answer.status != 200 or len(answer.body) != blob.size:
                raise AssertionError(f"{blob.digest}: {answer.status}, {len(answer.body)} bytes")
            pulled += blob.size
            used = subprocess.run(["du", "-sB1", f"{data_dir}/blobs", f"{data_dir}/partial"], capture_output=True, text=True,
                                  check=False).stdout
            most = max(most, sum(int(line.split()[0]) for line in used.splitlines()))
    say("cache/quota", params={"quota_MiB": QUOTA // MIB, "pulled_MiB": pulled // MIB}, most=round(most / QUOTA, 4),
        unit="of the quota", goal=1.01, met=most <= 1.01 * QUOTA)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--blobs", type=int, default=100_000)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--directory", default="/dev/shm")
    options = parser.parse_args()
    tempfile.tempdir = options.directory
    with Scratch(prefix="waggle-startup-") as scratch:
        startup(scratch, Registry(scratch), options)
    with Scratch(prefix="waggle-quota-") as scratch:
        churn(scratch, Registry(scratch))


if __name__ == "__main__":
    main()
