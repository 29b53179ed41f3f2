"""SIGTERM while jobs write blobs. Freed memory is overwritten, so that a use of it crashes."""

import http.client
import os
import pathlib
import shutil
import signal

from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.nodes.cluster import merged
from harness.operations.commands import start
from harness.operations.trees import write_tree
from harness.origins.image import MIB
from harness.runner.cases import Skip, case, expect_equal
from harness.runner.needs import needs_no_leak_check
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, LOCAL, OBJECTS_PORT, Store, create_local_bucket, idle_nodes, s3

from .mount import MODEL
from .mount_jobs import jobs

POISON = {"MALLOC_PERTURB_": "165", "GLIBC_TUNABLES": "glibc.malloc.tcache_count=0"}  # that cache spares small blocks


def wait_for_bytes(node, job_count):
    wait_for(lambda: sum(job["have_bytes"] > 0 for job in jobs(node)) == job_count, 60, f"{job_count} jobs have bytes")


@case("waggled exits with 0 during warm --from")
def _(context):
    if not shutil.which("strace"):
        raise Skip("run dev.d/build/setup.sh trace")
    needs_no_leak_check()
    hub, weights = MockHub(context.scratch), os.urandom(64 * MIB)
    hub.add("org/model", {"weights": Lfs(weights)})
    source = write_tree(context.scratch.dir("source"), {"weights": weights})
    node = context.idle_cluster(hub, 1, hub.config()).nodes[0]
    context.scratch.prefix = ["strace", "-Df", "--seccomp-bpf", "-o", os.devnull, "-e", "trace=pwrite64,pwritev",
                              "-e", "inject=pwrite64,pwritev:delay_exit=200ms"]  # a slow disk
    node.start(POISON).wait_ready(60)
    start(context, node, "warm", MODEL, "--from", source)
    wait_for_bytes(node, 1)
    node.stop()


@case("waggled exits with 0 during mounts and copies of objects and models, a publication and PUTs")
def _(context):
    store, hub, root = Store(context.scratch), MockHub(context.scratch), context.scratch.dir("models")
    config = merged(hub.config(), {"cluster": {"warm_directories": [root]}, "node": {"stop_timeout": "10s"},
                                   "objects": {"replicas": 1},
                                   "upstream": {"allow_local": [store.relay.address, hub.cdn.removeprefix("http://")]}})
    node = idle_nodes(context, 1, store, config).nodes[0].start(POISON).wait_ready()
    create_local_bucket([node])
    hub.hold_beyond(5 * MIB)
    store.relay.hold(after_bytes=6 * MIB)
    for option in ("mount", "to"):
        store.put(f"{option}/weights", os.urandom(20 * MIB))
        hub.add(f"org/{option}", {"weights": Lfs(os.urandom(8 * MIB))})
        for name in (f"s3://{BACKED}/{option}/", f"hf:org/{option}"):
            start(context, node, "warm", name, f"--{option}", f"{root}/{option}-{name[:2]}")
    wait_for_bytes(node, 4)
    source = write_tree(context.scratch.dir("source"), {"large": b""})
    os.truncate(f"{source}/large", 2048 * MIB)
    publishing = start(context, node, "publish", source, "waggle://large")
    wait_for_bytes(node, 5)
    publishing.send_signal(signal.SIGSTOP)
    for path in (f"/{LOCAL}/half", f"/{BACKED}/half"):
        upload = http.client.HTTPConnection(node.address, OBJECTS_PORT, timeout=60)
        context.scratch.defer(upload.close)
        upload.request("PUT", path, bytes(10 * MIB), {**s3(node).signed_headers("PUT", path), "Content-Length": 20 * MIB})
    node.stop()
    node.start().wait_ready()
    expect_equal(list(pathlib.Path(node.config["node"]["data_dir"]).glob("midstates/*.tmp*")), [], "the unfinished files")
