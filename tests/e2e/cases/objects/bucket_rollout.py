"""Backed buckets that come, change and go while the cluster runs."""

import concurrent.futures
import json
import os
import pathlib
import signal

from harness.access.grants import rclone_words, run_client
from harness.clients.s3_client import error_code, path_of
from harness.operations.commands import run, run_json
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store, create_local_bucket, idle_nodes, s3, start_nodes, wait_same_index


def set_buckets(node, buckets):
    node.write_config({**node.config, "objects": {**node.config["objects"], "buckets": buckets}})


def reload_buckets(node, buckets):
    set_buckets(node, buckets)
    return run(node, "reload").stdout


def restart_with(cluster, node, buckets):
    expect_equal(node.terminate(30), 0, "the exit code")
    set_buckets(node, buckets)
    node.start()
    cluster.wait_joined()


@case("a reload adds, changes and removes a backed bucket, and a bad file changes nothing")
def _(context):
    first, second = Store(context.scratch), Store(context.scratch)
    first.put("key", b"first")
    second.put("key", b"second")
    node = start_nodes(context, 1).nodes[0]
    client = s3(node)
    expect(f"objects.buckets.{BACKED}: added" in reload_buckets(node, {BACKED: first.bucket_config()}), "the reload's report")
    expect_equal(client.read(BACKED, "key"), b"first", "the new bucket")
    expect_equal([bucket["name"] for bucket in node.api("objects")["buckets"]], [BACKED], "the status")
    set_buckets(node, {BACKED: second.bucket_config(), "broken": second.bucket_config(credentials_file="/no/such/file")})
    expect(node.waggle("reload").returncode != 0, "a bad file was accepted")
    expect_equal(client.read(BACKED, "key"), b"first", "after the bad file")
    set_buckets(node, {BACKED: second.bucket_config(read_only=True)})
    node.process.signal(signal.SIGHUP)
    wait_for(lambda: client.get(BACKED, "key").body == b"second", 30, "SIGHUP has changed the store")
    expect_equal(client.request("DELETE", path_of(BACKED, "key")).status, 403, "a write to the read-only bucket")
    reload_buckets(node, {})
    expect_equal(error_code(client.get(BACKED, "key")), "NoSuchBucket", "the removed bucket")
    reload_buckets(node, {BACKED: first.bucket_config()})
    expect_equal(client.read(BACKED, "key"), b"first", "the bucket that has returned")


@case("requests under way outlast the change and the removal of their bucket")
def _(context):
    store = Store(context.scratch)
    content = store.put("large", os.urandom(40 * MIB))
    node = start_nodes(context, 1, store).nodes[0]
    client = s3(node)
    store.relay.hold(0)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        read, listed = pool.submit(client.read, BACKED, "large"), pool.submit(client.etags, BACKED, "large")
        written = pool.submit(client.put, BACKED, "new", b"new" * 1000)
        try:
            wait_for(lambda: len({request.target for request in store.relay.held}) >= 3, 30, "all wait for the store")
            reload_buckets(node, {BACKED: store.bucket_config(revalidate="5m")})
            reload_buckets(node, {})
        finally:
            store.relay.hold(None)
        expect(read.result() == content, "the read has other content")
        expect_equal((list(listed.result()), written.result().status), (["large"], 200), "the listing and the write")
    expect_equal(node.terminate(30), 0, "the exit code")


@case("rclone cannot create a local bucket while another member backs its name")
def _(context):
    store = Store(context.scratch)
    cluster = idle_nodes(context, 2)
    ahead, behind = cluster.nodes
    set_buckets(ahead, {BACKED: store.bucket_config()})
    wait_same_index(cluster.start().nodes)
    source = context.scratch.dir("source")
    pathlib.Path(source, "shard").write_bytes(b"shard")

    def copy():
        return run_client(context.scratch, s3(behind), *rclone_words(), "copy", source, f"waggle:{BACKED}/data")

    done = copy()
    expect(done.returncode != 0 and f"backed bucket on the node {ahead.name}" in done.stderr,
           f"rclone ended with {done.returncode}: {done.stderr}")
    restart_with(cluster, behind, {})
    expect_equal(s3(behind).request("PUT", path_of(BACKED)).status, 403, "CreateBucket just after a restart")
    reload_buckets(behind, {BACKED: store.bucket_config()})
    expect_equal(copy().returncode, 0, "rclone after the reload")
    expect_equal(store.direct.read(store.bucket, "data/shard"), b"shard", "the object at the store")
    reload_buckets(behind, {})
    restart_with(cluster, ahead, {})
    wait_same_index(cluster.nodes)
    wait_for(lambda: s3(behind).request("PUT", path_of(BACKED)).status == 200, 30, "the name is free again")


@case("a local bucket that a backed one hides is reported, takes no writes, and can be moved to the store")
def _(context):
    store = Store(context.scratch)
    cluster = start_nodes(context, 2)
    ahead, behind = cluster.nodes
    create_local_bucket(cluster.nodes, BACKED)
    content = os.urandom(100_000)
    s3(behind).put(BACKED, "shard", content)
    restart_with(cluster, ahead, {BACKED: store.bucket_config()})

    def findings():
        return [each for each in json.loads(ahead.waggle("--json", "doctor").stdout)["findings"] if "hides" in each["what"]]

    expect("HIDDEN" in run(ahead, "objects", "status").stdout, "the status does not report the bucket")
    expect_equal([each["level"] for each in findings()], ["warn"], "the doctor's findings")
    wait_for(lambda: f"hides the local bucket {BACKED}" in ahead.log(), 30, "the log reports the bucket")
    wait_for(lambda: s3(behind).request("PUT", path_of(BACKED, "shard"), body=content).status == 403, 30, "writes are refused")

    reload_buckets(behind, {"rescue": store.bucket_config()})
    for words in (("move", "--disable", "copy", f"waggle:{BACKED}", "waggle:rescue"), ("rmdir", f"waggle:{BACKED}")):
        done = run_client(context.scratch, s3(behind), *rclone_words(), *words)
        expect_equal(done.returncode, 0, f"{words}: {done.stderr}")
    expect(s3(ahead).read(BACKED, "shard") == content, "the recovered object has other content")
    expect_equal([each["kind"] for each in run_json(ahead, "objects", "status")["buckets"]], ["backed"], "the buckets")
