"""Virtual-hosted requests: from clients to a node, and from a node to a store."""

import contextlib
import http.server
import re
import threading
import urllib.parse

from harness.buckets.hosts import hosted, run_client, use_hosts
from harness.clients.s3_client import S3Client, error_code, path_of, texts
from harness.runner import process
from harness.runner.cases import case, expect, expect_equal
from harness.servers.objects import (BACKED, LOCAL, OBJECTS_PORT, STORE_KEYS, Store, create_local_bucket, idle_nodes, s3,
                                     start_nodes, tool)

BROWSER = {"User-Agent": "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"}

BOTO3 = """
import sys, urllib.error, urllib.request
import boto3, botocore.config
for version in ("s3v4", "s3"):
    client = boto3.client("s3", endpoint_url=sys.argv[1], config=botocore.config.Config(
        signature_version=version, s3={"addressing_style": "virtual"}))
    for bucket in sys.argv[2:]:
        name = {"Bucket": bucket, "Key": "dir/a b+" + version}
        if version == "s3v4":
            client.put_object(**name, Body=b"first")
            assert client.get_object(**name)["Body"].read() == b"first"
            assert [item["Key"] for item in client.list_objects_v2(Bucket=bucket, Prefix="dir/")["Contents"]] == [name["Key"]]
        url = client.generate_presigned_url("put_object", {**name, "ContentType": "text/plain"})
        urllib.request.urlopen(urllib.request.Request(url, b"presigned", {"Content-Type": "text/plain"}, method="PUT"))
        url = client.generate_presigned_url("get_object", name)
        assert url.startswith(f"http://{bucket}.") and urllib.request.urlopen(url).read() == b"presigned"
        for forged in (url + "&acl", url + "&unknown", url.replace(bucket, min({*sys.argv[2:]} - {bucket}), 1)):
            try:
                raise AssertionError(f"{forged}: {urllib.request.urlopen(forged).status}")
            except urllib.error.HTTPError as error:
                assert error.code == 403, (forged, error.code)
"""


def bucket_names(client):
    return texts(client.must("GET", "/").body, "Buckets/Bucket/Name")


@case("BUCKET.localhost and BUCKET.<domain> name a bucket, with signatures of versions 4 and 2")
def _(context):
    store = Store(context.scratch)
    node = start_nodes(context, 1, store, {"objects": {"replicas": 1, "access": "challenge"}}).nodes[0]
    client, dotted = s3(node), create_local_bucket([node], "a.dotted.name")
    expect_equal(hosted(client, f"{LOCAL}.localhost", "PUT").status, 200, "CreateBucket")
    for bucket in (BACKED, LOCAL, dotted):
        for number, host in enumerate((f"{bucket}.localhost:{OBJECTS_PORT}", f"{bucket}.LocalHost.".upper())):
            key, content = f"model-{number}", host.encode()
            expect_equal(hosted(client, host, "PUT", key, body=content).status, 200, f"a PUT to {host}")
            expect_equal(client.get(bucket, key).body, content, f"the object that {host} wrote")
            expect_equal(hosted(client, host, "GET", key).body, content, f"a GET from {host}")
    expect_equal(bucket_names(client), [dotted, BACKED, LOCAL], "the buckets")

    node.stop()
    node.change_config({"objects": {"domains": ["s3.test"]}})
    node.start().wait_ready()
    use_hosts(context.scratch, {f"{bucket}.s3.test": node.address for bucket in (BACKED, LOCAL)})
    run_client(context.scratch, tool("python"), "-c", BOTO3, f"http://s3.test:{OBJECTS_PORT}", BACKED, LOCAL)
    expect_equal(store.direct.read(store.bucket, "dir/a b+s3"), b"presigned", "the object at the store")
    expect_equal(hosted(client, "s3.test", "GET", f"{dotted}/model-0").status, 200, "path style at the domain itself")
    expect_equal([hosted(client, f"{LOCAL}.{domain}", "GET", "model-0", None, BROWSER).status
                  for domain in ("s3.test", "localhost", "other.test")], [200, 200, 403], "a browser's requests")


@case("a bucket in an unlisted host name is refused, and path style works with any name")
def _(context):
    store = Store(context.scratch)
    node = start_nodes(context, 1, store, {"objects": {"replicas": 1}}).nodes[0]
    client = s3(node)
    client.put(create_local_bucket([node]), "key", b"local")
    # The JavaScript SDK adds x-id.
    for method, key, query, headers, body in (
            ("PUT", "model", {"x-id": "PutObject"}, {}, b"weights"), ("PUT", "empty", {"x-id": "PutObject"}, {}, b""),
            ("PUT", "model", {}, {}, b"weights"), ("PUT", "empty", {}, {"x-amz-checksum-crc32": "AAAAAA=="}, b""),
            ("PUT", "dir/model", {}, {}, b"weights"), ("PUT", f"{LOCAL}/key", {"x-id": "PutObject"}, {}, b"weights"),
            ("GET", f"{LOCAL}/key", {"x-id": "GetObject"}, {}, None), ("DELETE", LOCAL, {"x-id": "DeleteObject"}, {}, None),
            ("GET", "", {"list-type": 2}, {}, None), ("PUT", "", {}, {}, b"")):
        answer = hosted(client, f"{BACKED}.myhost", method, key, query, headers, body)
        expect(answer.status >= 400 and b"objects.domains" in answer.body,
               f"{method} /{key} {query}: {answer.status} {answer.body!r}")
    expect_equal((bucket_names(client), client.read(LOCAL, "key")), ([BACKED, LOCAL], b"local"), "what the refusals left")
    for number, (host, label) in enumerate((("myhost", {"x-id": "PutObject"}), ("s3.corp.test", {"x-id": "PutObject"}),
                                            (f"{BACKED}.corp.test", {}))):
        expect_equal([hosted(client, host, method, f"new-{number}").status for method in ("HEAD", "PUT")], [404, 200],
                     f"HeadBucket and CreateBucket at {host}")
        for bucket in (BACKED, f"new-{number}"):
            expect_equal(hosted(client, host, "PUT", f"{bucket}/key", label, None, host.encode()).status, 200, f"a PUT to {host}")
            expect_equal(client.read(bucket, "key"), host.encode(), f"the object that {host} wrote")


class VirtualOnlyHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, headers, text = self.server.answer(self.command, self.path, self.headers, body)
        self.send_response_only(status)
        for name, value in {"content-length": len(text), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(b"" if self.command == "HEAD" else text)

    do_HEAD = do_PUT = do_GET


class VirtualOnlyStore(http.server.ThreadingHTTPServer):
    """Serves the store's bucket at BUCKET.<name>, and answers path style with the status and code of `refusal`."""

    def __init__(self, scratch, store, name, refusal):
        super().__init__((f"{process.private_net()}.251", 0), VirtualOnlyHandler)
        self.store, self.refusal, self.path_style_requests = store, refusal, 0
        self.endpoint = f"http://{name}:{self.server_address[1]}"
        self.hosts = dict.fromkeys((name, f"{store.bucket}.{name}"), self.server_address[0])
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()
        scratch.defer(self.server_close)
        scratch.defer(self.shutdown)

    def answer(self, method, target, headers, body):
        if not headers["Host"].startswith(self.store.bucket + "."):
            self.path_style_requests += 1
            return self.refusal[0], {}, f"<Error><Code>{self.refusal[1]}</Code></Error>".encode()
        path, _, text = target.partition("?")
        query = dict(urllib.parse.parse_qsl(text, keep_blank_values=True))
        names, signature = re.search(r"SignedHeaders=(\S+), Signature=(\w+)", headers["Authorization"]).groups()
        signed = {name: headers[name] for name in names.split(";")}
        if signature != S3Client("", STORE_KEYS)._signature(signed["x-amz-date"], method, path, query, signed,
                                                            signed["x-amz-content-sha256"]):
            return 403, {}, b"<Error><Code>SignatureDoesNotMatch</Code></Error>"
        passed = {name: value for name, value in signed.items() if name in ("range", "if-match")}
        answer = self.store.direct.request(method, f"/{self.store.bucket}{path}", query, passed, body)
        return answer.status, answer.headers, answer.body


def start_before_fronts(context, store, refusals, **settings):
    """(a node with one bucket for each of {bucket: refusal}, {bucket: its VirtualOnlyStore})"""
    fronts = {name: VirtualOnlyStore(context.scratch, store, f"{name}.test", refusal) for name, refusal in refusals.items()}
    use_hosts(context.scratch, {name: address for front in fronts.values() for name, address in front.hosts.items()})
    buckets = {name: store.bucket_config(endpoint=front.endpoint, **settings.get(name, {})) for name, front in fronts.items()}
    return idle_nodes(context, 1, config={"objects": {"buckets": buckets}}).start().nodes[0], fronts


@case("a store that takes only virtual-hosted requests is detected, whatever its refusal and the first request")
def _(context):
    store = Store(context.scratch)
    store.put("a b/key", b"content")
    # The first two are those of Alibaba's OSS and of CoreWeave.
    node, fronts = start_before_fronts(context, store, {
        "get": (403, "SecondLevelDomainForbidden"), "head": (400, "PathStyleRequestNotAllowed"), "put": (403, "AccessDenied"),
        "missing": (404, "NoSuchBucket")})
    client, large = s3(node), bytes(range(256)) * 2048
    expect_equal(client.read("get", "a b/key"), b"content", "a GET")
    expect_equal(client.head("head", "a b/key").status, 200, "a HEAD")
    client.put("put", "small", b"small")
    expect_equal(client.read("missing", "small"), b"small", "a GET whose refusal is a 404")
    for name, front in fronts.items():
        before = front.path_style_requests
        client.put(name, "large", large)
        expect_equal(list(client.etags(name)), ["a b/key", "large", "small"], f"the keys of {name}")
        expect_equal(front.path_style_requests, before, f"requests of {name} in path style")
    expect("credentials" not in node.log(), f"the log blames credentials:\n{node.log()}")


@case("addressing fixes the style towards a store, and a refusal of path style names the key")
def _(context):
    store = Store(context.scratch)
    store.put("key", b"content")
    node, fronts = start_before_fronts(context, store, dict.fromkeys(("hosted", "fixed"), (403, "PathStyleDomainForbidden")),
                                       hosted={"addressing": "virtual"}, fixed={"addressing": "path"})
    client = s3(node)
    expect_equal((client.read("hosted", "key"), fronts["hosted"].path_style_requests), (b"content", 0), "addressing: virtual")
    expect_equal(client.head("fixed", "key").status, 400, "a HEAD")
    listing, read = client.request("GET", path_of("fixed")), client.get("fixed", "key")
    expect_equal(error_code(listing), "PathStyleDomainForbidden", "the code of a listing")
    expect(b"objects.buckets.fixed.addressing" in listing.body, f"the message of a listing: {listing.body!r}")
    process.wait_for(lambda: "objects.buckets.fixed.addressing" in node.log(), 20, "the log names the key")
    expect("credentials" not in node.log() + read.body.decode(), f"credentials are blamed: {read.body!r}\n{node.log()}")
