"""Where GCS and Azure differ from S3: folders, ETags, the order of keys, permissions, public buckets, and the forms of a SAS."""

import os
import pathlib
import subprocess
import textwrap

from harness.clients.s3_client import path_of, texts
from harness.datasets.cloud_stores import Azurite, MockDataLake, MockGcs
from harness.datasets.mock_aws import s3_error
from harness.datasets.mock_stores import MockWritable, run_client
from harness.nodes.cluster import program
from harness.operations.commands import run, run_json
from harness.operations.doctor import doctor, expect_diagnosis
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import clean_environment
from harness.servers.objects import BACKED, Store, create_local_bucket, idle_nodes, s3, tool, write_private

from .cloud_stores import files_below, start_readers

LAKE_KEYS = ["ckpt/a", "ckpt/b/1", "ckpt/b/2", "ckpt/b.txt", "ckpt/c", "ckpt/d", "ckpt-best/a", "ckpt-best/b", "ckpt-best-2/a",
             "ckpt 1/a", "ckpt.json", "ckpt0", "z/a", "z.txt"]


def check(node):
    """What `waggled --check` says, and its exit code."""
    done = subprocess.run([program("waggled"), "--config", node.config_path, "--check"], capture_output=True, text=True,
                          timeout=60, env=clean_environment(), check=False)
    return done.stdout + done.stderr, done.returncode


@case("a folder object with content becomes no file, in get, mount and warm --to, also from a pin and in a local bucket")
def _(context):
    store, root = MockGcs(context.scratch), context.scratch.dir("copies")
    cluster = idle_nodes(context, 1, config={"cluster": {"warm_directories": [root]}, "objects": {
        "replicas": 1, "buckets": {BACKED: {**store.config, "instance_role": True}}}})
    [node] = cluster.nodes
    node.start(store.identity.environment)
    cluster.wait_joined()
    local, files = create_local_bucket([node]), {"a": b"first", "sub/b": b"second"}
    for path, content in {**files, **dict.fromkeys(["", "sub/", "empty/"], b"eleven byte")}.items():
        s3(node).put(local, "model/" + path, store.put("model/" + path, content))
    run(node, "warm", "--pin", f"gs://{BACKED}/model/")
    for name, bucket, options in (("pinned", BACKED, ["--offline"]), ("listed", BACKED, []), ("local", local, [])):
        prefix = f"gs://{bucket}/model/"
        run(node, "mount", prefix, f"{node.home}/{name}-mount", *options)
        run(node, "warm", prefix, "--to", f"{root}/{name}")
        run(node, "get", prefix, "-o", f"{node.home}/{name}-get")
        for directory in (f"{node.home}/{name}-mount", f"{root}/{name}", f"{node.home}/{name}-get"):
            expect_equal(files_below(directory), files, f"the files in {directory}")
    expect_equal(s3(node).read(BACKED, "model/sub/"), b"eleven byte", "the folder as an object")


@case("Azure: every ETag that a client sees has a hyphen, and conditions take it with and without")
def _(context):
    store = Azurite(context.scratch)
    contents = {key: store.put(key, os.urandom(size)) for key, size in (("dir/small", 100), ("dir/large", 9 * MIB))}
    nodes = start_readers(context, store, 2, backed={"instance_role": True, "revalidate": "1h", "stale_if_error": "1h"})
    client, local = s3(nodes[0]), create_local_bucket(nodes)
    etags = {key: client.head(BACKED, key).headers["etag"] for key in contents}

    def expect_listed(query):
        for node in (*nodes, *nodes):
            listed = texts(s3(node).must("GET", path_of(BACKED), query).body, "Contents/ETag")
            expect_equal(listed, [etags[key] for key in sorted(etags)], f"the ETags of the listing {query}")

    for key, etag in etags.items():
        expect(etag.startswith('"0x') and etag.endswith('-1"'), f"the ETag is {etag}")
        expect_equal(run_json(nodes[0], "get", f"az://{BACKED}/{key}", "-o", f"{nodes[0].home}/one")["files"][0]["etag"],
                     etag.strip('"'), "the ETag of get")
        expect(etag.strip('"') in run(nodes[0], "--json", "explain", f"az://{BACKED}/{key}").stdout, "the ETag of explain")
        for form in (etag, etag.replace("-1", ""), '"0x1-1"'):
            holds = form != '"0x1-1"'
            # A header that the node does not know makes it pass the request on.
            for more in ({}, {"x-amz-unknown": "1"}):
                answers = [client.get(BACKED, key, {**more, **headers}) for headers in (
                    {"If-Match": form}, {"If-None-Match": form}, {"If-Range": form, "Range": "bytes=0-9"})]
                expected = [200, 304, 206] if holds else [412, 200, 200]
                expect_equal([answer.status for answer in answers], expected, f"{form} {more}")
                expect_equal({answer.headers.get("etag", etag) for answer in answers if answer.status != 412}, {etag}, "ETags")
            copy = client.request("PUT", path_of(local, "copy"), body=b"", headers={
                "x-amz-copy-source": f"/{BACKED}/{key}", "x-amz-copy-source-if-match": form})
            expect_equal(copy.status, 200 if holds else 412, f"a copy if the source matches {form}")
    expect_listed({"prefix": "dir/"})
    expect_listed({"prefix": "dir/", "list-type": "2"})
    run(nodes[0], "warm", f"az://{BACKED}/dir/")
    store.filters = [lambda *_: s3_error(500, "InternalError")]
    listed = client.must("GET", path_of(BACKED), {"prefix": "dir/s"}).body
    expect_equal(texts(listed, "Contents/ETag"), [etags["dir/small"]], "the ETag of a listing in an outage")


LISTINGS = """
import boto3, sys
client = boto3.client("s3", "us-east-1", endpoint_url=sys.argv[1],
                      aws_access_key_id=sys.argv[2], aws_secret_access_key=sys.argv[3])
def names(page):
    return [entry.get("Key") or entry["Prefix"] for entry in page.get("Contents", []) + page.get("CommonPrefixes", [])]
for size in (1, 2, 1000):
    for call, after in (("list_objects", "Marker"), ("list_objects_v2", "StartAfter")):
        for options in ({}, {"Delimiter": "/"}, {"Prefix": "ckpt"}, {"Prefix": "ckpt/", "Delimiter": "/"},
                        {after: "ckpt-best/a"}):
            pages = client.get_paginator(call).paginate(Bucket=sys.argv[4], PaginationConfig={"PageSize": size}, **options)
            print(*[name for page in pages for name in sorted(names(page))], sep="|")
"""


@case("Azure with a hierarchical namespace lists keys in byte order, by tokens, markers and start-after")
def _(context):
    store = MockDataLake(context.scratch)
    files = {key: store.put(key, key.encode()) for key in LAKE_KEYS}
    nodes = start_readers(context, store, 2, backed={})
    keys, client = sorted(LAKE_KEYS), s3(nodes[0])
    expected = [keys, ["ckpt 1/", "ckpt-best-2/", "ckpt-best/", "ckpt.json", "ckpt/", "ckpt0", "z.txt", "z/"], keys[:-2],
                ["ckpt/a", "ckpt/b.txt", "ckpt/b/", "ckpt/c", "ckpt/d"], keys[3:]]
    printed = subprocess.run([tool("python"), "-c", LISTINGS, client.endpoint, client.keys.access, client.keys.secret, BACKED],
                             check=True, stdout=subprocess.PIPE, text=True, timeout=120).stdout
    expect_equal([line.split("|") for line in printed.splitlines()], expected * 6, "boto3's listings")
    for parameter, element in (("start-after", "Contents/Key"), ("continuation-token", "NextContinuationToken")):
        listed, query, is_truncated = [], {"list-type": "2", "max-keys": 2}, True
        while is_truncated:
            page = s3(nodes[len(listed) % 2]).must("GET", path_of(BACKED), query).body
            listed += texts(page, "Contents/Key")
            if is_truncated := texts(page, "IsTruncated") == ["true"]:
                query[parameter] = texts(page, element)[-1]
        expect_equal(listed, keys, f"the keys by {parameter}, from two nodes in turn")
    run(nodes[0], "get", f"az://{BACKED}/", "-o", f"{nodes[0].home}/got")
    expect_equal(files_below(f"{nodes[0].home}/got"), files, "the files")


@case("Azure lists characters beyond U+FFFF in byte order")
def _(context):
    store = Azurite(context.scratch)
    keys = sorted(f"d/{character}{number}" for character in "a\uff21\uff22\U0001f600" for number in range(4))
    for key in keys:
        store.put(key, b"")
    [node] = start_readers(context, store, 1, backed={"instance_role": True})
    expect_equal(list(s3(node).etags(BACKED)), keys, "the keys")


def add_cases(name, kind):
    @case(f"{name}: an anonymous bucket gets no credentials from the node's identity, and doctor names a private one")
    def _(context):
        store = kind(context.scratch)
        store.make_public()
        store.put("dir/key", b"content")
        account = write_private(f"{context.scratch.dir('keys')}/hmac", "ACCESS:SECRET")
        identity = {"AZURE_TENANT_ID": "tenant", "AZURE_CLIENT_ID": "client", "GOOGLE_APPLICATION_CREDENTIALS": account,
                    "AZURE_FEDERATED_TOKEN_FILE": store.identity.token_file}
        [node] = start_readers(context, store, 1, identity, backed={"anonymous": True})
        expect_equal(s3(node).request("HEAD", path_of(BACKED)).status, 200, "HeadBucket")
        run(node, "get", f"{store.scheme}://{BACKED}/dir/", "-o", f"{node.home}/got")
        expect_equal(files_below(f"{node.home}/got"), {"key": b"content"}, "the files")
        expect("buckets" not in doctor(context, node)[1], "doctor has a finding")
        expect(not store.identity.requests and not any("authorization" in sent.headers for sent in store.requests), "credentials")
        store.filters = [lambda *_: s3_error(403, "AccessDenied")]
        expect_diagnosis(doctor(context, node)[1], "buckets", "warn", ["without credentials"], [f"{BACKED}.anonymous"])
        expect(f"remove objects.buckets.{BACKED}.anonymous" in node.log(), "the log does not name the key")

    @case(f"{name}: HeadBucket needs only the right to list, and fails without it")
    def _(context):
        store = kind(context.scratch)
        [node] = start_readers(context, store, 1, backed={"instance_role": True})
        run_client(node, "import boto3, sys; boto3.client('s3').head_bucket(Bucket=sys.argv[1])", BACKED)
        expect_equal((len(store.requests), "refuses" in node.log()), (1, False), "requests, and a warning")
        for status, code in ((403, "AccessDenied"), (404, "NoSuchBucket")):
            store.filters = [lambda *_, status=status, code=code: s3_error(status, code)]
            expect_equal(s3(node).request("HEAD", path_of(BACKED)).status, status, f"HeadBucket after {code}")


add_cases("GCS", MockGcs)
add_cases("Azure", Azurite)


@case("S3: an anonymous bucket ignores the node's keys, a reload applies that, and credentials beside it are an error")
def _(context):
    store = Store(context.scratch)
    store.put("key", b"content")
    store.direct.must("PUT", path_of(store.bucket), {"policy": ""}, body=(
        '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", '
        f'"Resource": "arn:aws:s3:::{store.bucket}/*"}}]}}').encode())
    bucket = {"endpoint": store.endpoint, "bucket": store.bucket}
    [node] = idle_nodes(context, 1, config={"objects": {"buckets": {BACKED: bucket}}}).nodes
    node.start({"AWS_ACCESS_KEY_ID": "another", "AWS_SECRET_ACCESS_KEY": "store's key"})
    node.wait_ready()
    expect_equal(s3(node).get(BACKED, "key").status, 403, "a signed read")
    expect(f"{BACKED}.anonymous" in node.log(), "the log does not name the key")
    node.change_config({"objects": {"buckets": {BACKED: {"anonymous": True}}}})
    run(node, "reload")
    expect_equal(s3(node).read(BACKED, "key"), b"content", "an anonymous read")
    for name, value in (("credentials_file", store.bucket_config()["credentials_file"]), ("instance_role", True)):
        node.change_config({"objects": {"buckets": {BACKED: {name: value}}}})
        said, code = check(node)
        expect(code == 2 and f"{BACKED}.anonymous" in said and name in said, said)


@case("HeadBucket at an S3 endpoint falls back to a listing of one key")
def _(context):
    store = MockWritable(context.scratch)
    store.filters = [lambda request, proceed: s3_error(403, "AccessDenied") if request.method == "HEAD" else proceed(request)]
    [node] = idle_nodes(context, 1, config={"objects": {"buckets": {BACKED: {"endpoint": store.endpoint}}}}).start().nodes
    expect_equal(s3(node).request("HEAD", path_of(BACKED)).status, 200, "HeadBucket")
    expect_equal(store.requests[-1].query["max-keys"], ["1"], "the listing's size")


@case("Azure takes a SAS that is wrapped or escaped, and --check, doctor and the log name one that is expired or cut short")
def _(context):
    store = Azurite(context.scratch)
    store.put("key", b"content")
    sas, expired = store.sas(), store.sas("2020-01-02T03:04:00Z")
    url = f"{store.config['endpoint']}/{BACKED}?{sas}"
    good = {"wrapped": f"{sas[:-20]}\n{sas[-20:]}\n", "narrow": "\r\n  ".join(textwrap.wrap(url, 17, break_on_hyphens=False)),
            "html": sas.replace("&", "&amp;"), "json": '"' + url.replace("&", "\\u0026") + '"',
            "connection": f"BlobEndpoint=x;SharedAccessSignature={sas[:30]}\n{sas[30:]}".replace("&", "&amp;")}
    bad = {"expired": (expired, "expired on 2020-01-02 03:04 UTC"), "cut": (sas[:-9], "lacks a whole signature")}
    files = {name: {"credentials_file": write_private(f"{context.scratch.dir('keys')}/{name}", text)}
             for name, text in {**good, **{name: text for name, (text, _) in bad.items()}}.items()}
    [node] = start_readers(context, store, 1, {"AZURE_STORAGE_SAS_TOKEN": expired}, variable={}, **files)
    said, found = check(node)[0], doctor(context, node)[1]
    for name in good:
        expect(s3(node).read(name, "key") == b"content" and f"buckets.{name}." not in said, f"{name}: {said}")
    for name, (_, cause) in {**bad, "variable": bad["expired"]}.items():
        expect_equal(s3(node).get(name, "key").status, 403, name)
        expect(name == "variable" or any(f"buckets.{name}." in line and cause in line for line in said.splitlines()), said)
        expect(any(f"bucket {name}:" in line and cause in line for line in node.log().splitlines()), f"{name} in the log")
        expect_diagnosis(found, "buckets", "fail", [f"bucket {name} ", cause], [])
    expect(sas.partition("sig=")[2][:20] not in said + node.log() + str(found), "a signature is shown")
    pathlib.Path(files["expired"]["credentials_file"]).write_text(sas)
    run(node, "reload")
    expect_equal(s3(node).read("expired", "key"), b"content", "the object with a new SAS")
