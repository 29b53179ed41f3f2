"""A content store in a directory that waggled may not enter, with deploy/systemd/bind-store.sh but without systemd."""

import hashlib
import os
import subprocess

from cases.volumes.mount import start_with_model
from cases.volumes.mount_places import View
from harness.clients.basic import HOST, http_get
from harness.nodes.cluster import ROOT, program
from harness.operations.commands import cached
from harness.operations.doctor import doctor, expect_diagnosis
from harness.operations.trees import write_tree
from harness.runner.cases import case, expect_equal
from harness.runner.process import wait_for

VARIABLE = "WAGGLE_CACHE_CONTAINERD_CONTENT_STORE"


@case("a store in a closed root is shared through its bind mount, also after the root was replaced")
def _(context):
    _, _, (node,) = start_with_model(context)
    root = f"{context.scratch.path}/containerd"
    store = f"{root}/content"
    inside = ["nsenter", "--mount", "--target", str(View(context, "run", "/run").process.pid), "env", f"{VARIABLE}={store}"]

    def bind_store(verb):
        subprocess.run([*inside, f"{ROOT}/deploy/systemd/bind-store.sh", verb], check=True, capture_output=True, timeout=60)

    os.mkdir(root, 0)
    node.stop()
    node.process = context.scratch.start(node.name, [
        *inside, "setpriv", "--bounding-set=-all", "--inh-caps=-all", program("waggled"), "--config", node.config_path])
    node.wait_ready(30)
    denied = doctor(context, node)[1]
    for content in (b"first", b"second"):
        name = hashlib.sha256(content).hexdigest()
        os.rename(root, f"{root}-{name}")
        os.mkdir(root, 0)
        write_tree(store, {f"blobs/sha256/{name}": content})
        bind_store("start")
        wait_for(lambda name=name: cached(node) == {name}, 40, f"only {content} is shared")
        expect_equal(http_get(f"{node.mirror}/v2/app/blobs/sha256:{name}?ns={HOST}").body, content, "the blob")
    expect_equal(doctor(context, node)[1].get("store"), None, "doctor's finding")
    bind_store("stop")
    expect_equal(os.listdir(context.scratch.dir("run")), [], "what is left in /run")
    expect_diagnosis(denied, "store", "warn", ["Permission denied"], [f"{VARIABLE}={store}", "waggled-containerd"])
