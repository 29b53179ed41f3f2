"""The rows of `waggle publish`: one node publishes to all others."""

import os
import shutil
import socket
import subprocess
import time
from typing import Any

from rack import PUBLISHED, Rack
from readers import waggle

from harness.operations.trees import change_values, describe_tree, write_tree


def received_bytes(node: Any) -> int:
    """At the node's network card, with all headers."""
    return int(node.host.run("cat", "/sys/class/net/eth0/statistics/rx_bytes"))


def peak_memory_mib(node: Any) -> float:
    with open(f"/proc/{node.process.pid}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM")) / 1024


def check_copy(rack: Rack, node: Any, source: str) -> None:
    copy = rack.scratch.dir("copy")
    waggle(node, "get", PUBLISHED, "-o", copy)
    if describe_tree(copy) != describe_tree(source):
        raise RuntimeError(f"{node.name} has wrong bytes")
    shutil.rmtree(copy)


def publish_versions(rack: Rack, nodes: list[Any], sizes: list[int]) -> dict[str, float]:
    """A first version, one with 2 % of its 16-bit values changed, and one that differs everywhere."""
    source, size = rack.scratch.dir("source"), sum(sizes)

    def write_new() -> None:
        for number, file_size in enumerate(sizes):
            write_tree(source, {str(number): os.urandom(file_size)})

    def publish() -> tuple[float, float]:
        before = [received_bytes(node) for node in nodes[1:]]
        seconds = waggle(nodes[0], "publish", source, PUBLISHED, "--all")
        most = max(received_bytes(node) - earlier for node, earlier in zip(nodes[1:], before, strict=True))
        check_copy(rack, nodes[-1], source)
        return seconds, most / size

    write_new()
    first, received = publish()
    for name in os.listdir(source):
        change_values(f"{source}/{name}", 0.02)
    second, delta_received = publish()
    write_new()
    return {"time": first * rack.rate / size, "received": received, "delta_time": second / first,
            "delta_received": delta_received, "different_time": publish()[0] / first}


def tar_seconds(rack: Rack, source: str) -> float:
    """From the first host to the second, until the files are on its disk."""
    sender, receiver = rack.hosts[:2]
    target = rack.scratch.dir("untarred")
    with receiver.inside():
        listener = socket.create_server((receiver.address, 0))
    began = time.monotonic()
    with listener, sender.inside(), socket.create_connection(listener.getsockname()) as out:
        packing = subprocess.Popen(["tar", "-cC", source, "."], stdout=out.fileno())
        accepted = listener.accept()[0]
    with packing, accepted:
        subprocess.run(["tar", "-xC", target], stdin=accepted.fileno(), check=True)
    subprocess.run(["sync", "-f", target], check=True)
    seconds = time.monotonic() - began
    shutil.rmtree(target)
    return seconds


def publish_tree(rack: Rack, nodes: list[Any], source: str) -> dict[str, float]:
    """Until the second node has mounted it. A virtual environment is then run from there."""
    directory = f"{rack.scratch.path}/mounted"
    os.sync()
    seconds = waggle(nodes[0], "publish", source, PUBLISHED, "--all") + waggle(nodes[1], "mount", PUBLISHED, directory)
    if describe_tree(directory) != describe_tree(source):
        raise RuntimeError("the mount differs")
    if os.path.exists(f"{source}/pyvenv.cfg"):
        subprocess.run([f"{directory}/bin/python", "-Bc", f"import pip; assert pip.__file__.startswith('{directory}')"],
                       check=True)
    os.unlink(directory)
    tar = tar_seconds(rack, source)
    return {"time": seconds / tar, "seconds": seconds, "tar_seconds": tar,
            "publisher_mib": peak_memory_mib(nodes[0]), "receiver_mib": peak_memory_mib(nodes[1]),
            "files": sum(len(names) for _, _, names in os.walk(source))}
