"""Damage below a mount, the hashing of cached files, and mounts whose readers waggled cannot see."""

import os
import pathlib

from harness.clients.hub_clients import hashes_in, hashes_of, model_files
from harness.nodes.cluster import program
from harness.operations.commands import cached, restart, run
from harness.operations.csi_client import OK, CsiDriver
from harness.operations.job_sources import JobSource
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_mounts
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store, s3, start_nodes, wait_cached, wait_same_index

from ..publications.publish_damage import decay, flip_bit
from .mount import MODEL, WITHOUT_RIGHT_TO_MOUNT, blob_path, mounts, sha256s, start_with_model
from .mount_jobs import volumes

for source_kind in ("an image", "a model", "objects"):
    @case(f"a damaged file that no peer has is repaired from the origin: {source_kind}")
    def _(context, kind=source_kind):
        needs_mounts()
        source = JobSource(context, kind, holder_count=0)
        source.cluster.start()
        job = source.job("mount", source.add(20 * MIB, 2))
        run(source.node, *job.words())
        decay(source.node, job.files["1.bin"][:64])
        run(source.node, "verify", status=1)
        wait_for(lambda: job.written() == job.files, 60, "the file is replaced", every=0.2)


@case("a damaged file is repaired in a pod's volume that is not readOnly, also for a process that has it open")
def _(context):
    _, repo, (node,) = start_with_model(context)
    target = f"{context.scratch.dir('pod')}/mount"
    expect_equal(CsiDriver(context.scratch, node).publish(target, {"source": MODEL}, readonly=False), (OK, ""), "the answer")
    with open(f"{target}/model.safetensors", "rb", buffering=0) as file:
        content = file.read()
        flip_bit(blob_path(node, repo.files()["model.safetensors"]), MIB)
        run(node, "verify", status=1)
        wait_for(lambda: os.pread(file.fileno(), len(content), 0) == content, 60, "the file is repaired", every=0.2)


@case("an object that is joined with another node's midstates has its own digest, and rm leaves nothing of it")
def _(context):
    needs_mounts()
    store, name = Store(context.scratch), f"s3://{BACKED}/m/"
    files = {"large": store.put("m/large", os.urandom(41 * MIB + 12345))}
    nodes = start_nodes(context, 2, store).nodes
    for node in nodes:
        wait_same_index(nodes)
        run(node, "mount", name, context.scratch.dir(node.name, "model"))
        expect(sha256s(files)["large"] in cached(node), f"{node.name} has another digest")
        run(node, "verify")
    run(node, "umount", context.scratch.dir(node.name, "model"))
    run(node, "rm", name)
    expect_equal([blob["size"] for blob in node.api("blobs")["blobs"] if blob["size"] > 4096], [], "the blobs")


@case("after a restart, what clients have read is removed under the name that its bucket has here")
def _(context):
    store = Store(context.scratch)
    content = store.put("large", os.urandom(3 * MIB))
    (node,) = start_nodes(context, 1, store).nodes
    s3(node).read(BACKED, "large")
    wait_cached(node, len(content))
    restart([node])
    run(node, "rm", f"s3://{BACKED}/")
    expect(sha256s({"": content})[""] not in cached(node), "the object has stayed")


@case("a waggled that sees no other process keeps the files of a deleted link until it needs their room")
def _(context):
    hub, repo, (node,) = start_with_model(context, config={"cache": {"max_bytes": "12MiB"}})
    hub.add("org/large", model_files(10 * MIB))
    link, script = f"{context.scratch.path}/model", 'mount -t tmpfs hidden /proc/1; exec "$0" --config "$1"'

    def restart_blind():
        node.stop()
        node.process = context.scratch.start(node.name,
                                             ["unshare", "--mount", "sh", "-ec", script, program("waggled"), node.config_path])
        node.wait_ready(30)

    restart_blind()
    run(node, "mount", MODEL, link, prefix=WITHOUT_RIGHT_TO_MOUNT)
    tree = pathlib.Path(link).resolve()  # what a container runtime would have mounted
    os.unlink(link)
    wait_for(lambda: not mounts(node), 20, "the mount has ended")
    restart_blind()
    expect_equal(hashes_in(tree), hashes_of(repo), "the container's files")
    run(node, "mount", "hf:org/large", link, prefix=WITHOUT_RIGHT_TO_MOUNT)
    run(node, "umount", link)
    wait_for(lambda: not volumes(node), 20, "both trees are gone")


@case("a damaged copy or bundle of a publication is repaired in all mounts, which go on sharing their files")
def _(context):
    needs_mounts()
    source = JobSource(context, "a publication")
    source.cluster.start()
    node, content = source.node, source.add(30_000)
    jobs = [source.job("mount", content) for _ in range(2)]
    for job in jobs:
        run(node, *job.words())
    copy = next(pathlib.Path(node.config["node"]["data_dir"], "volumes").rglob("1.bin"))
    for count, damage in ((2, lambda: flip_bit(copy, 100)), (4, lambda: decay(node, content[1]["1.bin"][:64]))):
        damage()
        run(node, "verify", status=1)
        wait_for(lambda count=count: node.log().count("must open them again") >= count, 60, "both are repaired", every=0.2)
        expect(all(job.written() == job.files for job in jobs), "the files are wrong")
        expect(os.path.samefile(*(f"{job.directory}/1.bin" for job in jobs)), "each mount has its own copy")
