"""Writers keep a local bucket busy while an operator changes the cluster and its machines fail, in a seeded order.

Each step begins with everything replicated and leaves one good copy of each chunk, so nothing may be lost. The seed fixes the
plan and the choices, but not the timing. WAGGLE_STORM_SEEDS=3,7 runs these seeds.
"""

import contextlib
import functools
import os
import random

from harness.buckets.load import BucketLoad
from harness.buckets.machine_faults import DAY, FaultyMachine, SmallDisk
from harness.buckets.replicas import (
    CHUNK_BYTES,
    QUICK_REPAIR,
    TIMEOUT,
    collect_garbage,
    create_bucket,
    drain,
    erase,
    file_bytes,
    flip_bit,
    insist,
    put_objects,
    replica_path,
    set_aside_path,
    stop,
    table,
    wait_agreed,
    wait_members,
    with_good_copy,
)
from harness.origins.image import MIB
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import IS_SOAK, idle_nodes

ZONES = ("east", "west")
NODES_MIN, NODES_MAX = 4, 6  # enough for three replicas without one node; no more than a large object has chunks
LARGE = NODES_MAX * CHUNK_BYTES
REQUESTS_PER_FAULT = 8
SHORT_SEED = 2  # for CI: takes each step once, and leaves out the variants that wait for the daemon's timeouts


class Storm:
    """The cluster, the load, and the checks."""

    def __init__(self, context, seed):
        self.choice, self.replicas, self.is_short = random.Random(seed), 2, seed == SHORT_SEED
        self.members, self.machines, self.disks = [], {}, {}
        self._scratch = context.scratch
        self._cluster = idle_nodes(context, 0, config=QUICK_REPAIR)
        self.start([self.new_node() for _ in range(NODES_MIN)])
        create_bucket(self.members)
        self.load = BucketLoad(context.scratch, seed, self.running)
        self.load.add_resting(put_objects(self.members, [100, LARGE, LARGE, LARGE] + [5000] * 12, "resting"))

    def running(self):
        return [node for node in self.members if node.process and node.process.running()]

    def in_zone(self, zone):
        return [node for node in self.members if node.config["node"]["zone"] == zone]

    def any_node(self):
        return self.choice.choice(self.members)

    def new_node(self):
        """A member in the smaller zone, not started yet."""
        node = self._cluster.add({"node": {"zone": min(ZONES, key=lambda zone: len(self.in_zone(zone)))}})
        self.machines[node] = FaultyMachine(node)
        with contextlib.suppress(Skip):
            self.disks[node] = SmallDisk(self._scratch, node, 256 * MIB)
        self.members = [*self.members, node]
        return node

    def forget(self, node):
        node.kill9()
        self.members = [member for member in self.members if member is not node]
        erase(node)

    def start(self, nodes):
        for node in nodes:
            node.change_config({"cluster": {"join": [member.config["cluster"]["bind"][0] for member in self.members]},
                                "objects": {"replicas": self.replicas}})
            self.machines[node].start()
        wait_members(self.running())

    def _short_of_copies(self, blobs):
        """Those of `blobs` that are still current and lack copies on the running nodes."""
        def has_good_bytes(node, blob):  # a read error sets a good file aside for a moment
            return any(file_bytes(path(node, blob)) == blob for path in (replica_path, set_aside_path, replica_path))

        short = [name for name, blob in blobs.items()
                 if sum(has_good_bytes(node, blob) for node in self.running()) < self.replicas]
        current = self.load.blobs()
        return [name for name in short if current.get(name) is blobs[name]]

    def audit(self):
        """Asks one node for the status. If that says all is replicated, the disks must agree; then returns the status."""
        blobs, node = self.load.blobs(), random.choice(self.running())
        status = table(node)
        if not status["synced"] or status["under_replicated"] > 0:
            return None
        expect_equal(self._short_of_copies(blobs), [],
                     f"{node.name} reports nothing under-replicated, but these have fewer than {self.replicas} good copies")
        return status

    def endure(self):
        """Lets the writers meet the present state."""
        self.load.wait_attempts(REQUESTS_PER_FAULT)

    def settle(self):
        """With the load at rest: everything becomes replicated, and every key holds what it may hold."""
        listed = wait_agreed(self.members)
        wait_for(lambda: (status := self.audit()) and not status.get("misplaced"), TIMEOUT,
                 "the status reports nothing under-replicated or misplaced", every=0.1)
        collect_garbage(self.members)
        expect_equal(self._short_of_copies(self.load.blobs()), [], f"with fewer than {self.replicas} good copies after gc")
        for key, versions in self.load.versions().items():
            if key not in listed:
                expect(None in versions, f"the acknowledged object {key} is gone")
                continue
            # Most reads go to a node that has the bytes, because the copies that reads leave could hide a missing replica.
            holders = with_good_copy(self.members, versions[0][0]) if versions[0] and random.random() < 0.95 else []
            self.expect_version(random.choice(holders or self.members), key, versions)

    @staticmethod
    def expect_version(node, key, versions):
        body = insist(node, "GET", key).body
        expect(any(version is not None and b"".join(version) == body for version in versions),
               f"{node.name}: {key} has {len(body)} bytes that were deleted, overwritten or never written")

    def read_everywhere(self):
        listed = wait_agreed(self.members)
        for key, versions in self.load.versions().items():
            for node in self.members if key in listed else ():
                self.expect_version(node, key, versions)


# What the operator does

def add_node(storm):
    if len(storm.members) == NODES_MAX:
        remove_node(storm)
    storm.start([storm.new_node()])


def remove_node(storm):
    if len(storm.members) == NODES_MIN:
        add_node(storm)
    node = storm.choice.choice(max(map(storm.in_zone, ZONES), key=len))
    done = drain(node)
    expect_equal(done.returncode, 0, f"the exit code of drain on {node.name} ({done.stderr.strip()})")
    storm.forget(node)
    storm.audit()
    wait_members(storm.members)


def wipe_node(storm):
    node = storm.any_node()
    stop([node])
    erase(node, *storm.choice.choice(((), ("blobs",), ("objects",), ("blobs", "objects"))))
    storm.start([node])


def replace_node(storm):
    storm.forget(storm.any_node())
    storm.audit()
    storm.start([storm.new_node()])


def restart_in_turn(storm):
    for node in storm.members:
        stop([node])
        storm.start([node])


def change_replicas(storm):
    storm.replicas = 5 - storm.replicas
    restart_in_turn(storm)


def take_zone_away(storm):
    away = storm.in_zone(storm.choice.choice(ZONES))
    if storm.is_short:
        stop(away)
    for node in away:
        node.kill9()
    storm.audit()
    wait_members(storm.running())
    if len(storm.running()) >= storm.replicas:
        wait_for(storm.audit, TIMEOUT, "the other zone has all replicas", every=0.1)
    storm.endure()
    storm.start(away)


# What the machines do

def kill_nodes(storm):
    victims = storm.choice.sample(storm.members, storm.choice.randrange(1, len(storm.members)))
    for node in victims:
        node.kill9()
    storm.audit()
    storm.start(victims)


def fail_reads(storm):
    """The errors pass, so any number of replicas may meet them."""
    nodes = storm.choice.sample(storm.members, 2)
    for node in nodes:
        storm.machines[node].fail_reads(1 if storm.is_short else storm.choice.choice((1, 5, 1000)))
        node.waggle("verify")
    storm.endure()
    for node in nodes:
        storm.machines[node].fail_reads(0)


def flip_bits(storm):
    """Every copy of a large blob gets another bad chunk. Of a small blob, the copy on one node is hit."""
    unlucky = storm.any_node()
    for blob in storm.load.blobs().values():
        for chunk, node in enumerate(storm.members):
            if len(blob) >= LARGE or node is unlucky:
                with contextlib.suppress(FileNotFoundError):
                    flip_bit(replica_path(node, blob), chunk if len(blob) >= LARGE else 0)
    for node in storm.members:
        node.waggle("verify")


def fill_disk(storm):
    """Does nothing where a tmpfs cannot be mounted."""
    if disk := storm.disks.get(storm.any_node()):
        disk.fill()
        storm.endure()
        storm.audit()
        disk.free()


def jump_clock(storm):
    machine = storm.machines[storm.any_node()]
    machine.set_clock(storm.choice.choice((-40, -1, 1, 40)) * DAY)
    storm.endure()
    machine.set_clock(0)


STEPS = (add_node, remove_node, wipe_node, replace_node, restart_in_turn, change_replicas, take_zone_away,
         kill_nodes, fail_reads, flip_bits, fill_disk, jump_clock)


def run_storm(seed, context):
    choice = random.Random(seed)
    plan = [*STEPS, *choice.choices(STEPS, k=0 if seed == SHORT_SEED else 6)]
    choice.shuffle(plan)
    storm, done = Storm(context, seed), 0
    try:
        for step in plan:
            with storm.load.running():
                storm.endure()
                step(storm)
                storm.audit()
            storm.settle()
            done += 1
        storm.read_everywhere()
        expect(storm.load.acknowledged >= len(plan), f"only {storm.load.acknowledged} writes were acknowledged")
    except Exception as error:
        names = [f"[{step.__name__}]" if number == done else step.__name__ for number, step in enumerate(plan)]
        raise AssertionError(f"{type(error).__name__}: {error}\n  WAGGLE_STORM_SEEDS={seed}: {' '.join(names)}") from error


def seeds():
    if chosen := os.environ.get("WAGGLE_STORM_SEEDS"):
        return [int(seed) for seed in chosen.split(",")]
    return range(1, 21) if IS_SOAK else [SHORT_SEED]


for each in seeds():
    case(f"no acknowledged write is lost to operators or faults, and the status is true (seed {each})")(
        functools.wraps(run_storm)(functools.partial(run_storm, each)))
