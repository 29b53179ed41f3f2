"""The network of a job: hosts below leaf switches, the origin at the spine, and the byte counters of all links."""

import contextlib
import dataclasses
import time
from collections.abc import Iterator
from typing import Any

from peers.swarm.lab import Lab
from rows import Row

from harness.network.lan import inside_namespace
from harness.network.outside import run
from harness.runner.process import Scratch

SPINE = "wire"  # the switch that Lab makes
HEADER_BYTES = 66  # Ethernet, IP and TCP with timestamps
QUIET_SECONDS, QUIET_BYTES, SETTLE_SECONDS_MAX = 0.5, 32 << 10, 120


@dataclasses.dataclass(frozen=True)
class Traffic:
    """Bytes without packet headers, retransmissions included. The lists have one entry for each host."""
    received: list[int]
    sent: list[int]
    from_origin: int
    between_zones: int

    def since(self, earlier: Traffic) -> Traffic:
        return Traffic([new - old for new, old in zip(self.received, earlier.received, strict=True)],
                       [new - old for new, old in zip(self.sent, earlier.sent, strict=True)],
                       self.from_origin - earlier.from_origin, self.between_zones - earlier.between_zones)


class Fabric:
    def __init__(self, scratch: Scratch, row: Row, queue_ms: int, origin_mbit: int) -> None:
        self.lab = Lab(scratch, row.nodes + row.idle, row.mbit, origin_mbit or row.mbit, queue_ms)
        self._switches, hosts = self.lab.lan.switches, self.lab.hosts
        if not origin_mbit:
            self.lab.origin.unshape()
        shares = [*zip(hosts, row.holder_rates, strict=False), *zip(hosts[row.holders:], row.rates, strict=False)]
        self._slow_hosts, self._mbit = [(host, share) for host, share in shares if share != 1], row.mbit
        for host, share in self._slow_hosts:
            self.lab.slow_down(host, share * row.mbit)
        if row.loss_percent:
            self._lose_packets(hosts[row.holders], row.loss_percent)
        self.zone_of = {host: "" for host in hosts}
        members = [[host for node, host in enumerate(hosts) if row.zone_of(node) == zone] for zone in range(row.zones)]
        self._spine_ports = [self._add_leaf(f"leaf{zone}", members[zone], row.uplink * row.mbit, queue_ms)
                             for zone in range(row.zones) if row.zones > 1]

    @contextlib.contextmanager
    def equal_links(self) -> Iterator[None]:
        """Gives the slow hosts the usual rate for a while."""
        for host, _ in self._slow_hosts:
            self.lab.slow_down(host, self._mbit)
        try:
            yield
        finally:
            for host, share in self._slow_hosts:
                self.lab.slow_down(host, share * self._mbit)

    def _add_leaf(self, leaf: str, hosts: list[Any], uplink_mbit: float, queue_ms: int) -> str:
        """Moves the hosts to a new switch. Returns the spine's end of its uplink."""
        self.lab.lan.switch(leaf)
        self.zone_of.update(dict.fromkeys(hosts, leaf))
        up, down = f"{leaf}-up", f"{leaf}-down"
        run("ip", "-n", self._switches, "link", "add", up, "type", "veth", "peer", "name", down)
        for port, switch in ((down, SPINE), (up, leaf), *((host.ports[0], leaf) for host in hosts)):
            run("ip", "-n", self._switches, "link", "set", port, "master", switch, "up")
        if uplink_mbit:
            burst = max(70_000, int(uplink_mbit * 1e6 / 8 * 0.005))  # as in Host.shape
            for port in (up, down):
                run("tc", "-n", self._switches, "qdisc", "add", "dev", port, "root", "tbf", "rate", f"{uplink_mbit}mbit",
                    "burst", burst, "latency", f"{queue_ms}ms")
        return down

    def _lose_packets(self, lossy: Any, percent: int) -> None:
        """In both directions. The receivers drop them, because TCP would notice a drop on its own host."""
        lossy.ip("link", "set", "eth0", "gso_max_segs", "1")
        for host in (*self.lab.hosts, self.lab.origin):
            match = "iifname eth0" if host is lossy else f"ip saddr {lossy.address}"
            host.run("nft", "-f", "-", input="table ip loss {\n chain arriving {\n type filter hook input priority 0;\n"
                                             f" {match} numgen random mod 100 < {percent} drop\n }}\n}}\n")

    def traffic(self) -> Traffic:
        with inside_namespace(self._switches), open("/proc/thread-self/net/dev") as file:
            lines = [line.replace(":", " ").split() for line in file.readlines()[2:]]
        entered, left = ({words[0]: int(words[column]) - HEADER_BYTES * int(words[column + 1]) for words in lines}
                         for column in (1, 9))
        ports, origin = [host.ports[0] for host in self.lab.hosts], self.lab.origin.ports[0]
        crossed = sum(entered[port] for port in self._spine_ports) - left[origin] if self._spine_ports else 0
        return Traffic([left[port] for port in ports], [entered[port] for port in ports], entered[origin], crossed)

    def settled_traffic(self) -> Traffic:
        """Waits until the links are quiet: a node may go on receiving after its client has finished."""
        deadline, now = time.monotonic() + SETTLE_SECONDS_MAX, self.traffic()
        while time.monotonic() < deadline:
            time.sleep(QUIET_SECONDS)
            before, now = now, self.traffic()
            if max(now.since(before).received) < QUIET_BYTES:
                return now
        raise RuntimeError(f"the links are still busy {SETTLE_SECONDS_MAX} s after the job")
