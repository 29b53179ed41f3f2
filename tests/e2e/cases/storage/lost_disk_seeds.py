"""Seeded verbs and clients on a node with three disks, of which one fails at a random moment.

WAGGLE_DISK_SEEDS=FIRST-LAST chooses the seeds."""

import concurrent.futures
import functools
import os
import random

from harness.buckets.replicas import create_bucket, expect_readable, put_objects, says_replicated
from harness.mocks.mock_hub import MockHub
from harness.nodes.disk_list import add_disks, wait_disk
from harness.operations.commands import cached, hashes, run
from harness.operations.trees import describe_tree, write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import IS_SOAK, idle_nodes

from ..volumes.mount import WITHOUT_RIGHT_TO_MOUNT
from .lost_disk import LOSSES, STATES, expect_served
from .several_disks import add_model, shows

FAULTS = ("read_only", "frozen", "unmounted", "emptied", "filled")
ROUNDS = 3 if IS_SOAK else 2  # and a last one, in which a disk dies
SIZES = (20_000, 700_000, 3 * MIB)


class World:
    """Each verb returns a check, which must pass for as long as one disk fails at a time."""

    def __init__(self, context):
        self._scratch, self.hub = context.scratch, MockHub(context.scratch)
        cluster = idle_nodes(context, 2, config={**self.hub.config(), "objects": {"replicas": 2}})
        self.node, self._peer = cluster.nodes
        self.disks = add_disks(context.scratch, self.node, size=256 * MIB)
        create_bucket(cluster.start().nodes)

    def pin(self, name, size):
        repo = add_model(self.hub, f"org/{name}", 4, size)
        run(self.node, "warm", "--pin", f"hf:org/{name}")
        return lambda: hashes(repo) <= cached(self.node, "pinned") & cached(self.node)

    def mount(self, name, size, prefix=()):
        repo, place = add_model(self.hub, f"org/{name}", 4, size), self._scratch.dir(name) + "/model"
        run(self.node, "mount", f"hf:org/{name}", place, prefix=prefix)
        return lambda: shows(place, repo)

    def link(self, name, size):
        return self.mount(name, size, WITHOUT_RIGHT_TO_MOUNT)

    def read(self, name, size):
        repo = add_model(self.hub, f"org/{name}", 4, size)
        expect_served(self.node, repo)
        return lambda: expect_served(self.node, repo) or True

    def put(self, name, size):
        contents = put_objects([self.node], [size] * 4, name)
        return lambda: expect_readable(self.node, contents) or True

    def publish(self, name, size):
        source = write_tree(self._scratch.dir(name), {f"f{number}": os.urandom(size) for number in range(4)})
        run(self.node, "publish", source, f"waggle://{name}")
        run(self._peer, "warm", "--pin", f"waggle://{name}")
        blobs = {entry[0] for entry in describe_tree(source).values()} if size > MIB else set()
        return lambda: blobs <= cached(self.node)

    def get(self, name, size):
        source = write_tree(self._scratch.dir(name, "source"), {f"f{number}": os.urandom(size) for number in range(4)})
        run(self._peer, "publish", source, f"waggle://{name}")
        run(self.node, "get", f"waggle://{name}", "-o", self._scratch.dir(name, "copy"))
        expect_equal(describe_tree(self._scratch.dir(name, "copy")), describe_tree(source), f"the copy of {name}")
        return lambda: True


def play(context, seed):
    generator, world, checks = random.Random(seed), World(context), {}
    verbs = [world.pin, world.mount, world.link, world.read, world.put, world.get]

    def expect_whole():
        for name, check in checks.items():
            wait_for(check, 90, f"{name} is whole", every=0.2)
        wait_for(lambda: says_replicated(world.node), 60, "all objects have two replicas", every=0.2)

    with concurrent.futures.ThreadPoolExecutor(len(verbs) + 1) as pool:
        for turn, fault in enumerate([*generator.sample(FAULTS, ROUNDS), "dead"]):
            disk = generator.choice(world.disks)
            print(f"  {fault}: {disk.place}")
            # Until a peer has it, a publication is lost with its disk.
            chosen = verbs if fault in LOSSES else [*verbs, world.publish]
            names = {f"{verb.__name__}{turn}": verb for verb in generator.sample(chosen, len(chosen))}
            sizes = {name: generator.choice(SIZES) for name in names}
            # The fault comes after a random part of the downloads from the Hub.
            hub_bytes = sum(4 * size for name, size in sizes.items() if name.startswith(("pin", "mount", "link", "read")))
            mark = world.hub.file_bytes() + generator.random() * hub_bytes
            running = {name: pool.submit(verb, name, sizes[name]) for name, verb in names.items()}
            wait_for(lambda mark=mark: world.hub.file_bytes() >= mark, 60, "the downloads advance", every=0.002)
            with getattr(disk, fault)():
                for name, check in checks.items():
                    if name.startswith(("read", "put")):  # clients do not wait for a repair
                        check()
                checks |= {name: result.result() for name, result in running.items()}
                if fault != "filled":  # a download that moves away leaves room
                    wait_disk(world.node, disk, *STATES[fault])
                expect_whole()
            if fault != "dead":
                wait_disk(world.node, disk, "healthy")
            expect_whole()


_first, _, _last = os.environ.get("WAGGLE_DISK_SEEDS", "1-30" if IS_SOAK else "1-1").partition("-")
for _seed in range(int(_first), int(_last or _first) + 1):
    case(f"seed {_seed}: no verb fails, and pins, mounts and objects become whole")(
        functools.wraps(play)(functools.partial(play, seed=_seed)))
