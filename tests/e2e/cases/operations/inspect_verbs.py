"""`waggle explain`, `pause` and `bench net` against real daemons."""

import json
import os
import re
import subprocess
import threading
import urllib.parse

from harness.clients.basic import HOST, http_get, http_pull, http_request
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import MockRegistry, error
from harness.nodes.cluster import merged, program
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import clean_environment, wait_for
from harness.servers.objects import BACKED, LOCAL, Store, create_local_bucket, s3, start_nodes, wait_same_index


def run(node, *words, status=0):
    done = node.waggle(*words)
    expect_equal(done.returncode, status, f"waggle {' '.join(words)}: {done.stdout}{done.stderr}")
    return done


def explain(node, what):
    return json.loads(run(node, "--json", "explain", what).stdout)


def explain_read_only(node, what):
    return node.api("explain?what=" + urllib.parse.quote(what, safe=""))


def forecast(answer):
    return answer["request"]["action"], answer["request"]["reason"]


def wait_held_by_peers(node, what):
    wait_for(lambda: forecast(explain_read_only(node, what))[0] == "peers", 20, f"peers of {node.name} hold {what}")
    return explain_read_only(node, what)


def blob_digests(node):
    return {blob["digest"] for blob in node.api("blobs")["blobs"]}


def three_nodes(context, registry, third):
    cluster = context.idle_cluster(registry, 3, {"upstream": {"allow": [HOST]}})
    cluster.nodes[2].change_config(third)
    return cluster.start().nodes


@case("explain says who holds an image, what a pull would do, and why the last one fell back")
def _(context):
    registry = MockRegistry(context.scratch)
    image = context.image(registry, MIB, 2 * MIB)
    broken = context.image(registry, MIB, repo="team/broken")
    name, size = f"{HOST}/team/app:v1", image.blob_bytes + image.manifest.size
    n1, n2, n3 = three_nodes(context, registry, {"mirror": {"on_miss": "not_found"}})

    unseen = explain_read_only(n1, name)
    expect_equal((forecast(unseen), unseen["size"], registry.requests), (("upstream", "not_in_cluster"), None, []),
                 "an unknown image over the ops port")
    cold = explain(n1, f"docker://{name}")
    expect_equal((cold["what"], cold["version"], cold["bytes"]),
                 (name, image.manifest.digest, {"here": 0, "peers": 0, "nowhere": size}), "a cold image")
    expect_equal((registry.blob_bytes(), blob_digests(n1)), (0, set()), "downloaded and cached by explain")
    expect_equal(forecast(explain(n3, name)), ("bypass", "on_miss"), "with on_miss: not_found")
    expect_equal(forecast(explain(n1, f"{HOST}/team/app:none")), ("bypass", "not_found"), "a missing tag")
    expect_equal(forecast(explain(n1, "other.test/app")), ("bypass", "host_not_allowed"), "another registry")

    http_pull(n1.mirror, image)
    asked = len(registry.requests)
    wait_for(lambda: all(n2.api(f"blobs/{digest}") for digest in image.digests), 20, "n2 knows the holders")
    held = wait_held_by_peers(n2, name)
    expect(not any("downloading" in note for note in held["notes"]), f"explain reports its own read: {held}")
    expect_equal((held["size"], held["holders"][0]), (size, {"name": "n1", "bytes": size, "self": False}), "holders")
    expect_equal(len(registry.requests), asked, "requests to the registry after explain over the ops port")
    expect_equal(forecast(explain(n1, image.biggest.digest.removeprefix("sha256:"))), ("local", "cached"), "a layer")
    expect(re.search(r"^now +a request fetches what this node lacks from n1$", run(n2, "explain", name).stdout, re.MULTILINE),
           "the text names the peer")

    layer = broken.biggest.digest
    registry.filters.append(lambda request, proceed: error(403, "DENIED") if layer in request.path else proceed(request))
    expect(http_get(f"{n1.mirror}/v2/team/broken/blobs/{layer}?ns={HOST}").status != 200, "the layer is refused")
    for what in (layer, f"{HOST}/team/broken:v1"):
        problem = explain(n1, what)["last_problem"]
        expect(problem and layer in problem["message"], f"the last problem of {what}: {problem}")

    answered = threading.Event()
    context.scratch.defer(answered.set)
    registry.filters.insert(0, lambda request, proceed: answered.wait(60) and proceed(request))
    expect_equal(forecast(explain(n2, name)), ("peers", "held_by_peers"), "while the registry is silent")
    expect("image name" in run(n1, "explain", "Not An Image", status=1).stderr, "a bad name is explained")
    expect_equal(http_get(n1.ops + "/api/v1/explain").status, 400, "no parameter")


@case("explain follows models, objects and signed URLs, and shows no signature")
def _(context):
    hub, store = MockHub(context.scratch), Store(context.scratch)
    repo = hub.add("org/model", {"config.json": os.urandom(300), "w.bin": Lfs(os.urandom(MIB))})
    data = store.put("dir/big", os.urandom(9 * MIB))
    allowed = {"upstream": {"allow_local": [store.relay.address, hub.cdn.removeprefix("http://")]}}
    n1, n2 = start_nodes(context, 2, store, merged(hub.config(), allowed)).nodes
    url, backed = store.presign("dir/big"), f"s3://{BACKED}/dir/big"
    for what, size in (("hf:org/model", repo.size()), (backed, len(data)), (f"s3://{BACKED}/dir/", len(data)),
                       (url, len(data))):
        cold = explain(n1, what)
        expect_equal((forecast(cold), cold["bytes"]["nowhere"]), (("upstream", "not_in_cluster"), size), cold["what"])
        expect("X-Amz" not in json.dumps(cold), f"a signature in {cold}")
    expect_equal(hub.file_bytes(), 0, "bytes of the model's files")
    expect(store.relay.sent_bytes() < MIB, "explain downloaded the object")

    create_local_bucket([n1, n2])
    s3(n1).put(LOCAL, "key", data[:MIB])
    for what in ("hf:org/model", backed, url):
        run(n1, "warm", what)
    wait_same_index([n1, n2])
    asked = len(hub.requests), store.relay.sent_bytes()
    for what, size in (("hf:org/model", repo.size()), ("hf:org/model@main/w.bin", MIB), (backed, len(data)),
                       (url, len(data))):
        expect_equal(wait_held_by_peers(n2, what)["bytes"], {"here": 0, "peers": size, "nowhere": 0}, what)
    expect_equal((len(hub.requests), store.relay.sent_bytes()), asked, "upstream traffic of explain over the ops port")
    local = explain(n1, f"s3://{LOCAL}/key")
    expect_equal((forecast(local), local["size"], local["holder_count"]), (("local", "cached"), MIB, 2), "a local object")
    for what in (f"s3://{LOCAL}/none", f"s3://{BACKED}/none", "s3://no-bucket/key", "hf:org/model/none"):
        expect_equal(forecast(explain(n1, what)), ("fail", "not_found"), what)


def check_pause(registry_image, nodes):
    n1, n2, n3 = nodes

    def paused():
        return [node.name for node in nodes if node.api("status")["paused"]]

    outcome = json.loads(run(n1, "--json", "pause", "--all", "--for", "1h", status=1).stdout)
    expect_equal([node["state"] for node in outcome["nodes"]], ["done", "done", "refused"], "pause --all")
    expect_equal(paused(), ["n1", "n2"], "paused nodes")
    expect(re.search(r"paused by n1 \(\w{8}\) for 1h", n2.log()), "n2 logs the origin")
    expect("waggle resume" in run(n2, "warm", registry_image, status=1).stderr, "warm is refused")
    expect_equal(forecast(explain(n2, registry_image)), ("upstream", "paused"), "explain")
    run(n1, "pause", "--resume")
    expect("paused" in run(n1, "bench", "net", "--nodes", "n2", "--size", "1MiB", status=1).stdout, "bench is refused")
    expect("1 of 1 nodes resumed" in run(n1, "resume", "--nodes", "n2").stdout, "resume")
    for bad in ("10", "0s", "soon"):
        expect("--for" in run(n3, "pause", "--for", bad, status=1).stderr, f"--for {bad}")
    expect_equal(http_request("POST", n3.ops + "/api/v1/pause").status, 403, "pause over the ops port")
    expect_equal(paused(), [], "paused nodes")
    expect(json.loads(run(n3, "--json", "pause", "--for", "200ms").stdout)["paused"], "a node obeys its own operator")
    wait_for(lambda: [event["type"] for event in n3.api("recent")["events"]].count("pause") == 2, 20, "the expiry's event")
    expect_equal(paused(), [], "paused nodes after the expiry")


@case("pause and bench net obey cluster.accept; a benchmark leaves caches and savings as they were")
def _(context):
    registry = MockRegistry(context.scratch)
    image = context.image(registry, 2 * MIB)
    nodes = three_nodes(context, registry, {"cluster": {"accept": ["warm"]}, "cache": {"max_bytes": "4MiB"}})
    n1, n2, n3 = nodes
    check_pause(f"{HOST}/team/app:v1", nodes)

    http_pull(n3.mirror, image)
    wait_for(lambda: blob_digests(n3) == set(image.digests), 20, "n3 has the image")
    result = json.loads(run(n1, "--json", "bench", "net", "--size", "20MiB").stdout)
    expect_equal([(node["name"], node["state"], node["have_bytes"]) for node in result["nodes"]],
                 [("n2", "done", 20 * MIB), ("n3", "done", 20 * MIB)], "the nodes")
    expect(all(node["bytes_per_second"] > 0 and node["round_trip_seconds"] > 0 for node in result["nodes"]), result)
    expect(n1.metrics().total("waggle_upload_bytes_total") >= 40 * MIB, "the bytes went through the transfer path")
    expect("without evicting" in run(n3, "bench", "net", "--size", "3MiB", status=1).stderr, "no room")
    expect("no other live member" in run(n1, "bench", "net", "--nodes", "n1", status=1).stderr, "only itself")
    expect_equal([blob_digests(node) for node in nodes], [set(), set(), set(image.digests)], "the caches")
    expect_equal([node.source_bytes()["peer"] for node in nodes], [0, 0, 0], "bytes counted as saved")

    n1.change_config({"transfer": {"max_upload": "1MB/s"}})
    run(n1, "reload")
    with subprocess.Popen([program("waggle"), "--api", n1.socket, "bench", "net", "--nodes", "n2", "--size", "64MiB"],
                          stderr=subprocess.DEVNULL, env=clean_environment()) as command:
        try:
            wait_for(lambda: blob_digests(n1), 20, "the test blob exists")
        finally:
            command.kill()
    wait_for(lambda: not blob_digests(n1), 20, "the test blob is deleted after the command was killed")
    expect_equal(blob_digests(n2), set(), "the receiver's cache")
