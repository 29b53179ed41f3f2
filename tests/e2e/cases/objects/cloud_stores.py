"""Buckets at GCS and Azure. Every node has its identity endpoints overridden, so no case reaches a real metadata service."""

import concurrent.futures
import contextlib
import dataclasses
import html
import http.client
import json
import os
import pathlib
import signal
import subprocess
import sys
import time
import urllib.parse

from harness.clients.s3_client import error_code, path_of, texts
from harness.datasets.cloud_stores import SECRET, Azurite, MockGcs
from harness.mocks.mock_registry import Response
from harness.operations.commands import run
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_copies, expect_equal
from harness.servers.objects import BACKED, Store, idle_nodes, s3, tool, wait_cached, write_private

ODD_NAMES = ["a b+c", "100%25", "ü/日本", "q?x=1&y#z", "<tag>'\"", "semi;colon=@,", "007"]


def start_readers(context, store, count, environment=None, **buckets):
    buckets = {name: {**store.config, "bucket": BACKED, **more} for name, more in buckets.items()}
    cluster = idle_nodes(context, count, config={"objects": {"buckets": buckets}, "log": {"level": "debug"}})
    for node in cluster.nodes:
        node.start({**store.identity.environment, **(environment or {})})
    cluster.wait_joined()
    return cluster.nodes


def files_below(directory):
    root = pathlib.Path(directory)
    return {str(path.relative_to(root)): path.read_bytes() for path in root.rglob("*") if path.is_file()}


def expect_kept_secret(node, secrets):
    said = node.log() + "".join(node.waggle(*words).stdout for words in (["doctor"], ["--json", "ls"], ["--json", "status"]))
    node.stop()
    for name, content in {"its output": said.encode(), **files_below(node.config["node"]["data_dir"])}.items():
        expect(not any(secret.encode() in content for secret in secrets), f"{node.name} has a secret in {name}")


def memory_of(node):
    """The daemon's heap. A sanitizer's huge mappings are left out."""
    with open(f"/proc/{node.process.pid}/maps") as maps, open(f"/proc/{node.process.pid}/mem", "rb", 0) as memory:
        for line in maps.readlines():
            first, end = (int(number, 16) for number in line.split()[0].split("-"))
            if " rw-p " in line and end - first <= 256 * MIB and end < sys.maxsize:
                yield os.pread(memory.fileno(), end - first, first)


def quoting(status, text):
    return Response(status, {}, f"<Error><Code>Odd</Code><Message>{html.escape(text)}</Message></Error>".encode())


def add_cases(name, kind):
    @case(f"{name}: each revoked token is replaced, get outlasts throttling, and no error page shows a token")
    def _(context):
        store = kind(context.scratch)
        [node] = start_readers(context, store, 1, backed={"instance_role": True})
        for key in "abc":
            store.identity.valid.clear()
            expect_equal(store.put(f"dir/{key}", b"content"), s3(node).read(BACKED, f"dir/{key}"), "the object")
        ends = time.monotonic() + 5
        store.filters = [lambda request, proceed: store.throttled if time.monotonic() < ends else proceed(request)]
        run(node, "get", f"{store.scheme}://{BACKED}/dir/", "-o", f"{node.home}/got")
        for status in (400, 404, 409, 502):
            store.filters = [lambda request, _, status=status: quoting(status, request.headers["authorization"])]
            for answer in (s3(node).get(BACKED, f"key{status}"), s3(node).request("GET", path_of(BACKED), {"prefix": status})):
                expect(answer.status >= 400 and b"Bearer" not in answer.body, f"after {status}: {answer}")

    @case(f"{name}: three nodes mount a folder with one copy, and each token stays with its node")
    def _(context):
        store = kind(context.scratch)
        sizes = {**{f"shard-{number}": 12 * MIB + number for number in range(3)}, **dict.fromkeys(ODD_NAMES, 100), "empty": 0}
        files = {path: store.put("model/" + path, os.urandom(size)) for path, size in sizes.items()}
        store.put("model-other", b"not in the folder")
        nodes = start_readers(context, store, 3, backed={"instance_role": True})
        for node in nodes:
            expect_equal(list(s3(node).etags(BACKED, "model/")), sorted("model/" + path for path in files), "the listing")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda node: run(node, "mount", f"{store.scheme}://{BACKED}/model/", f"{node.home}/mount"), nodes))
        run(nodes[0], "get", f"{store.scheme}://{BACKED}/model/", "-o", f"{nodes[0].home}/got")
        for directory in (f"{nodes[0].home}/got", *(f"{node.home}/mount" for node in nodes)):
            expect(files_below(directory) == files, f"the files in {directory}")
        expect_copies(store.body_bytes() / sum(sizes.values()), "three mounts and a get")
        tokens = store.identity.issued
        for node in nodes:
            node.process.signal(signal.SIGSTOP)
            held = {token for region in memory_of(node) for token in tokens if token.encode() in region}
            node.process.signal(signal.SIGCONT)
            expect_equal(len(held), 1, f"tokens in the memory of {node.name}")
            expect_kept_secret(node, tokens)

    @case(f"{name}: reads outlast throttling and an expired token, follow an overwrite, and writes are refused")
    def _(context):
        store = kind(context.scratch)
        [node] = start_readers(context, store, 1, backed={"instance_role": True, "revalidate": "0s"})
        client = s3(node)

        def interrupt_once(action):
            """Cuts the next long body, so that its rest needs a new request."""
            def cut(offset):
                if offset == MIB and store.filters:
                    store.filters = []
                    action()
                    raise ConnectionAbortedError
            store.filters = [lambda request, proceed: dataclasses.replace(proceed(request), before_piece=cut)]

        refusals = [store.throttled] * 2
        store.filters = [lambda request, proceed: refusals.pop() if refusals else proceed(request)]
        content = store.put("slow/file", os.urandom(MIB))
        run(node, "warm", f"{store.scheme}://{BACKED}/slow/")
        expect(not refusals and client.read(BACKED, "slow/file") == content, "the throttled object")

        content = store.put("key", os.urandom(20 * MIB))
        interrupt_once(store.identity.valid.clear)
        expect(client.read(BACKED, "key") == content, "the object whose token expired")
        expect_equal(len(store.identity.issued), 2, "tokens")

        content = store.put("key", os.urandom(20 * MIB))
        expect(client.read(BACKED, "key", {"Range": "bytes=-9"}) == content[-9:], "the end of the new version")
        newest = os.urandom(20 * MIB)
        interrupt_once(lambda: store.put("key", newest))
        with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
            answer = client.get(BACKED, "key")
            expect(answer.status != 200 or answer.body in (content, newest), "a response mixes two versions")
        expect(client.read(BACKED, "key") == newest, "the object that was overwritten during a read")

        expect_equal(client.head(BACKED, "key").headers["x-amz-meta-color"], "red", "user metadata")
        expect_equal(error_code(client.get(BACKED, "missing")), "NoSuchKey", "a missing object")
        for method, query in (("PUT", None), ("DELETE", None), ("POST", {"uploads": ""})):
            answer = client.request(method, path_of(BACKED, "key"), query, body=b"")
            expect(answer.status == 403 and b"read-only" in answer.body, f"{method}: {answer.status} {answer.body}")
        expect_kept_secret(node, store.identity.issued)

    @case(f"{name}: with versioning, a response ends in its version although that was overwritten")
    def _(context):
        store = kind(context.scratch)
        store.keeps_versions = True
        [node] = start_readers(context, store, 1, backed={"instance_role": True, "revalidate": "never"})
        old = store.put("key", os.urandom(28 * MIB))
        expect(s3(node).read(BACKED, "key", {"Range": f"bytes=0-{8 * MIB - 1}"}) == old[:8 * MIB], "the start of the old version")
        wait_cached(node, 8 * MIB)
        expect(store.body_bytes() < len(old), "the node has all of the old version, so this case shows nothing")
        new = store.put("key", os.urandom(MIB))
        expect(s3(node).read(BACKED, "key") == old, "the response that began in the old version")
        expect(s3(node).read(BACKED, "key") == new, "the next response")


add_cases("GCS", MockGcs)
add_cases("Azure", Azurite)


def expect_files_work(context, store, good, bad, secrets, environment):
    """`good` and `bad`: {bucket: text of its credentials file}. The bucket BACKED has only the environment."""
    store.put("dir/a b+ü", b"content")
    buckets = {name: {"credentials_file": write_private(f"{context.scratch.dir('keys')}/{name}", text)}
               for name, text in {**good, **bad}.items()}
    [node] = start_readers(context, store, 1, environment, backed={}, **buckets)
    for name in bad:
        answer = s3(node).get(name, "dir/a b+ü")
        expect(answer.status == 403 and not any(secret.encode() in answer.body for secret in secrets), f"{name}: {answer}")
    for name in (BACKED, *good):
        key = f"{name}/a b+ü"
        store.put(key, b"content")
        expect_equal(s3(node).read(name, key), b"content", name)
        expect_equal(list(s3(node).etags(name, key)), [key], f"{name}: the listing")
    expect_kept_secret(node, secrets + store.identity.issued)


@case("GCS takes a service account's key, a federated token and a user's login")
def _(context):
    store = MockGcs(context.scratch)
    account = store.identity.service_account()
    user = {"type": "authorized_user", "client_id": "c", "client_secret": "s", "token_uri": account["token_uri"]}
    federated = {"type": "external_account", "token_url": account["token_uri"], "audience": "pool",
                 "credential_source": {"file": store.identity.token_file}}
    good = {"account": "\ufeff" + json.dumps(account, indent=2).replace("\n", "\r\n"), "federated": json.dumps(federated),
            "user": json.dumps({**user, "refresh_token": SECRET})}
    expect_files_work(context, store, good, {"revoked": json.dumps({**user, "refresh_token": "withdrawn"})},
                      ["withdrawn", "the.pod.token"],
                      {"GOOGLE_APPLICATION_CREDENTIALS": f"{context.scratch.dir('keys')}/account"})


@case("Azure takes a SAS in its usual forms, an account key, a service principal and workload identity")
def _(context):
    store = Azurite(context.scratch)
    sas = store.sas()
    good = {"sas": sas + "\n", "quoted": f'\ufeff"?{sas}"\r\n', "url": f"{store.config['endpoint']}/{BACKED}?{sas}",
            "variable": f"# for waggle\nexport AZURE_STORAGE_SAS_TOKEN='{sas}'\n", "key": store.key,
            "connection": f"DefaultEndpointsProtocol=https;AccountName={store.account};AccountKey={store.key};",
            "other-variable": f'SAS_TOKEN="{urllib.parse.unquote(sas)}"', "wrapped": f"{store.key[:76]}\n{store.key[76:]}\n",
            "keys": json.dumps([{"keyName": "key1", "value": store.key}]),
            "printed": json.dumps({"connectionString": f"AccountName={store.account};AccountKey={store.key}"}),
            "principal": json.dumps({"appId": "client", "password": SECRET, "tenant": "tenant"})}
    expect_files_work(context, store, good, {"changed": sas.replace("2099", "2098")}, [sas.partition("sig=")[2], store.key],
                      {"AZURE_TENANT_ID": "tenant", "AZURE_CLIENT_ID": "client",
                       "AZURE_FEDERATED_TOKEN_FILE": store.identity.token_file})


@case("Azure: a read outlasts an update of the identity service")
def _(context):
    store = Azurite(context.scratch)
    [node] = start_readers(context, store, 1, backed={"instance_role": True})
    refusals = []
    store.identity.filters = [lambda request, proceed: refusals.pop() if refusals else proceed(request)]
    for status in (404, 410, 429, 500):
        store.identity.valid.clear()
        refusals += [Response(status, {}, b"")] * 2
        content = store.put(f"key{status}", b"content")
        expect(s3(node).read(BACKED, f"key{status}") == content and not refusals, f"the read after {status}")


@case("Azure: an outage between two pages is not the end of a listing, and a redirect's page does not show the SAS")
def _(context):
    store = Azurite(context.scratch)
    for name in "123":
        store.put(f"dir/{name}", b"content")
    sas = write_private(f"{context.scratch.dir('keys')}/sas", store.sas())
    [node] = start_readers(context, store, 1, backed={"credentials_file": sas, "stale_if_error": "1h"})
    run(node, "warm", f"az://{BACKED}/dir/")
    query = {"prefix": "dir/", "max-keys": 1}
    [marker] = texts(s3(node).must("GET", path_of(BACKED), query).body, "NextMarker")
    store.filters = [lambda request, _: quoting(400, request.target)]
    expect(b"sig=" not in (said := s3(node).get(BACKED, "other").body), said)
    for status in (302, 308, 500):
        store.filters = [lambda request, _, status=status: Response(status, {}, request.target.encode())]
        answer = s3(node).request("GET", path_of(BACKED), {**query, "marker": marker})
        expect(answer.status >= 500 and b"sig=" not in answer.body, f"after {status}: {answer}")


LISTINGS = """
import boto3, sys
client = boto3.client("s3", "us-east-1", endpoint_url=sys.argv[1],
                      aws_access_key_id=sys.argv[2], aws_secret_access_key=sys.argv[3])
for call, after in (("list_objects", "Marker"), ("list_objects_v2", "StartAfter")):
    for options in ({}, {"Delimiter": "/"}, {"Prefix": "d/", "Delimiter": "/"}, {after: "d/b"}, {"Prefix": "none"}):
        pages = client.get_paginator(call).paginate(Bucket=sys.argv[4], PaginationConfig={"PageSize": 2}, **options)
        found = pages.build_full_result()
        print(call, options, [(entry["Key"], entry["Size"]) for entry in found.get("Contents", [])], found.get("CommonPrefixes"))
"""


@case("boto3 lists a container at Azure as it lists the same keys in MinIO")
def _(context):
    store, minio = Azurite(context.scratch), Store(context.scratch)
    for key in [*ODD_NAMES, "d/a", "d/b", "d/c/1", "d/c/2", "d/e"]:
        minio.put(key, store.put(key, key.encode()))
    [node] = start_readers(context, store, 1, backed={"instance_role": True})

    def listings(client, bucket):
        return subprocess.run([tool("python"), "-c", LISTINGS, client.endpoint, client.keys.access, client.keys.secret, bucket],
                              check=True, stdout=subprocess.PIPE, text=True, timeout=120).stdout.splitlines()
    expect_equal(listings(s3(node), BACKED), listings(minio.direct, minio.bucket), "listings")


@case("provider gcs with an HMAC key also writes")
def _(context):
    store = Store(context.scratch)
    [node] = idle_nodes(context, 1, store, {"objects": {"buckets": {BACKED: {"provider": "gcs"}}}}).start().nodes
    s3(node).put(BACKED, "key", b"content")
    expect_equal(store.direct.read(store.bucket, "key"), b"content", "the object at the store")
