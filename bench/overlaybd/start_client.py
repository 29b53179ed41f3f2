"""One container start or one whole pull: `start_client.py JOB`. Every byte is checked.

JOB is JSON: "layers" as [URL, file with the same content], and either "pull", or "seed" with an optional "p2p".
The program prints "ready", waits for a line on stdin, and then prints its figures as one line of JSON."""

import json
import os
import random
import statistics
import sys
import time
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tests", "e2e"))

from harness.clients.overlaybd import REFILL, Layer, start_reads

READ_COUNT = 135
PATIENCE_SECONDS = 60


class CheckedLayer(Layer):
    """Compares each read with the file at `path`, and records its duration."""

    def __init__(self, url: str, path: str, p2p: str | None) -> None:
        super().__init__(url, p2p, REFILL, PATIENCE_SECONDS)
        self.latencies: list[float] = []
        self._file = os.open(path, os.O_RDONLY)
        if self.size != os.path.getsize(path):
            raise AssertionError(f"{url}: wrong size {self.size}")

    def read(self, count: int, offset: int) -> bytes:
        began = time.monotonic()
        body = bytes(super().read(count, offset))
        self.latencies.append(time.monotonic() - began)
        if body != os.pread(self._file, count, offset):
            raise AssertionError(f"{self.url}: wrong bytes at {offset}")
        return body


def start(sources: list[list[str]], p2p: str | None, seed: int) -> dict[str, float]:
    """Opens the layers one after the other, and then interleaves their reads."""
    layers = [CheckedLayer(url, path, p2p) for url, path in sources]
    turns = [index % len(layers) for index in range(READ_COUNT)]
    random.Random(seed).shuffle(turns)
    reads = [iter(start_reads(layer.size, seed + 1000 * index, turns.count(index))) for index, layer in enumerate(layers)]
    for layer in layers:
        layer.open_device()
    for index in turns:
        offset, length = next(reads[index])
        layers[index].read(length, offset)
    latencies = [1000 * latency for layer in layers for latency in layer.latencies]
    return {"median_read_ms": statistics.median(latencies), "worst_read_ms": max(latencies),
            "device_retries": sum(layer.device_retries for layer in layers)}


def pull(url: str, path: str) -> dict[str, float]:
    began, opener = time.monotonic(), urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(url, timeout=PATIENCE_SECONDS) as response, open(path, "rb") as file:
        head_seconds = time.monotonic() - began
        while piece := response.read(1 << 20):
            if piece != file.read(len(piece)):
                raise AssertionError(f"{url}: wrong bytes before {file.tell()}")
        if file.tell() != os.path.getsize(path):
            raise AssertionError(f"{url}: the body ends at {file.tell()}")
    return {"head_ms": 1000 * head_seconds}


def main() -> None:
    job = json.loads(sys.argv[1])
    print("ready", flush=True)
    sys.stdin.readline()
    began = time.monotonic()
    figures = pull(*job["layers"][0]) if "pull" in job else start(job["layers"], job.get("p2p"), job["seed"])
    print(json.dumps({"seconds": time.monotonic() - began, **figures}))


if __name__ == "__main__":
    main()
