"""Seeded reads and writes on all ports while one node's disk is frozen, filled, made read-only and restored.

WAGGLE_DISK_SEEDS=FIRST-LAST chooses the seeds."""

import concurrent.futures
import contextlib
import functools
import os
import random
import threading

from harness.nodes.all_ports import AllPorts
from harness.nodes.sick_disk import wait_state
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, IS_SOAK, LOCAL, s3

STATES = {"frozen": "hung", "hanging": "hung", "filled": "full", "crowded": "full", "read_only": "read-only"}
SIZES = (300, 20_000, 700_000, 3 * MIB, 9 * MIB)
WORKERS = 3
STEPS = 12 if IS_SOAK else 8  # of each worker, in each phase


class Worker:
    """One client. No other uses its keys, so it knows what each read must give."""

    def __init__(self, world, name, seed, shared):
        self._world, self._name, self._random, self._shared = world, name, random.Random(seed), shared
        self._objects = {}  # (bucket, key): the body, or None after a delete

    def run(self, steps):
        for _ in range(steps):
            node = self._random.choice([*self._world.nodes, self._world.sick, self._world.sick])
            self._random.choice([self._read_new, self._read_old, self._read_old, self._put, self._put, self._delete,
                                 self._get, self._get])(node)

    def check_all(self):
        for node in self._world.nodes:
            for name in self._objects:
                self._expect(node, name)

    def _read_new(self, node):
        content = self._shared.new(self._random.choice(("layer", "model", "object", "url")), self._random.choice(SIZES))
        content.expect_read(node)

    def _read_old(self, node):
        content = self._shared.choose(self._random)
        first = self._random.randrange(content.size)
        content.expect_read(node, self._random.choice([None, range(first, self._random.randint(first + 1, content.size))]))

    def _choose_name(self):
        return self._random.choice((BACKED, BACKED, LOCAL)), f"{self._name}/{self._random.randrange(3)}"

    def _put(self, node):
        name, body = self._choose_name(), self._random.randbytes(self._random.choice(SIZES))
        s3(node).put(*name, body)
        self._objects[name] = body
        self._expect(self._world.sick, name)

    def _delete(self, node):
        name = self._choose_name()
        s3(node).delete(*name)
        self._objects[name] = None

    def _get(self, node):
        if self._objects:
            self._expect(node, self._random.choice(sorted(self._objects)))

    def _expect(self, node, name):
        def is_current():
            answer = s3(node).get(*name)
            expect(answer.status in (200, 404), f"{name} from {node.name}: {answer.status} {answer.body[:300]!r}")
            return (answer.body if answer.status == 200 else None) == self._objects[name]

        if name[0] == BACKED:
            expect(is_current(), f"{name} from {node.name} is not the last version")
        else:  # a record of a local bucket reaches the nodes without a replica a moment later
            wait_for(is_current, 10, f"{name} from {node.name} is the last version")


class SharedContent:
    def __init__(self, world):
        self._world, self._lock = world, threading.Lock()
        self._contents = world.held_by(world.peer, 9 * MIB)

    def new(self, kind, size):
        with self._lock:
            self._contents.append(self._world.new_at_origin(kind, size))
            return self._contents[-1]

    def choose(self, generator):
        with self._lock:
            return self._contents[int(generator.random() * len(self._contents))]


def restart(world, generator):
    generator.choice([world.sick.stop, world.sick.kill9])()
    world.sick.start()
    world.cluster.wait_joined()


def play(context, seed):
    generator = random.Random(seed)
    world = AllPorts(context, 3).start()
    shared = SharedContent(world)
    workers = [Worker(world, f"worker-{number}", generator.random(), shared) for number in range(WORKERS)]
    faults = [generator.choice(("frozen", "hanging")), generator.choice(("filled", "crowded")), "read_only"]
    generator.shuffle(faults)
    with concurrent.futures.ThreadPoolExecutor(WORKERS) as pool:
        def everybody(action):
            for result in [pool.submit(action, worker) for worker in workers]:
                result.result()

        for fault in faults:
            print(f"  {fault}")
            with contextlib.ExitStack() as stack:
                running = [pool.submit(worker.run, STEPS) for worker in workers]
                stack.enter_context(getattr(world.disk, fault)())
                for result in running:
                    result.result()
                wait_state(world.sick, STATES[fault])
                everybody(lambda worker: worker.run(STEPS))
                expect_equal([node.alive_members() for node in world.nodes], [3] * 3, "live members")
                if STATES[fault] == "hung":  # such a process ends only when its disk answers
                    if generator.random() < 0.5:
                        world.sick.process.is_end_expected = True
                        world.sick.process.signal(9)
                        stack.close()
                        world.sick.process.wait(60)
                        world.sick.start()
                        world.cluster.wait_joined()
                elif generator.random() < 0.5:
                    restart(world, generator)
                    everybody(Worker.check_all)
            if generator.random() < 0.5:
                restart(world, generator)
            everybody(Worker.check_all)
    wait_state(world.sick, "healthy")
    layer = world.new_at_origin("layer", 2 * MIB)
    layer.expect_read(world.sick)
    layer.wait_holders(world.peer, 1)


_first, _, _last = os.environ.get("WAGGLE_DISK_SEEDS", "1-30" if IS_SOAK else "1-1").partition("-")
for _seed in range(int(_first), int(_last or _first) + 1):
    case(f"seed {_seed}: every read is right, nothing deleted returns, and the node caches again")(
        functools.wraps(play)(functools.partial(play, seed=_seed)))
