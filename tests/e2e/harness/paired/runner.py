"""Runs scenarios, each in a process of its own: a seed may need its own network, and must not share an interpreter lock."""

import concurrent.futures
import dataclasses
import json
import os
import pathlib
import random
import sys
import time

from ..mocks.hub_content import Lfs
from ..network.namespace import DNS_ADDRESS, enter_private_network
from ..nodes.activation import Activated
from ..nodes.cluster import HUGGINGFACE_PORT, MIRROR_PORT, ROOT, Cluster, program
from ..runner.process import Scratch, end_in_order, private_net, wait_for
from ..servers.objects import OBJECTS_PORT
from .client import CLIENTS, Failure
from .generator import Read, Traits, draw
from .origin import BUCKET, NAME, Origin, SlowDns

DIRECT_SECONDS_MAX = 12
PREPARE_SECONDS_MAX = 30
SESSION_SECONDS = 1.2  # members open their sessions one second after they have met
FILLER_BLOBS = 4


@dataclasses.dataclass
class Run:
    seconds: float = 0
    failure: str = ""
    fallbacks: int = 0
    requests: int = 0  # at the origin, until the client ended
    origin_bytes: int = 0


@dataclasses.dataclass
class Result:
    seed: int
    scenario: str
    direct: Run
    waggle: Run
    problem: str  # a daemon or the harness broke
    trace: str

    @property
    def outcome(self):
        if self.problem or self.direct.failure.startswith("wrong bytes"):
            return "BROKEN"
        if self.waggle.failure.startswith("wrong bytes"):
            return "WRONG"
        if self.direct.failure:
            return "both-fail" if self.waggle.failure else "direct-fails"
        return "FAILED" if self.waggle.failure else "ok"

    @property
    def is_fault(self):
        return self.outcome in ("BROKEN", "WRONG", "FAILED")

    def __str__(self):
        direct, waggle = self.direct, self.waggle
        notes = {"fallbacks": waggle.fallbacks, "direct": direct.failure, "waggle": waggle.failure, "problem": self.problem}
        return " | ".join([
            f"seed {self.seed} {self.outcome}: {direct.seconds:.2f} -> {waggle.seconds:.2f} s, "
            f"{direct.requests} -> {waggle.requests} requests, {direct.origin_bytes} -> {waggle.origin_bytes} bytes",
            self.scenario, *(f"{name}: {note}" for name, note in notes.items() if note)])


def run_seeds(scratch, seeds, jobs, restarts, patience, log_level="info"):
    """Yields a Result as each seed ends. A run through waggle fails after `patience` seconds."""
    waiting, running = list(dict.fromkeys(seeds)), {}
    env = {"PYTHONPATH": os.path.join(ROOT, "tests", "e2e"), "TMPDIR": scratch.path,
           "WAGGLE_BUILD": os.path.dirname(program("waggled"))}
    while waiting or running:
        while waiting and len(running) < jobs:
            seed = waiting.pop(0)
            path = pathlib.Path(scratch.dir("results"), f"{seed}.json")
            job = json.dumps([seed, restarts, patience, log_level, str(path)])
            running[seed] = scratch.start(f"seed-{seed}", [sys.executable, "-m", __name__, job], env=env), path
        ended = wait_for(lambda: [seed for seed, (child, _) in running.items() if not child.running()],
                         2 * patience + 120, f"one of the seeds {list(running)} ends")
        for seed in ended:
            child, path = running.pop(seed)
            trace = pathlib.Path(child.log).read_text(errors="replace")
            if child.exit_code() == 0:
                scenario, direct, waggle = json.loads(path.read_text())
                yield Result(seed, scenario, Run(**direct), Run(**waggle), "", trace)
            else:
                yield Result(seed, str(draw(seed, restarts)), Run(), Run(), f"exit {child.exit_code()}: {child.tail(1)}", trace)


class _Pair:
    """The two runs of a scenario. The client uses the first node; the last one is the holder. Prints the trace."""

    def __init__(self, scratch, scenario):
        self._scratch, self._scenario = scratch, scenario
        self._address, self._filler_address = f"{private_net()}.200", f"{private_net()}.201"
        self._file = Lfs(random.Random(scenario.seed).randbytes(scenario.size))
        self._dns = self._service = None
        if scenario.traits.dns:
            enter_private_network(scratch)
            pathlib.Path(scratch.dir("namespace"), "resolv.conf").write_text(f"nameserver {DNS_ADDRESS}\n")  # default timeout
            self._dns = SlowDns(scratch, {NAME: [self._address]})

    def run(self, patience, log_level):
        origin = self._new_origin()
        nodes = self._start_nodes(origin, log_level)
        settled_at = time.monotonic() + (SESSION_SECONDS if len(nodes) > 1 else 0)
        if self._scenario.state == "slow-holder":
            self._preload(self._scenario.protocol, origin, nodes[-1])
        elif self._scenario.state == "full-cache":
            self._fill(nodes[0])
        direct = self._measure(self._new_origin(), None, DIRECT_SECONDS_MAX)
        time.sleep(max(settled_at - time.monotonic(), 0))
        if self._dns:
            self._dns.seconds = self._scenario.traits.dns
        # After a direct failure only wrong bytes and crashes count, so a long wait would show nothing.
        waggle = self._measure(origin, nodes[0], min(patience, direct.seconds + 3) if direct.failure else patience)
        for node in nodes:
            if not node.process.running():
                raise AssertionError(f"{node.name} ended with {node.process.exit_code()}")
        return direct, waggle

    def _new_origin(self):
        return Origin(self._scratch, self._address, self._scenario.protocol, self._file, self._scenario.traits)

    def _start_nodes(self, origin, log_level):
        scenario = self._scenario
        cluster = Cluster(self._scratch, origin, scenario.nodes, config={
            "upstream": {"allow_local": [NAME, self._address, self._filler_address]},
            "huggingface": {"endpoint": origin.endpoint}, "objects": {"buckets": {BUCKET: {"endpoint": origin.endpoint}}},
            "cache": {"min_free": "64MiB"}, "log": {"level": log_level}})
        first, *others = cluster.nodes
        if scenario.state == "slow-holder":
            others[-1].change_config({"transfer": {"max_upload": scenario.amount}})
        elif scenario.state == "full-cache":
            first.change_config({"cache": {"max_bytes": scenario.amount}})
        elif scenario.state == "restarting":
            self._service = Activated(self._scratch, first, (MIRROR_PORT, HUGGINGFACE_PORT, OBJECTS_PORT))
        for node in cluster.nodes:
            (self._service if self._service and node is first else node).start()
            self._scratch.defer(lambda node=node: print(f"--- log of {node.name}\n{node.log()}", end="", flush=True))
            wait_for(node.alive, PREPARE_SECONDS_MAX, f"{node.name} listens")
        cluster.wait_joined()
        return cluster.nodes

    @staticmethod
    def _preload(protocol, origin, node):
        try:
            CLIENTS[protocol](origin, node, PREPARE_SECONDS_MAX).run([Read()], 1)
        except Failure as failure:
            print("--- origin, while preloading", *origin.log, sep="\n")
            raise AssertionError(f"preloading {node.name}: {failure}") from None

    def _fill(self, node):
        """From other origins, so that the node learns nothing about the scenario's."""
        for number in range(FILLER_BLOBS):
            file = Lfs(bytes([number]) * (self._scenario.amount // FILLER_BLOBS * 19 // 20))
            self._preload("digest-url", Origin(self._scratch, self._filler_address, "digest-url", file, Traits()), node)

    def _measure(self, origin, node, patience):
        scenario, run = self._scenario, Run()
        client = CLIENTS[scenario.protocol](origin, node, patience)

        def read():
            try:
                client.run(scenario.reads, scenario.workers)
            except Failure as failure:
                run.failure = str(failure)
            run.seconds, run.fallbacks = time.monotonic() - origin.began, client.fallbacks
            run.requests, run.origin_bytes = len(origin.log), sum(exchange.sent for exchange in origin.log)

        now = time.time()
        print(f"--- {'through waggle' if node else 'direct'}, from {time.strftime('%H:%M', time.gmtime(now))}:{now % 60:06.3f}")
        origin.begin(scenario.traits)
        reading = concurrent.futures.ThreadPoolExecutor(1).submit(read)
        if node and self._service:
            wait_for(lambda: reading.done() or client.received >= scenario.amount, 2 * patience, "the client reads", every=0.005)
            print(f"SIGTERM at {time.monotonic() - origin.began:.3f}")
            if code := node.terminate(PREPARE_SECONDS_MAX):
                raise AssertionError(f"{node.name} exited with {code} after SIGTERM")
            self._service.start().wait_ready()
        reading.result()
        print("origin (start, end, request):", *origin.log, "client:", *client.log, sep="\n")
        return run


def _main(seed, restarts, patience, log_level, result_path):
    end_in_order()
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        del os.environ[name]
    scenario = draw(seed, restarts)
    if os.geteuid() != 0:  # a name server needs namespaces
        scenario = dataclasses.replace(scenario, traits=dataclasses.replace(scenario.traits, dns=0))
    with Scratch("seed-") as scratch:
        direct, waggle = _Pair(scratch, scenario).run(patience, log_level)
    pathlib.Path(result_path).write_text(json.dumps([str(scenario), vars(direct), vars(waggle)]))


if __name__ == "__main__":
    _main(*json.loads(sys.argv[1]))
