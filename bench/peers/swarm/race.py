"""One run of one system: when each node starts, who dies, who is slow, and when each had the blob."""

import dataclasses
import math
import random
import re
import statistics
import tempfile
import threading
import time

_TICK_SECONDS = 0.01
_WARM_SECONDS = 2  # free memory stays with a virtual machine
_CALM_SECONDS = 0.1  # between looks while nobody can have ended: looking costs the processors that are measured


@dataclasses.dataclass
class Shape:
    """Rates are of the raw link [Mbit/s], per direction."""

    nodes: int
    blob_bytes: int
    node_mbit: float
    origin_mbit: float

    @property
    def bound(self):
        """No protocol can be faster to the last node [s]: the origin's link, a node's link, all uplinks together."""
        bits = self.blob_bytes * 8 / 1e6
        return max(bits / self.origin_mbit, bits / self.node_mbit,
                   self.nodes * bits / (self.origin_mbit + self.nodes * self.node_mbit))


@dataclasses.dataclass
class Plan:
    """What a scenario does to the nodes. Times in seconds from the first start."""

    starts: list
    kills: dict = dataclasses.field(default_factory=dict)  # node -> when
    stalls: dict = dataclasses.field(default_factory=dict)  # likewise; its processes stand still from then on
    slow: set = dataclasses.field(default_factory=set)
    liars: set = dataclasses.field(default_factory=set)
    bound: float = 0.0
    patience: float = math.inf  # in bounds; a system has a limit of its own

    @property
    def waited_for(self):
        sick = {*self.kills, *self.stalls, *self.slow, *self.liars}
        return [node for node in range(len(self.starts)) if node not in sick]


SPREAD_SECONDS = 5.0
SLOW_SHARE = 0.1  # of the nodes, and of the rate


def plan_of(scenario, shape, seed):
    """The same for all systems of one repetition."""
    chance = random.Random(seed)
    plan = Plan([0.0] * shape.nodes, bound=shape.bound)
    tenth = max(1, round(shape.nodes * SLOW_SHARE))
    if scenario == "spread":
        plan.starts = [0.0, *(chance.uniform(0, SPREAD_SECONDS) for _ in range(shape.nodes - 2)), SPREAD_SECONDS]
        chance.shuffle(plan.starts)
        alone = shape.blob_bytes * 8 / 1e6 / shape.node_mbit
        plan.bound = max(shape.bound, SPREAD_SECONDS + alone)
    elif scenario == "killed":
        plan.kills = dict.fromkeys(chance.sample(range(shape.nodes), tenth), shape.bound / 2)
    elif scenario == "slow":
        plan.slow = set(chance.sample(range(shape.nodes), tenth))
    elif scenario == "stalled":
        plan.stalls = {chance.randrange(shape.nodes): shape.bound / 2}
    elif scenario == "lying":
        plan.liars = {chance.randrange(shape.nodes)}
    return plan


def quantile(values, share):
    """Of the sorted values, the one below which `share` of them lie (nearest rank)."""
    ordered = sorted(values)
    return ordered[max(0, math.ceil(share * len(ordered)) - 1)]


def _touched(count):
    """A file in memory of so many bytes, rounded up to MiB."""
    file = tempfile.TemporaryFile(dir="/dev/shm")
    block = bytes(1 << 20)
    for _ in range(0, count, len(block)):
        file.write(block)
    file.flush()
    return file


def warm_memory(count):
    """A virtual machine gives free memory back to its host, and the first touch of such a page costs five times what
    copying into it does: not what is measured. What the nodes will write is touched, and freed, just before."""
    _touched(3 * count // 2).close()


class WarmReserve:
    """What is free goes back to the host within two seconds, so for a longer run warm_memory() is not enough. `count` bytes
    more are held here, touched, and let go little by little: as many as the nodes have written, all of it in /dev/shm."""

    _AHEAD = 16 << 20
    _PERIOD = 0.1

    def __init__(self, count):
        self._file = _touched(count)
        self._count = self._left = self._file.tell()
        self._over = threading.Event()
        self._thread = threading.Thread(target=self._follow, daemon=True)

    def __enter__(self):
        self._before = self._others()
        self._thread.start()

    def __exit__(self, *_):
        self._over.set()
        self._thread.join()
        self._file.close()

    def _others(self):
        """Bytes of everybody else in tmpfs."""
        with open("/proc/meminfo") as file:
            return int(re.search(r"Shmem:\s+(\d+)", file.read())[1]) * 1024 - self._left

    def _follow(self):
        while self._left and not self._over.wait(self._PERIOD):
            written = self._others() - self._before
            self._left = min(self._left, max(0, self._count - written - self._AHEAD))
            self._file.truncate(self._left)


def run(system, meter, plan, shape):
    """The figures of one run, or an error."""
    system.liars = plan.liars
    written = shape.nodes * shape.blob_bytes
    reserve = WarmReserve(written)  # what the run before has freed is still warm
    system.prepare()
    warm_memory(int(written * min(1, _WARM_SECONDS / plan.bound)))
    with reserve:
        return _race(system, meter, plan, shape)


def _race(system, meter, plan, shape):
    deadline = plan.bound * min(plan.patience, system.patience(shape.nodes))
    waiting = set(plan.waited_for)
    starts = sorted(range(shape.nodes), key=lambda node: plan.starts[node])
    faults = [(at, system.kill, node) for node, at in plan.kills.items()]
    faults += [(at, system.stall, node) for node, at in plan.stalls.items()]
    ended = {}
    began = meter.start()
    while waiting:
        now = time.time() - began
        while starts and plan.starts[starts[0]] <= now:
            system.start(starts.pop(0))
        for at, strike, node in [fault for fault in faults if fault[0] <= now]:
            strike(node)
            faults.remove((at, strike, node))
        for node in list(waiting):
            if at := system.ended(node):
                ended[node] = at - began
                waiting.remove(node)
        if now > deadline:
            raise AssertionError(f"{len(waiting)} of {shape.nodes} nodes have not ended after {now:.0f} s")
        is_calm = not starts and not faults and now + 2 * _CALM_SECONDS < plan.bound
        time.sleep(_CALM_SECONDS if is_calm else _TICK_SECONDS)
    spent = meter.stop()
    details = {**system.details(), "origin_x": meter.origin_bytes(system.header_bytes) / shape.blob_bytes,
               "origin_end_ratio": meter.origin_last_byte() / plan.bound,
               "link_use": meter.link_use(shape.origin_mbit, shape.node_mbit)}
    for node in plan.waited_for:
        system.verify(node)
    return {**figures(ended, plan, shape, spent), **details}


def figures(ended, plan, shape, spent):
    own = [at - plan.starts[node] for node, at in ended.items()]
    delivered = len(ended) * shape.blob_bytes / 2**30
    return {
        "p50_s": statistics.median(own), "p90_s": quantile(own, 0.9), "p100_s": max(own), "last_s": max(ended.values()),
        "ratio": max(ended.values()) / plan.bound, "p50_ratio": statistics.median(own) / plan.bound,
        "cpu_s_per_gib": (spent["cpu_nodes_s"] + spent["cpu_origin_s"]) / delivered,
        "cpu_origin_s_per_gib": spent["cpu_origin_s"] / delivered,
        "rss_mib": spent["rss_mib"], "rss_anon_mib": spent["rss_anon_mib"],
        "cpu_idle_percent": spent["cpu_idle_percent"], "cpu_stolen_percent": spent["cpu_stolen_percent"],
        "port_drops": spent["port_drops"], "tcp_timeouts": spent["tcp_timeouts"],
        "packets_per_mib": spent["packets_per_mib"],
    }
