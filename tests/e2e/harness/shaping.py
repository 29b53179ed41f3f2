"""Limits for one test or benchmark, as root: of the transfer connections in a private network, and of a disk."""

import os
import subprocess

from .cluster import GOSSIP_PORT
from .namespace import enter_private_network
from .process import Scratch

_CLIENT_PORTS = range(40000, 40512)


def _run(*command: str, text: str = "") -> str:
    return subprocess.run(command, input=text, check=True, capture_output=True, text=True, timeout=60).stdout


def limit_transfers(scratch: Scratch, bytes_per_second: int, each_connection: bool) -> None:
    """Enters a private network in which each direction of every TCP connection between nodes has this rate, or in which
    all of them share it. One htb class for each client port works on kernels without fq."""
    enter_private_network(scratch)
    with open("/proc/sys/net/ipv4/ip_local_port_range", "w") as file:
        file.write(f"{_CLIENT_PORTS[0]} {_CLIENT_PORTS[-1]}")
    lines = ["qdisc add dev lo root handle 1: htb"]
    matches = [f"match ip {server} {GOSSIP_PORT} 0xffff" + (f" match ip {client} {port} 0xffff" if port else "")
               for server, client in (("sport", "dport"), ("dport", "sport"))
               for port in (_CLIENT_PORTS if each_connection else [0])]
    for number, match in enumerate(matches, 1):
        lines += [f"class add dev lo parent 1: classid 1:{number:x} htb rate {8 * bytes_per_second}bit "
                  "burst 128k cburst 128k quantum 65536",
                  f"filter add dev lo parent 1: prio 1 protocol ip u32 match ip protocol 6 0xff {match} flowid 1:{number:x}"]
    _run("tc", "-batch", "-", text="\n".join(lines) + "\n")


def connections_to(address: str) -> int:
    """The open TCP connections that the node at this address has accepted from other nodes."""
    return len(_run("ss", "-Htn", "state", "established", "src", f"{address}:{GOSSIP_PORT}").splitlines())


def _write(path: str, text: str) -> None:
    with open(path, "w") as file:
        file.write(text)


def limited_disk(scratch: Scratch, image: str, size: int, bytes_per_second: int) -> str:
    """Mounts a new ext4 in the file `image`, and returns where. Programs that `scratch` starts write to it at this rate."""
    _run("truncate", "--size", str(size), image)
    scratch.defer(os.remove, image)
    _run("mkfs.ext4", "-q", "-E", "lazy_itable_init=0,nodiscard", image)
    device = _run("losetup", "--find", "--show", "--direct-io=on", image).strip()
    scratch.defer(_run, "losetup", "--detach", device)
    place = scratch.dir("disk")
    _run("mount", device, place)
    scratch.defer(_run, "umount", "--lazy", place)
    number = f"{os.major(os.stat(device).st_rdev)}:{os.minor(os.stat(device).st_rdev)}"
    # In cgroup v1 the kernel's own write-back belongs to the root group.
    throttle = "/sys/fs/cgroup/blkio/blkio.throttle.write_bps_device"
    if os.path.exists(throttle):
        _write(throttle, f"{number} {bytes_per_second}")
        scratch.defer(_write, throttle, f"{number} 0")
        group = os.path.join(os.path.dirname(throttle), "cgroup.procs")
    else:
        directory = f"/sys/fs/cgroup/waggle-disk-{os.getpid()}"
        os.mkdir(directory)
        scratch.defer(os.rmdir, directory)
        _write(f"{directory}/io.max", f"{number} wbps={bytes_per_second}")
        group = f"{directory}/cgroup.procs"
    scratch.prefix = [*scratch.prefix, "sh", "-c", f'echo $$ >{group} && exec "$@"', "sh"]
    return place
