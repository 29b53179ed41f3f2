"""Content by name and the cluster from one place: `ls --names`, `who-has`, `rm` and `status --all`."""

import os
import re
import signal

from harness.clients.basic import HOST, http_get, http_pull
from harness.clients.hub_clients import expect_snapshot, file_url, model_files
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import MockRegistry
from harness.operations.commands import cached, restart, run, run_json, start_nodes
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, LOCAL, Store, create_local_bucket, s3
from harness.servers.objects import start_nodes as start_object_nodes

MODEL, IMAGE = "hf:org/model", f"{HOST}/team/app:v1"


def rows(node, *words):
    return {row["name"]: row for row in run_json(node, "ls", "--names", *words)["content"]}


def layers(image):
    return {layer.digest.removeprefix("sha256:") for layer in image.layers}


@case("ls --names, who-has and rm take images and models, whether they were warmed or pulled, also after a restart")
def _(context):
    registry, hub = MockRegistry(context.scratch), MockHub(context.scratch)
    image = context.image(registry, MIB, MIB)
    repo, plain = hub.add("org/model", model_files()), hub.add("org/plain", model_files())
    nodes = n1, n2, n3 = start_nodes(context, registry, hub.config(), {}, {}, {"node": {"labels": {"gpu": "h100"}}})
    run(n1, "warm", MODEL, "--pin", "--nodes", "n[12]")
    run(n2, "warm", IMAGE)
    http_get(f"{n3.mirror}/v2/team/app/manifests/v1?ns={HOST}", {"Accept": image.manifest.media_type})
    http_pull(n3.mirror, image, HOST)
    expect_snapshot(n3.huggingface, plain)
    wait_for(lambda: rows(n1, "--all")[IMAGE]["holders"] == ["n2", "n3"], 10, "both nodes list the image")
    restart(nodes)
    listed = rows(n3, "--all")
    expect_equal({name: [row[key] for key in ("version", "complete", "pinned", "mounted", "holders")]
                  for name, row in listed.items()},
                 {MODEL: [repo.resolve(), True, True, False, ["n1", "n2"]],
                  IMAGE: [image.top.digest, True, False, False, ["n2", "n3"]],
                  "hf:org/plain": ["", False, False, False, ["n3"]]}, "the rows")
    expect_equal((listed[MODEL]["bytes"], listed[IMAGE]["bytes"]), (repo.size(), image.blob_bytes + image.manifest.size), "sizes")
    expect_equal((list(rows(n1)), set(rows(n1, "--nodes", "label=gpu=h100"))), ([MODEL], {IMAGE, "hf:org/plain"}), "selections")
    expect(re.search(rf"^{MODEL} +{repo.resolve()[:12]} +2.2 MiB +complete, pinned +n1, n2$",
                     run(n3, "ls", "--all").stdout, re.MULTILINE), "the table")
    for name, holders in ((IMAGE, "n2\nn3\n"), (f"{MODEL}@{repo.resolve()}", "n1\nn2\n"),
                          ("https://huggingface.co/org/model", "n1\nn2\n")):
        expect_equal(run(n1, "who-has", name).stdout, holders, f"who-has {name}")
    expect("no node has" in run(n1, "who-has", f"{HOST}/team/app:v2", status=1).stderr, "who-has of another tag")

    hub.stop()
    expect("no cached copy" in run(n1, "rm", IMAGE, status=1).stderr, "rm on a node without the image")
    registry.push(image, "also")
    run(n2, "warm", f"{HOST}/team/app:also")
    run(n1, "rm", IMAGE, "--all")
    expect_equal([layers(image) & cached(node) for node in (n2, n3)], [layers(image), set()], "the layers that are left")
    run(n2, "rm", f"{HOST}/team/app@{image.top.digest}")
    run(n3, "rm", "hf:org/plain")
    run(n3, "rm", MODEL, "--nodes", "n1,n2")
    expect_equal((rows(n1, "--all"), [cached(node) for node in nodes]), ({}, [set()] * 3), "what is left")


@case("who-has names only the nodes that are known to hold all of the content")
def _(context):
    registry, hub = MockRegistry(context.scratch), MockHub(context.scratch)
    image, repo = context.image(registry, MIB), hub.add("org/model", model_files())
    n1, n2 = start_nodes(context, registry, hub.config(), {}, {})
    by_digest = f"{HOST}/team/app@{image.top.digest}"
    run(n1, "warm", by_digest)
    http_get(f"{n2.mirror}/v2/team/app/manifests/{image.top.digest}?ns={HOST}", {"Accept": image.manifest.media_type})
    wait_for(lambda: sorted(run(n1, "who-has", image.top.digest).stdout.split()) == ["n1", "n2"], 10, "both have the manifest")
    for name in (by_digest, f"{HOST}/team/app@{image.layers[0].digest}"):
        expect_equal(run(n1, "who-has", name).stdout, "n1\n", f"who-has {name}")
    http_get(file_url(n2.huggingface, repo, "config.json"))
    wait_for(lambda: MODEL in rows(n1, "--all"), 10, "the file is listed")
    done = run(n1, "who-has", MODEL, status=1)
    expect(done.stdout == "" and "parts of it are on n2" in done.stderr, f"a client's file: {done.stdout}{done.stderr}")
    run(n2, "warm", MODEL, "--include", "config.json")
    expect_equal(run_json(n1, "who-has", MODEL, status=1)["holders"], [], "the holders after a warm of one file")


@case("rm and who-has take objects, and touch neither the store nor a replica; replicas do not count as saved")
def _(context):
    store = Store(context.scratch)
    nodes = n1, n2 = start_object_nodes(context, 2, store, {"objects": {"replicas": 2}}).nodes
    create_local_bucket(nodes)
    replica, contents = os.urandom(2 * MIB), {key: os.urandom(MIB) for key in ("data/a", "data/b")}
    s3(n1).put(LOCAL, "data/a", replica)
    expect(all(s3(node).read(LOCAL, "data/a") == replica for node in nodes), "the local object")
    expect_equal([node.api("status")["bytes"]["saved"] for node in nodes], [0, 0], "saved by a local bucket")
    for key, content in contents.items():
        store.direct.put(store.bucket, key, content)
    for node in nodes:
        run(node, "warm", f"s3://{BACKED}/data/")
    totals = run_json(n2, "status", "--all")["totals"]["bytes"]
    expect_equal((totals["upstream"], totals["saved"]), (2 * MIB, 2 * MIB), "the cluster's totals")
    expect_equal(run(n1, "who-has", f"s3://{BACKED}/data/").stdout, "n1\nn2\n", "who-has")
    expect_equal(run_json(n1, "rm", f"s3://{BACKED}/data/a")["freed_bytes"], MIB, "freed by rm of one object")
    expect_equal(run(n1, "who-has", f"s3://{BACKED}/data/").stdout, "n2\n", "who-has after it")
    for bucket in (BACKED, LOCAL):
        run(n1, "rm", f"s3://{bucket}", "--all")
    expect_equal((rows(n1, "--all"), [len(cached(node)) for node in nodes]), ({}, [1, 1]), "what is left")
    expect(all(store.direct.read(store.bucket, key) == content for key, content in contents.items()), "the store's objects")
    expect(s3(n2).read(LOCAL, "data/a") == replica, "the local object after rm")


@case("the cluster's views take many pages, name a silent node, hide protected names, and show a pause across a restart")
def _(context):
    hub = MockHub(context.scratch)
    names = [f"org/{'m' * 90}{number}" for number in range(12)]
    nodes = n1, n2, n3 = start_nodes(context, hub, hub.config(), {}, {"huggingface": {"access": "challenge"}}, {})
    for name in names:
        hub.add(name, {"config.json": os.urandom(10)})
        run(n2, "warm", f"hf:{name}")
    expect_equal(set(rows(n1, "--all")), {f"hf:{name}" for name in names}, "the names of a report of two pages")
    expect(b"org/" not in http_get(f"{n1.ops}/api/v1/names?nodes=*").body, "the ops port shows another node's protected names")
    run(n2, "pause", "--for", "1h")
    restart(nodes)
    expect(re.search(r"^n2 .* alive,paused ", run(n1, "members").stdout, re.MULTILINE), "members shows the pause")
    expect(3500 < n2.api("status")["pause_seconds_left"] <= 3600, "the time that is left of the pause")
    n3.process.signal(signal.SIGSTOP)
    status = run_json(n1, "status", "--all")
    expect_equal(([(node["name"], node["paused"]) for node in status["nodes"]], [node["name"] for node in status["unanswered"]]),
                 ([("n1", False), ("n2", True)], ["n3"]), "the nodes")
    expect_equal(status["totals"]["cache"]["disk_bytes"], n2.api("status")["cache"]["disk_bytes"], "the caches' total")
    expect("not included: n3" in run(n1, "ls", "--names", "--all").stderr, "ls names the silent node")
    run(n2, "resume")
    n2.stop()
    wait_for(n2.start().alive, 20, "n2 is back")
    expect(not n2.api("status")["paused"], "the pause has come back")
