"""Runs the scenarios of troubles.py, each in a process and a network of its own, and judges them."""

import concurrent.futures
import contextlib
import dataclasses
import json
import os
import pathlib
import sys
import time

from ..clients.hub_clients import OLD_XET, HubClient
from ..network.namespace import isolate_process
from ..nodes.cluster import ROOT, Cluster, merged, program
from ..operations.commands import restart
from ..runner.cases import expect, expect_equal
from ..runner.process import Scratch, Timeout, end_in_order, wait_for
from ..servers.objects import tool
from .real_clients import Client, warm_directory
from .troubled_origins import MAIN, Content, collection_of, new_origin
from .troubles import REFUSALS, Download, Troubles, draw

RUN_SECONDS_MAX = 60  # and LATE_FACTOR times the delay of a late first byte
LATE_FACTOR = 4
SEED_SECONDS_MAX = 420
SECONDS_AFTER_DIRECT_FAILURE = 8  # only wrong bytes count then, so a longer wait would show little
REVALIDATE_SECONDS = 1.2  # after this, a node has to ask its origin again
CANCEL_AT_BYTES = 2_000_000
QUIET_SECONDS = 1.5


@dataclasses.dataclass
class Run:
    seconds: float = 0
    failure: str = ""
    unwanted_bytes: int = 0  # sent after the cancellation, of files that only the cancelled client wanted
    unwanted_rest: int = 0  # what those files lacked at the cancellation


@dataclasses.dataclass
class Result:
    seed: int
    outcome: str  # in capitals if it is a fault
    summary: str
    trace: str = ""

    @property
    def is_fault(self):
        return self.outcome.isupper()

    def __str__(self):
        return f"seed {self.seed} {self.outcome}: {draw(self.seed)} | {self.summary}"


def run_seeds(scratch, seeds, jobs, log_level="info"):
    """Yields a Result as each seed ends."""
    tool("python")  # these skip a case if a client is not installed
    HubClient(scratch, OLD_XET, "")
    waiting, running = list(dict.fromkeys(seeds)), {}
    env = {"PYTHONPATH": os.path.join(ROOT, "tests", "e2e"), "TMPDIR": scratch.path,
           "WAGGLE_BUILD": os.path.abspath(os.path.dirname(program("waggled")))}

    def ended():
        return [seed for seed, (child, _, end) in running.items() if not child.running() or time.monotonic() > end]

    while waiting or running:
        while waiting and len(running) < jobs:
            seed = waiting.pop(0)
            path = pathlib.Path(scratch.dir("results"), f"{seed}.json")
            child = scratch.start(f"seed-{seed}", [sys.executable, "-m", __name__, seed, log_level, path], env=env)
            running[seed] = child, path, time.monotonic() + SEED_SECONDS_MAX
        for seed in wait_for(ended, 2 * SEED_SECONDS_MAX, "a seed ends", every=0.1):
            child, path, _ = running.pop(seed)
            code = child.stop()
            verdict = ("BROKEN", f"exit {code}: {child.tail(1)}") if code else json.loads(path.read_text())
            yield Result(seed, *verdict, pathlib.Path(child.log).read_text(errors="replace"))


class _Pair:
    """The direct run, the run through the first node, and the repeats. Prints the trace."""

    def __init__(self, scratch, scenario):
        self._scratch, self._scenario = scratch, scenario
        content = Content(scenario.seed, scenario.sizes)
        self._direct_origin, self._origin = (new_origin(scratch, scenario.protocol, content, scenario.has_tokens)
                                             for _ in range(2))
        self._began, self._direct_failed_at, self._met_only_by_nodes = time.monotonic(), None, []

    def run(self, log_level):
        """(outcome, summary)"""
        self._scratch.defer(lambda: print("--- origin of the direct run", *self._direct_origin.log,
                                          "--- origin of the nodes", *self._origin.log, sep="\n", flush=True))
        nodes = self._start_nodes(log_level)
        self._preload(nodes)
        pending = concurrent.futures.ThreadPoolExecutor(1).submit(self._measure, self._direct_origin, None)
        waggle = self._measure(self._origin, nodes[0])
        direct = pending.result()
        outcome = self._compare(direct, waggle)
        repeat = self._repeat(nodes)
        for node in nodes:
            expect(node.process.running(), f"{node.name} ended with {node.process.exit_code()}")
        if repeat:
            outcome = f"{outcome}+REPEAT" if outcome.isupper() else "REPEAT"
        unmet = " ".join(str(stray) for stray in self._met_only_by_nodes)
        notes = {"direct": direct.failure, "waggle": waggle.failure, "only the nodes met": unmet, "repeat": repeat,
                 "unwanted bytes": waggle.unwanted_rest and
                 f"{direct.unwanted_bytes} -> {waggle.unwanted_bytes} of {waggle.unwanted_rest}"}
        return outcome, " | ".join([f"{direct.seconds:.1f} -> {waggle.seconds:.1f} s",
                                    *(f"{name}: {note}" for name, note in notes.items() if note)])

    def _compare(self, direct, waggle):
        self._met_only_by_nodes = [stray for stray in self._origin.met if stray not in self._direct_origin.met]
        if waggle.failure.startswith("wrong bytes") and not direct.failure.startswith("wrong bytes"):
            return "WRONG"
        if waggle.unwanted_bytes > direct.unwanted_bytes + waggle.unwanted_rest / 2:
            return "WASTED"
        if direct.failure:
            return "both-fail" if waggle.failure else "direct-fails"
        if not waggle.failure:
            return "ok"
        # A refusal that is repeated for seconds cannot be told from a real one, and the direct run was spared it.
        return "refused" if any(stray.status in REFUSALS and stray.seconds for stray in self._met_only_by_nodes) else "FAILED"

    def _start_nodes(self, log_level):
        config = {"cache": {"min_free": "64MiB"}, "log": {"level": log_level},
                  "cluster": {"warm_directories": [warm_directory(self._scratch)]}}
        cluster = Cluster(self._scratch, self._origin.server, self._scenario.nodes, config=merged(self._origin.config(), config))
        for node in cluster.start().nodes:
            self._scratch.defer(lambda node=node: print(f"--- log of {node.name}\n{node.log()}", end="", flush=True))
        return cluster.nodes

    def _preload(self, nodes):
        if not self._scenario.cached:
            return
        what, way, index = self._scenario.cached
        if way == "read":
            self._origin.read(nodes[index], what)
        else:
            download = dataclasses.replace(self._scenario.repeats[0][1] if way == "repeat" else Download("warm"), what=what)
            expect_equal(self._download(self._origin, nodes[index], download), "", "the failure of the preload")
        time.sleep(REVALIDATE_SECONDS)

    def _measure(self, origin, node):
        scenario, run, began = self._scenario, Run(), time.monotonic()
        late = scenario.troubles.late
        origin.begin(scenario.troubles)
        if scenario.is_cancelled:
            self._cancel(origin, node)
        before = origin.sent.copy()
        run.failure = self._download(origin, node, scenario.download, late.seconds if late else 0, is_compared=True)
        run.seconds = time.monotonic() - began
        if run.failure and not node:
            self._direct_failed_at = time.monotonic()
        if scenario.is_cancelled:
            self._wait_until_quiet(origin)
            what = scenario.download.what
            for name, body in origin.content.files[MAIN].items():
                if collection_of(what) != MAIN or name not in origin.expected(what):
                    run.unwanted_bytes += origin.sent[MAIN, name] - before[MAIN, name]
                    run.unwanted_rest += max(0, len(body) - before[MAIN, name])
        return run

    def _cancel(self, origin, node):
        enough = origin.sent.total() + CANCEL_AT_BYTES
        client = Client(self._scratch, origin, node, dataclasses.replace(self._scenario.download, what="all", is_by_file=False))
        with contextlib.suppress(Timeout):
            wait_for(lambda: origin.sent.copy().total() >= enough or not client.process.running(), RUN_SECONDS_MAX, "bytes")
        client.cancel()
        self._note(node, "cancelled", client)

    @staticmethod
    def _wait_until_quiet(origin):
        """The content is finite, so this ends unless the nodes fetch it again and again."""
        total, end = -1, time.monotonic() + RUN_SECONDS_MAX
        while total != (total := origin.sent.copy().total()) and time.monotonic() < end:
            time.sleep(QUIET_SECONDS)

    def _download(self, origin, node, download, late_seconds=0, is_compared=False):
        """The failure, or ""."""
        client, began = Client(self._scratch, origin, node, download, late_seconds > 0), time.monotonic()

        def is_over():
            end = began + RUN_SECONDS_MAX + LATE_FACTOR * late_seconds
            if is_compared and self._direct_failed_at:
                end = min(end, max(began, self._direct_failed_at) + SECONDS_AFTER_DIRECT_FAILURE)
            return not client.process.running() or time.monotonic() > end

        wait_for(is_over, SEED_SECONDS_MAX, "the client ends", every=0.05)
        if client.process.running():
            failure = f"still running after {time.monotonic() - began:.0f} s"
            client.cancel()
        else:
            failure = client.failure()
        self._note(node, f"{download}: {failure or 'ok'}", client)
        return failure

    def _note(self, node, text, client):
        print(f"--- {time.monotonic() - self._began:.3f} ({time.strftime('%H:%M:%S', time.gmtime())}) "
              f"{node.name if node else 'direct'}: {text}\n{client.process.tail(8)}", flush=True)

    def _repeat(self, nodes):
        """The first failure, or ""."""
        self._origin.begin(Troubles())
        time.sleep(max(self._origin.named_time - time.monotonic(), 0) + REVALIDATE_SECONDS)
        if self._scenario.restarts:
            restart(nodes)
        for index, download in self._scenario.repeats:
            if failure := self._download(self._origin, nodes[index], download):
                return f"{download} on {nodes[index].name}: {failure}"
        return ""


def _main(seed, log_level, result_path):
    end_in_order()
    isolate_process()
    for name in [name for name in os.environ if name.lower().endswith("_proxy") or name.startswith(("HF_", "HUGGING_"))]:
        del os.environ[name]
    with Scratch("seed-") as scratch:
        verdict = _Pair(scratch, draw(int(seed))).run(log_level)
    pathlib.Path(result_path).write_text(json.dumps(verdict))


if __name__ == "__main__":
    _main(*sys.argv[1:])
