"""One node's client in a job: job_client.py KIND ENDPOINT DIRECTORY NAME...

It loads its library, prints a line, waits for a line, downloads into DIRECTORY, and prints the seconds that this took."""

import concurrent.futures
import functools
import importlib
import os
import random
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

Download = Callable[[], object]
RANGE_BYTES, RANGES_AT_ONCE = 5 << 20, 10


def curl(endpoint: str, directory: str, paths: list[str]) -> Download:
    """Three at once, as containerd pulls layers."""
    words = [word for number, path in enumerate(paths) for word in ("-o", f"{directory}/{number}", endpoint + path)]
    return functools.partial(subprocess.run, ["curl", "--no-progress-meter", "--fail", "--noproxy", "*", "--parallel",
                                              "--parallel-immediate", "--parallel-max", "3", *words], check=True)


def hub(endpoint: str, directory: str, names: list[str]) -> Download:
    download = importlib.import_module("huggingface_hub").snapshot_download
    return functools.partial(download, names[0], endpoint=endpoint, local_dir=directory)


def s3_client(endpoint: str) -> Any:
    return importlib.import_module("boto3").client("s3", endpoint_url=endpoint, region_name="us-east-1")


def boto3(endpoint: str, directory: str, names: list[str]) -> Download:
    """One object after the other, with boto3's defaults: ranges of 8 MiB, ten at once."""
    client = s3_client(endpoint)
    return lambda: [client.download_file(*name.split("/", 1), f"{directory}/{number}") for number, name in enumerate(names)]


def shuffled_ranges(endpoint: str, directory: str, names: list[str]) -> Download:
    """Each node has an order of its own."""
    client, (bucket, key) = s3_client(endpoint), names[0].split("/", 1)
    file = os.open(f"{directory}/0", os.O_WRONLY | os.O_CREAT)

    def read(first: int) -> None:
        body = client.get_object(Bucket=bucket, Key=key, Range=f"bytes={first}-{first + RANGE_BYTES - 1}")["Body"]
        os.pwrite(file, body.read(), first)

    def download() -> None:
        starts = list(range(0, client.head_object(Bucket=bucket, Key=key)["ContentLength"], RANGE_BYTES))
        random.shuffle(starts)
        with concurrent.futures.ThreadPoolExecutor(RANGES_AT_ONCE) as pool:
            list(pool.map(read, starts))

    return download


def main() -> None:
    kind, endpoint, directory, *names = sys.argv[1:]
    download = {"curl": curl, "hub": hub, "boto3": boto3, "ranges": shuffled_ranges}[kind](endpoint, directory, names)
    print("ready", flush=True)
    input()
    began = time.monotonic()
    download()
    print(time.monotonic() - began, flush=True)
    sys.stdin.read()  # the interpreter's exit would take CPU time from the other nodes


if __name__ == "__main__":
    main()
