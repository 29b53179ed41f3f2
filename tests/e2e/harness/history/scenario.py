"""One seeded run: three nodes under load go through a plan of faults."""

import concurrent.futures
import contextlib
import dataclasses
import math
import random
import time

from .recorder import Recorder
from .testbed import CLOSE, UNAVAILABLE, Testbed, frozen
from .workload import QUIET, SIZES, load, read_key

REVALIDATES = (0, "1s", "5m", "never")
FAULTS = ("restart", "kill", "join", "short_freeze", "freeze", "long_freeze", "outage", "restart_in_outage", "thaw_in_outage",
          "kill_writer", "join", "short_freeze")
STORE = "store"
CALM_SECONDS = 0.7
# A frozen reader can hold a lock in MinIO, so a freeze does not wait for writes without limit.
FROZEN_WRITE_SECONDS_MAX = 8


def revalidate_of(seed):
    return REVALIDATES[(seed - 1) % len(REVALIDATES)]


def plan_of(seed):
    """Seeds 1 to 4 share out all FAULTS, as do 5 to 8, and so on."""
    group, place = divmod(seed - 1, len(REVALIDATES))
    return random.Random(group).sample(FAULTS, len(FAULTS))[place::len(REVALIDATES)]


@dataclasses.dataclass
class Disturbance:
    target: str  # a node's name, or STORE
    what: str
    begin: float
    end: float = math.inf


class Scenario:
    """Each of FAULTS is a method that takes the affected node and another one."""

    def __init__(self, context, seed, programs=()):
        """`programs`: the waggled of the first nodes, if it is not this tree's."""
        self.seed, self.disturbances, self.plan = seed, [], plan_of(seed)
        self._testbed = Testbed(context, 3, revalidate=revalidate_of(seed), stale_if_error="1h")
        for node, path in zip(self._testbed.nodes, programs, strict=False):
            node.waggled = path
        self._testbed.start()
        self._joiner = self._testbed.cluster.add()
        self.recorder = Recorder(self._testbed)
        self._choices, delays = random.Random(seed), random.Random(seed)
        self._pool, self._tasks = concurrent.futures.ThreadPoolExecutor(64), []
        # Late responses let writes overtake reads that are under way.
        self._testbed.relay.before_response = lambda request: time.sleep(delays.choice((0, 0, 0, 0.01, 0.08)))

    def run(self):
        testbed, nodes = self._testbed, self._testbed.nodes
        for key, sizes in SIZES.items():
            self._choices.choice((self.recorder.put, self.recorder.put_parts))(self._choices.choice(nodes), key, sizes[0])
        testbed.cache(testbed.clients, QUIET)
        with self._pool, load(self.recorder, self.seed, nodes, nodes):
            self._finish(self._read_quiet(*nodes))
            for fault in self.plan:
                time.sleep(CALM_SECONDS)
                getattr(self, fault)(*self._choices.sample(nodes, 2))
                self._finish(self._tasks)
                self._finish(self._read_quiet(*nodes))
        for node in nodes:
            for key in SIZES:
                read_key(self.recorder, self._choices, node, key)
            self.recorder.list(node, "data/")
        # A node must not stay correct by giving up its cache for good.
        self.recorder.put(nodes[0], "last", 100)
        testbed.cache(testbed.clients, ["last"])

    def restart(self, node, other):
        with self._disturbed(node, "SIGTERM"):
            node.stop()
            self._finish(self._write_quiet(other))
            node.start()

    def kill(self, node, other):
        with self._disturbed(node, "kill -9"):
            node.kill9()
            self._finish(self._write_quiet(other))
            node.start()

    def kill_writer(self, node, _other):
        self._finish(self._write_quiet(node))
        with self._disturbed(node, "kill -9 after its writes"):
            node.kill9()
            node.start()

    def join(self, _node, other):
        joiner, nodes = self._joiner, self._testbed.nodes
        with contextlib.ExitStack() as clients:
            with self._disturbed(joiner, "joins"):
                clients.enter_context(load(self.recorder, self.seed, [joiner], nodes))
                joiner.start()
            for writer in (other, joiner):
                self._finish(self._read_quiet(joiner, *nodes))
                self._finish(self._write_quiet(writer))
        with self._disturbed(joiner, "leaves"):
            joiner.stop()

    def short_freeze(self, node, other):
        with self._disturbed(node, "frozen briefly"), frozen(node):
            self._write_quiet(other)
            time.sleep(self._choices.uniform(0.1, 0.8))
            self._queue_requests(node)

    def freeze(self, node, other):
        with self._disturbed(node, "frozen for a write"), frozen(node):
            concurrent.futures.wait(self._write_quiet(other), FROZEN_WRITE_SECONDS_MAX)
            self._queue_requests(node)

    def long_freeze(self, node, other):
        with self._disturbed(node, "frozen until faulty"), frozen(node):
            self._testbed.wait_members([member for member in self._testbed.nodes if member is not node])
            concurrent.futures.wait(self._write_quiet(other), FROZEN_WRITE_SECONDS_MAX)
            self._queue_requests(node)

    def outage(self, _node, other):
        self._finish(self._write_quiet(other))
        with self._store_down():
            pass

    def restart_in_outage(self, node, other):
        with self._disturbed(node, "SIGTERM"):
            node.stop()
            self._finish(self._write_quiet(other))
            with self._store_down():
                node.start()
                self._testbed.wait_members()

    def thaw_in_outage(self, node, other):
        with self._disturbed(node, "frozen for a write"), contextlib.ExitStack() as outage, frozen(node):
            concurrent.futures.wait(self._write_quiet(other), FROZEN_WRITE_SECONDS_MAX)
            outage.enter_context(self._store_down())
            self._queue_requests(node)

    @contextlib.contextmanager
    def _noted(self, target, what):
        self.disturbances.append(disturbance := Disturbance(target, what, self.recorder.now()))
        yield
        disturbance.end = self.recorder.now()

    @contextlib.contextmanager
    def _disturbed(self, node, what):
        with self._noted(node.name, what):
            yield
            self._testbed.wait_members()

    @contextlib.contextmanager
    def _store_down(self):
        """After the block, the outage lasts longer than the nodes' retries, so that they fall back on their caches."""
        failure = self._choices.choice((CLOSE, UNAVAILABLE))
        with self._noted(STORE, "closes connections" if failure == CLOSE else "answers 503"), self._testbed.outage(failure):
            yield
            self._read_quiet(*self._testbed.nodes)
            time.sleep(self._choices.uniform(1.2, 2))

    def _begin(self, *call):
        self._tasks.append(self._pool.submit(*call))
        return self._tasks[-1]

    @staticmethod
    def _finish(tasks):
        for task in tasks:
            task.result()

    def _write_quiet(self, node):
        return [self._begin(self.recorder.delete, node, key) if self._choices.random() < 0.25 else
                self._begin(self.recorder.put, node, key, self._choices.choice(QUIET[key]))
                for key in self._choices.sample(list(QUIET), 2)]

    def _read_quiet(self, *nodes):
        return [*(self._begin(self.recorder.get, node, key) for node in nodes for key in QUIET),
                *(self._begin(self.recorder.list, node, "data/quiet/") for node in nodes)]

    def _queue_requests(self, node):
        """The kernel accepts them for a frozen node, which finds them as soon as it runs."""
        self._read_quiet(node)
        self._begin(self.recorder.put, node, "data/rare/small", SIZES["data/rare/small"][0])
        time.sleep(0.1)
