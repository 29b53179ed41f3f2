"""objects.grants beyond single operations, which matrix.py has; and the keys of pods' volumes."""

import base64
import http.server
import io
import os
import pathlib
import shutil
import subprocess
import tarfile
import threading
import urllib.parse
import zlib

from harness.access.grants import BUCKETS, GrantSite, delete_batch, keys_of, post_delete, rclone_words, run_client
from harness.clients.s3_client import Keys, error_code, path_of, texts
from harness.nodes.cluster import program
from harness.operations.commands import run
from harness.operations.csi_client import OK, CsiDriver
from harness.origins.image import MIB
from harness.runner.cases import Skip, case, expect, expect_equal, long_case
from harness.runner.needs import needs_mounts
from harness.runner.process import clean_environment, private_net
from harness.servers.objects import BACKED, LOCAL, Store, idle_nodes, s3, start_nodes, tool


BOTO3_ROUND_TRIP = """
import boto3, sys
endpoint, name, source, target = sys.argv[1:]
bucket = boto3.resource("s3", endpoint_url=endpoint).Bucket(name)
bucket.upload_file(source + "large", "team/first")
bucket.copy({"Bucket": name, "Key": "team/first"}, "team/large")
bucket.download_file("team/large", target + "large")
bucket.objects.filter(Prefix="team/").delete()
"""


def check_round_trip(context, site, commands):
    """`commands(bucket, source, target)` copy a directory into team/ and out again, and then empty team/."""
    source, content = context.scratch.dir("source") + "/", os.urandom(9 * MIB)
    pathlib.Path(source, "large").write_bytes(content)
    pathlib.Path(source, "small").write_bytes(b"small")
    for bucket in BUCKETS:
        site.admin.put(bucket, "team-b/kept", b"kept")
        target = context.scratch.dir("target") + "/"
        for words in commands(bucket, source, target):
            done = run_client(context.scratch, site.client("member"), *words)
            expect_equal(done.returncode, 0, f"{words}: {done.stderr}")
        expect(pathlib.Path(target, "large").read_bytes() == content, "the copy has other content")
        expect_equal(list(site.admin.etags(bucket)), ["team-b/kept"], f"the keys of {bucket}")
        shutil.rmtree(target)


@case("rclone, s5cmd and boto3 work below a granted prefix")
def _(context):
    site = GrantSite(context)
    rclone, s5cmd = rclone_words(), (tool("s5cmd"), "--endpoint-url", site.admin.endpoint, "--retry-count", "0")
    check_round_trip(context, site, lambda bucket, source, target: [
        (*rclone, "sync", source, f"waggle:{bucket}/team"),
        (*rclone, "moveto", f"waggle:{bucket}/team/small", f"waggle:{bucket}/team/moved"),
        (*rclone, "copy", f"waggle:{bucket}/team", target), (*rclone, "purge", f"waggle:{bucket}/team")])
    check_round_trip(context, site, lambda bucket, source, target: [
        (*s5cmd, "sync", source, f"s3://{bucket}/team/"), (*s5cmd, "cp", f"s3://{bucket}/team/*", target),
        (*s5cmd, "rm", f"s3://{bucket}/team/*")])
    check_round_trip(context, site, lambda *words: [(tool("python"), "-c", BOTO3_ROUND_TRIP, site.admin.endpoint, *words)])


@long_case("the AWS CLI works below a granted prefix")
def _(context):
    if not shutil.which("aws"):
        raise Skip("install the AWS CLI")
    site = GrantSite(context)
    aws = ("aws", "--endpoint-url", site.admin.endpoint, "s3")
    check_round_trip(context, site, lambda bucket, source, target: [
        (*aws, "sync", source, f"s3://{bucket}/team"), (*aws, "ls", f"s3://{bucket}/team/"),
        (*aws, "cp", "--recursive", f"s3://{bucket}/team", target), (*aws, "rm", "--recursive", f"s3://{bucket}/team")])


@case("a batch delete reports each key outside the grant, and keeps it")
def _(context):
    site = GrantSite(context)
    member, batch = site.client("member"), ("team-b/a", "team/a", "team/../team-b/a")
    for bucket in BUCKETS:
        for key in ("team/a", "team-b/a"):
            site.admin.put(bucket, key, b"old")
            site.admin.read(bucket, key)
        result = delete_batch(member, bucket, *batch).body
        expect_equal(texts(result, "Deleted/Key"), ["team/a"], f"deleted in {bucket}")
        expect_equal(texts(result, "Error/Key"), [key for key in batch if key != "team/a"], f"refused in {bucket}")
        expect_equal(set(texts(result, "Error/Code")), {"AccessDenied"}, "the codes")
        expect_equal(member.get(bucket, "team/a").status, 404, "the granted key")
        post_delete(member, bucket, "<Object><Key>team/a</Key><Key>team-b/a</Key></Object>")
        post_delete(member, bucket, '<Object><Key>team/a</Key></Object><n:Object xmlns:n="n"><Key>team-b/a</Key></n:Object>')
        delete_batch(member, bucket, "team/a")
    expect_equal(list(site.admin.etags(LOCAL)), ["team-b/a"], "the local keys")
    expect_equal(list(site.store.direct.etags(site.store.bucket)), ["team-b/a"], "the store's keys")


@case("a quiet batch delete reports only the keys outside the grant, and one with a wrong digest deletes nothing")
def _(context):
    site = GrantSite(context)
    member, keys = site.client("member"), ["team-b/a", "team/a&b"]
    batch = "<Quiet>true</Quiet><Object><Key>team-b/a</Key></Object><Object><Key>team/a&amp;b</Key></Object>"
    crc = base64.b64encode(zlib.crc32(f"<Delete>{batch}</Delete>".encode()).to_bytes(4, "big")).decode()
    for bucket in BUCKETS:
        for key in keys:
            site.admin.put(bucket, key, b"old")
        for wrong in ({"Content-MD5": "A" * 22 + "=="}, {"x-amz-checksum-crc32": "AAAAAA=="}):
            expect_equal(error_code(post_delete(member, bucket, batch, wrong)), "BadDigest", str(wrong))
        expect_equal(list(site.admin.etags(bucket)), keys, "the keys after wrong digests")
        result = post_delete(member, bucket, batch, {"x-amz-checksum-crc32": crc, "x-amz-sdk-checksum-algorithm": "CRC32"}).body
        expect_equal([texts(result, path) for path in ("Deleted/Key", "Error/Key", "Error/Code")],
                     [[], ["team-b/a"], ["AccessDenied"]], f"the result in {bucket}")
        expect_equal(list(site.admin.etags(bucket)), ["team-b/a"], f"the keys of {bucket}")


@case("a key sees only its buckets, and no request that could leave its prefix reaches the store")
def _(context):
    site = GrantSite(context)
    member, root, own = site.client("member"), path_of(BACKED), path_of(BACKED, "team/a")
    site.admin.create_bucket("other")
    expect_equal(texts(member.must("GET", "/").body, "Buckets/Bucket/Name"), list(BUCKETS), "the buckets")
    member.must("HEAD", root)
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        tar.addfile(tarfile.TarInfo("team-b/a"))
    before = len(site.store.relay.requests)
    for request in (
            ("GET", "/other"), ("GET", "/absent"), ("PUT", "/absent"), ("DELETE", path_of(LOCAL)), ("GET", path_of(LOCAL)),
            ("GET", root), ("GET", root, {"prefix": "team"}), ("GET", root, {"versioning": "", "list-type": 2}),
            ("PUT", root, {"policy": ""}), ("DELETE", root, {"lifecycle": ""}), ("GET", f"{root}/team/../team-b/a"),
            ("PUT", own, None, {"X-Amz-Meta-Snowball-Auto-Extract": "true"}, archive.getvalue()),
            ("PUT", own, {"X-Amz-Meta-Snowball-Auto-Extract": "true"}, None, archive.getvalue()),
            ("PUT", own, {"x-amz-copy-source": f"{BACKED}/team-b/a"}),
            ("PUT", own, {"renameObject": ""}, {"x-amz-rename-source": "team-b/a"}),
            ("PUT", own, None, {"x-amz-copy-source": f"{own}?versionId=../../team-b/a"}),
            ("POST", own, {"uploads": "", "delete": ""}),
            ("DELETE", own, None, {"x-minio-force-delete": "true"})):
        expect_equal(error_code(member.request(*request)), "AccessDenied", str(request[:4]))
    copy = member.request("PUT", own, None, {"x-goog-copy-source": f"{site.store.bucket}/team-b/a"})
    expect(copy.status in (403, 501), f"a copy in the dialect of GCS: {copy.status}")
    expect_equal(site.store.relay.requests[before:], [], "requests at the store")


@case("a reload adds, changes and removes grants; on open loopback only a listed key is limited")
def _(context):
    site = GrantSite(context, "open")
    site.admin.put(LOCAL, "team-b/a", b"old")
    clients = (site.client("reader"), site.client("nobody"), site.admin, s3(site.node, None))

    def statuses():
        return [client.get(LOCAL, "team-b/a").status for client in clients]

    expect_equal(statuses(), [403, 403, 200, 200], "before")
    site.node.config["objects"]["grants"] = {"reader": {"read": [LOCAL]}, site.admin.keys.access: {}}
    site.node.change_config({})
    expect("objects.grants.nobody: removed" in run(site.node, "reload").stdout, "the reload names the change")
    expect_equal(statuses(), [200, 200, 403, 200], "after")
    site.node.change_config({"objects": {"grants": {"reader": {"read": ["local/*"]}, "nobody": {}}}})
    expect(site.node.waggle("reload").returncode != 0, "a bad grant was accepted")
    expect_equal(statuses(), [200, 200, 403, 200], "after a bad file")


@case("--check fails for a bad grant with file and line, and warns about an unknown key")
def _(context):
    node = idle_nodes(context, 1).nodes[0]

    def check(item):
        node.change_config({"objects": {"grants": {"trainer": {"read": [item]}}}})
        done = subprocess.run([program("waggled"), "--config", node.config_path, "--check"], capture_output=True, text=True,
                              timeout=30, check=False, env=clean_environment())
        return done.returncode, done.stdout + done.stderr

    status, text = check("/data")
    line = pathlib.Path(node.config_path).read_text().partition('["/data"]')[0].count("\n") + 1
    expect(status == 2 and f"{node.config_path}:{line}: objects.grants.trainer.read: '/data'" in text, text)
    status, text = check("data")
    expect(status == 0 and "objects.grants.trainer: is not a key of" in text, text)


def publish(context, driver, source, keys):
    """(whether the pod has got the volume, the driver's message)"""
    target = f"{context.scratch.dir('pod-' + os.urandom(4).hex())}/mount"
    secrets = {"AWS_ACCESS_KEY_ID": keys.access, "AWS_SECRET_ACCESS_KEY": keys.secret}
    status, message = driver.publish(target, {"source": source}, secrets)
    expect_equal(os.path.exists(target) and bool(os.listdir(target)), status == OK, f"whether {source} has files")
    return status == OK, message


@case("a pod's volume must lie within what its key may read")
def _(context):
    needs_mounts()
    site = GrantSite(context)
    driver = CsiDriver(context.scratch, site.node)
    for bucket in BUCKETS:
        for key in ("team/a", "team-b/a"):
            site.admin.put(bucket, key, b"secret" * 1000)
        for name in ("reader", "member"):
            expect_equal(publish(context, driver, f"s3://{bucket}/team/", keys_of(name)), (True, ""), f"the {name}'s volume")
        for name, prefix in (("member", "team-b/"), ("reader", "team-b/"), ("reader", "team"), ("reader", "")):
            is_mounted, message = publish(context, driver, f"s3://{bucket}/{prefix}", keys_of(name))
            expect(not is_mounted and "objects.grants" in message, f"{name} and {prefix}: {message}")


def start_kms_store(scratch, store, pod):
    """The endpoint of a store that answers as `store`, but refuses `pod` the GET of keys that end in "encrypted"."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def answer(self):
            url = urllib.parse.urlsplit(self.path)
            if self.command == "GET" and url.path.endswith("encrypted") and f"={pod.access}/" in self.headers["Authorization"]:
                self.send_error(403)
                return
            reply = store.direct.request(self.command, url.path, dict(urllib.parse.parse_qsl(url.query)),
                                         {"Range": self.headers["Range"]} if "Range" in self.headers else None)
            self.send_response_only(reply.status)
            for name in {"content-length", "content-range", "etag", "last-modified"} & set(reply.headers):
                self.send_header(name, reply.headers[name])
            self.end_headers()
            self.wfile.write(reply.body)

        do_GET = do_HEAD = answer

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer((f"{private_net()}.251", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    scratch.defer(server.shutdown)
    return "http://{}:{}".format(*server.server_address)


@case("a pod whose keys may HEAD an object but not GET it does not get the volume")
def _(context):
    needs_mounts()
    store, pod = Store(context.scratch), Keys("pod", "pod-secret")
    bucket = {"endpoint": start_kms_store(context.scratch, store, pod)}
    node = start_nodes(context, 1, store, {"objects": {"buckets": {BACKED: bucket}}}).nodes[0]
    store.put("data/a/_SUCCESS", b"")
    for key in ("data/a/plain", "data/b/encrypted"):
        store.put(key, b"secret" * 1000)
    run(node, "warm", f"s3://{BACKED}/data/")
    driver = CsiDriver(context.scratch, node)
    expect_equal(publish(context, driver, f"s3://{BACKED}/data/a/", pod), (True, ""), "a volume with an empty object")
    for prefix in ("data/b/encrypted", "data/"):
        is_mounted, message = publish(context, driver, f"s3://{BACKED}/{prefix}", pod)
        expect(not is_mounted and "may not read" in message, f"the pod was not refused {prefix}: {message}")
