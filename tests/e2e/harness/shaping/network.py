"""The rate of the transfer connections in a private network."""

from ..network.namespace import enter_private_network
from ..nodes.cluster import GOSSIP_PORT
from ..runner.process import Scratch
from . import run

_CLIENT_PORTS = range(40000, 40512)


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
    run("tc", "-batch", "-", text="\n".join(lines) + "\n")


def connections_to(address: str) -> int:
    """The open TCP connections that the node at this address has accepted from other nodes."""
    return len(run("ss", "-Htn", "state", "established", "src", f"{address}:{GOSSIP_PORT}").splitlines())
