"""One seeded run in which the nodes are idle before each write and read, so that they hold no leases."""

import time

from .scenario import Scenario
from .workload import QUIET

PAUSE_SECONDS = 24  # a node renews its leases for 20 s, and they last 2 s
STEPS = ("write", "write_and_die", "write_beside_frozen", "write_before_outage", "write_beside_reader", "write_during_restart")


class PausedScenario(Scenario):
    """Each of STEPS is a method that takes the writer and another node."""

    def __init__(self, context, seed, step_count, **options):
        super().__init__(context, seed, **options)
        self.plan = [STEPS[(seed * step_count + number) % len(STEPS)] for number in range(step_count)]

    def run(self):
        testbed, nodes = self._testbed, self._testbed.nodes
        with self._pool:
            for step in self.plan:
                for key, sizes in QUIET.items():
                    self.recorder.put(self._choices.choice(nodes), key, sizes[0])
                testbed.cache(testbed.clients, QUIET)
                self._finish(self._read_quiet(*nodes))
                getattr(self, step)(*self._choices.sample(nodes, 2))
                self._finish(self._tasks)
                self._finish(self._read_quiet(*nodes))

    def _pause_and_write(self, writer):
        time.sleep(PAUSE_SECONDS)
        self._finish(self._write_quiet(writer))

    def write(self, writer, _other):
        self._pause_and_write(writer)

    def write_and_die(self, writer, _other):
        self._pause_and_write(writer)
        with self._disturbed(writer, "kill -9 after its writes"):
            writer.kill9()
            others = [node for node in self._testbed.nodes if node is not writer]
            self._testbed.wait_members(others)
            self._finish(self._read_quiet(*others))
            writer.start()

    def write_beside_frozen(self, writer, other):
        time.sleep(PAUSE_SECONDS)
        self.freeze(other, writer)

    def write_before_outage(self, writer, _other):
        self._pause_and_write(writer)
        with self._store_down():
            pass

    def write_beside_reader(self, writer, other):
        for _ in range(PAUSE_SECONDS):
            self._finish(self._read_quiet(other))
            time.sleep(1)
        self._finish(self._write_quiet(writer))

    def write_during_restart(self, writer, other):
        time.sleep(PAUSE_SECONDS)
        self.kill(other, writer)
