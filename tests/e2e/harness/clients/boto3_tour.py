"""Uses boto3 as an application does. Runs in the Python of dev.d/tools/s3_tools.sh: `boto3_tour.py ENDPOINT BUCKET ...`."""

import hashlib
import io
import os
import ssl
import sys
import urllib.request

import boto3
import botocore.config
import botocore.exceptions
from boto3.s3.transfer import TransferConfig

PART_BYTES = 5 << 20  # the smallest that S3 allows


def expect_equal(found, wanted, what):
    if found != wanted:
        raise AssertionError(f"{what}: {found!r:.300}, expected {wanted!r:.300}")


def expect_error(code, call, **arguments):
    try:
        call(**arguments)
    except botocore.exceptions.ClientError as error:
        expect_equal(error.response["Error"]["Code"], code, f"the error of {call.__name__}")
    else:
        raise AssertionError(f"{call.__name__} succeeded, expected {code}")


def small_objects(client, bucket):
    content, name = os.urandom(100_000), {"Bucket": bucket, "Key": "tour/a b+ü%20&.bin"}
    etag = client.put_object(**name, Body=content, ContentType="text/x-tour", Metadata={"owner": "me"})["ETag"]
    expect_equal(etag, f'"{hashlib.md5(content).hexdigest()}"', "ETag")
    head = client.head_object(**name)
    expect_equal([head[field] for field in ("ContentLength", "ETag", "ContentType")], [len(content), etag, "text/x-tour"], "HEAD")
    expect_equal({key.lower(): value for key, value in head["Metadata"].items()}, {"owner": "me"}, "metadata")
    expect_equal(head.get("ContentEncoding", ""), "", "Content-Encoding")
    expect_equal(client.get_object(**name)["Body"].read(), content, "GET")
    expect_equal(client.get_object(**name, Range="bytes=10-19", IfMatch=etag)["Body"].read(), content[10:20], "a range")
    client.copy_object(Bucket=bucket, Key="tour/dir/copy", CopySource=name)
    expect_equal(client.get_object(Bucket=bucket, Key="tour/dir/copy")["Body"].read(), content, "the copy")
    client.put_object(Bucket=bucket, Key="tour/empty", Body=b"")
    expect_equal(client.get_object(Bucket=bucket, Key="tour/empty")["Body"].read(), b"", "an empty object")
    expect_error("NoSuchKey", client.get_object, Bucket=bucket, Key="tour/absent")
    url = client.generate_presigned_url("get_object", Params=name)
    with urllib.request.urlopen(url, context=ssl.create_default_context(cafile=os.environ.get("AWS_CA_BUNDLE"))) as response:
        expect_equal(response.read(), content, "a presigned URL")


def transfers(client, bucket):
    content, received = os.urandom(2 * PART_BYTES + 1000), io.BytesIO()
    config = TransferConfig(multipart_threshold=PART_BYTES, multipart_chunksize=PART_BYTES)
    client.upload_fileobj(io.BytesIO(content), bucket, "tour/large", Config=config)
    client.download_fileobj(bucket, "tour/large", received, Config=config)
    expect_equal(received.getvalue(), content, "a multipart upload, read in ranges")
    client.copy({"Bucket": bucket, "Key": "tour/large"}, bucket, "tour/large-copy", Config=config)
    expect_equal(client.get_object(Bucket=bucket, Key="tour/large-copy")["Body"].read(), content, "a multipart copy")


def list_and_delete(client, bucket):
    keys = ["tour/a b+ü%20&.bin", "tour/dir/copy", "tour/empty", "tour/large", "tour/large-copy"]
    for operation, field in (("list_objects", "Contents"), ("list_objects_v2", "Contents"), ("list_object_versions", "Versions")):
        pages = client.get_paginator(operation).paginate(Bucket=bucket, Prefix="tour/", PaginationConfig={"PageSize": 2})
        expect_equal([item["Key"] for page in pages for item in page.get(field, [])], keys, operation)
    expect_equal(bucket in [item["Name"] for item in client.list_buckets()["Buckets"]], True, "list_buckets has it")
    deleted = client.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": key} for key in keys]})
    expect_equal(sorted(item["Key"] for item in deleted["Deleted"]), keys, "delete_objects")
    expect_error("NoSuchKey", client.get_object, Bucket=bucket, Key=keys[0])
    expect_equal(client.list_objects_v2(Bucket=bucket, Prefix="tour/")["KeyCount"], 0, "keys that are left")


def main():
    config = botocore.config.Config(signature_version="s3v4", retries={"total_max_attempts": 1})
    for endpoint, bucket in zip(sys.argv[1::2], sys.argv[2::2], strict=True):
        print(endpoint, bucket, file=sys.stderr)
        client = boto3.client("s3", endpoint_url=endpoint, config=config)
        for step in (small_objects, transfers, list_and_delete):
            step(client, bucket)


if __name__ == "__main__":
    main()
