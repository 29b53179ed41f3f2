"""A client that repeats one task until it is killed: `client_loop.py hub|s3 NAME`.

It prints "ok" or "failed: CAUSE" for each run. It runs in the Python of that client, and gets its endpoint and credentials
from the usual variables."""

import hashlib
import io
import os
import pathlib
import sys
import tempfile
import time


def hub_task(repository):
    import huggingface_hub

    def download():
        with tempfile.TemporaryDirectory(dir=os.environ["HOME"]) as cache:
            snapshot = pathlib.Path(huggingface_hub.snapshot_download(repository, cache_dir=cache))
            if hashlib.sha256((snapshot / "model.safetensors").read_bytes()).hexdigest() != (snapshot / "sha256").read_text():
                raise ValueError("wrong bytes")
    return download


def s3_task(name):
    import boto3
    import boto3.s3.transfer

    client, (bucket, key) = boto3.client("s3"), name.split("/")
    in_parts = boto3.s3.transfer.TransferConfig(multipart_threshold=5 << 20, multipart_chunksize=5 << 20)

    def upload_and_download():
        content, copy = os.urandom(1 << 16) * 81, io.BytesIO()
        client.upload_fileobj(io.BytesIO(content), bucket, key, Config=in_parts)
        client.download_fileobj(bucket, key, copy, Config=in_parts)
        if copy.getvalue() != content:
            raise ValueError("wrong bytes")
    return upload_and_download


def main():
    task = {"hub": hub_task, "s3": s3_task}[sys.argv[1]](sys.argv[2])
    while True:
        try:
            task()
            print("\nok", flush=True)
        except Exception as error:
            print(f"\nfailed: {error!r}, after {error.__cause__!r}", flush=True)
        time.sleep(1)  # leaves the processors to the cluster, and is far shorter than a pod's restart


if __name__ == "__main__":
    main()
