"""One node's client in a job: job_client.py KIND ENDPOINT DIRECTORY ARGUMENT...

It loads its library, prints a line, reads a delay and waits for it, downloads into DIRECTORY, and prints the
seconds that the download took."""

import concurrent.futures
import ctypes
import functools
import importlib
import importlib.util
import itertools
import mmap
import os
import random
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

Download = Callable[[], object]
RANGE_BYTES, RANGES_AT_ONCE = 5 << 20, 10
SAFETENSORS_OFFSETS = 8, 20_008  # a loader reads the length of the header, then the header, and then the tensors


def command(_endpoint: str, _directory: str, words: list[str]) -> Download:
    def download() -> None:
        done = subprocess.run(words, capture_output=True, text=True)
        if done.returncode:
            sys.exit(f"{words[0]} ended with {done.returncode}: {done.stderr}")

    return download


def curl(endpoint: str, directory: str, words: list[str]) -> Download:
    return command(endpoint, directory, ["curl", "--no-progress-meter", "--parallel", "--parallel-immediate", *words])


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


def crt(endpoint: str, directory: str, names: list[str]) -> Download:
    """The S3 client of the AWS Common Runtime, with its default part size and throughput target."""
    auth, http, s3 = (importlib.import_module(f"awscrt.{name}") for name in ("auth", "http", "s3"))
    keys = auth.AwsCredentialsProvider.new_static(os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"])
    client = s3.S3Client(region="us-east-1", tls_mode=s3.S3RequestTlsMode.DISABLED,
                         signing_config=s3.create_default_s3_signing_config(region="us-east-1", credential_provider=keys))
    request = http.HttpRequest("GET", f"/{names[0]}", http.HttpHeaders([("Host", endpoint.removeprefix("http://"))]))

    def download() -> None:
        transfer = client.make_request(type=s3.S3RequestType.GET_OBJECT, request=request, recv_filepath=f"{directory}/0")
        transfer.finished_future.result()

    return download


def runai(endpoint: str, directory: str, words: list[str]) -> Download:
    """The Run:ai model streamer's native library, with its defaults. Takes an object's name and size."""
    os.environ.update(AWS_ENDPOINT_URL=endpoint, RUNAI_STREAMER_S3_USE_VIRTUAL_ADDRESSING="0")
    package: Any = importlib.util.find_spec("runai_model_streamer")
    sys.modules[package.name] = importlib.util.module_from_spec(package)  # skips its __init__, which imports PyTorch
    library = importlib.import_module("runai_model_streamer.libstreamer.libstreamer")
    streamer, size = library.runai_start(), int(words[1])
    with open(f"{directory}/0", "w+b") as file:
        file.truncate(size)
        memory = ctypes.c_char.from_buffer(mmap.mmap(file.fileno(), size))

    def download() -> None:
        try:
            for first, end in itertools.pairwise((0, *SAFETENSORS_OFFSETS, size)):
                library.runai_request(streamer, [f"s3://{words[0]}"], [1], [first], [end - first],
                                      [ctypes.addressof(memory) + first])
                if code := library.runai_response(streamer)[0]:
                    sys.exit(f"the streamer failed: {library.runai_response_str(code)}")
        finally:
            library.runai_end(streamer)

    return download


def main() -> None:
    kind, endpoint, directory, *words = sys.argv[1:]
    clients: dict[str, Callable[[str, str, list[str]], Download]] = {
        "command": command, "curl": curl, "hub": hub, "xet": hub,
        "boto3": boto3, "ranges": shuffled_ranges, "crt": crt, "runai": runai}
    download = clients[kind](endpoint, directory, words)
    print("ready", flush=True)
    time.sleep(float(input()))
    began = time.monotonic()
    download()
    print(time.monotonic() - began, flush=True)
    sys.stdin.read()  # the interpreter's exit would take CPU time from the other nodes


if __name__ == "__main__":
    main()
