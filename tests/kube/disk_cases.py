"""The chart's cache.disks with a real kubelet."""

import hashlib
import json
import os

from flow import start_cluster
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.origins.image import MIB
from harness.runner.cases import Context, case, expect, expect_equal
from harness.runner.process import wait_for
from lab import NET
from machine import Machine
from node_cases import rolled_out
from volume_cases import install, model_directory, reader_pod

PLACES = [f"/var/lib/disks/{number}" for number in range(3)]
DISKS = [f"{place}/waggle" for place in PLACES]
DISK_MIB, SHARD_MIB, SHARD_COUNT = 96, 12, 12


def mount_disk(node: Machine, place: str) -> None:
    """An ext4 that ends with the node's mount namespace. It is made at the first call."""
    image = f"{node.home}/disk-{os.path.basename(place)}.img"
    if not os.path.exists(image):
        node.run("mkfs.ext4", "-q", "-m", "0", "-b", "4096", image, f"{DISK_MIB}M")
    node.run("sh", "-ec", f"mkdir -p {place}; mount -o loop {image} {place}")


def used_bytes(node: Machine) -> int:
    """Of the disks and the data directory, each inode once."""
    return int(node.run("du", "-scB1", *DISKS, "/var/lib/waggle/data").splitlines()[-1].split()[0])


@case("pods mount a model that fits none of three disks alone, without copies, and waggle's pod starts without a disk")
def _(context: Context) -> None:
    lab, control, (node,) = start_cluster(context, 1)
    with lab.host("hub", f"{NET}.3").inside():
        hub = MockHub(context.scratch, f"{NET}.3")
    shards = {f"weights/model-{number}.safetensors": os.urandom(SHARD_MIB * MIB) for number in range(SHARD_COUNT)}
    repo = hub.add("org/model", {"config.json": b"{}", **{name: Lfs(content) for name, content in shards.items()}})
    digests = {name: hashlib.sha256(content).hexdigest() for name, content in {"config.json": b"{}", **shards}.items()}
    for place in PLACES:
        mount_disk(node, place)
    install(context, control, {"config": hub.config(), "csi": {"enabled": True},
                               "cache": {"disks": DISKS, "maxBytes": "90%", "minFree": "4MiB"}})

    def waggle(*words: str) -> str:
        return control.kubectl("-n", "waggle", "exec", "daemonset/waggle", "-c", "waggled", "--", "waggle", *words)

    def disks(field: str) -> list:
        found = {disk["path"]: disk[field] for disk in json.loads(waggle("--json", "status"))["cache"]["disks"]}
        return [found[path] for path in DISKS]

    waggle("warm", "--pin", "hf:org/model")
    wait_for(lambda: sum(disks("bytes")) >= repo.size(), 60, "the model is on the disks", every=1)
    expect(max(disks("total_bytes")) < repo.size(), "the model fits one disk")
    before = used_bytes(node)
    for name, is_read_only in (("read-only", True), ("default", False)):
        pod = json.loads(reader_pod(name, node.name, None))
        pod["spec"]["volumes"][0]["csi"]["readOnly"] = is_read_only
        control.kubectl("create", "-f", "-", input=json.dumps(pod))
        control.kubectl("wait", "--for=condition=Ready", f"pod/{name}", "--timeout=120s")
        directory = model_directory(control, node, name)
        sums = node.run("find", f"{directory}/", "-type", "f", "-exec", "sha256sum", "{}", "+").splitlines()
        expect_equal({path.removeprefix(f"{directory}/"): digest for digest, path in map(str.split, sums)}, digests,
                     f"the regular files in the pod {name}")
        expect_equal(node.run("find", f"{directory}/", "!", "-type", "f", "!", "-type", "d"), "", "other kinds of files")
        expect("Read-only file system" in node.run("sh", "-c", f"touch {directory}/new 2>&1", check=False), "a pod can write")
        added = used_bytes(node) - before
        expect(added <= repo.size() / 100, f"the mounts added {added} bytes to the disks")
    control.kubectl("delete", "pods", "--all", "--timeout=120s")
    wait_for(lambda: not node.run("find", *DISKS, "/var/lib/waggle/data", "-path", "*/volumes/*", check=False), 60,
             "no volume is left", every=1)

    node.run("umount", "--lazy", PLACES[0])
    control.kubectl("-n", "waggle", "rollout", "restart", "daemonset/waggle")
    rolled_out(control)
    expect_equal(disks("state")[0], "missing", "the unmounted disk")
    expect_equal(node.run("ls", "-A", PLACES[0]), "", "files on the boot disk")
    mount_disk(node, PLACES[0])
    wait_for(lambda: disks("state")[0] in ("healthy", "full"), 60, "the pod sees the disk again", every=1)
