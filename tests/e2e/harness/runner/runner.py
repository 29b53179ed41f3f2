"""Runs cases side by side, each in a process and in namespaces of its own."""

import collections
import dataclasses
import multiprocessing.connection
import os
import re
import signal
import sys
import tempfile
import time
import traceback

from ..network.namespace import isolate_process
from ..nodes.cluster import ROOT
from .cases import Context, ExcessTraffic, Skip
from .needs import needs_programs
from .process import Scratch, die_with_parent, poison_freed_memory

TRIES_MAX = 3


@dataclasses.dataclass
class Result:
    name: str
    status: str  # passed, skipped, failed, or repeated if another try follows
    seconds: float
    reason: str
    output: str
    retries: int  # the tries before this one


def _outcome(name, function, seconds_max, may_repeat):
    """(status, reason)"""
    def too_long(_number, _frame):
        raise AssertionError(f"still running after {seconds_max} s")

    logs = os.path.join("build", "e2e-logs", re.sub(r"[^a-z0-9]+", "-", name.lower()).strip("-"))
    signal.signal(signal.SIGALRM, too_long)
    signal.alarm(seconds_max)
    try:
        with Scratch("waggle-e2e-", keep_logs_in=os.path.join(ROOT, logs)) as scratch:
            try:
                function(Context(scratch))
            except FileNotFoundError as error:
                needs_programs(error.filename)
                raise
            finally:
                signal.alarm(0)
    except Skip as reason:
        return "skipped", str(reason)
    except Exception as error:
        frames = traceback.extract_tb(error.__traceback__)
        place = next((frame for frame in reversed(frames) if "/cases/" in frame.filename), frames[-1])
        return ("repeated" if may_repeat and isinstance(error, ExcessTraffic) else "failed",
                f"{os.path.relpath(place.filename, ROOT)}:{place.lineno}: {str(error) or type(error).__name__}\n  logs: {logs}")
    return "passed", ""


class _Try:
    """One run of a case in a child process."""

    def __init__(self, name, function, number=1):
        self._name, self._function, self._number = name, function, number
        self.is_alone = number > 1 or getattr(function, "runs_alone", False)

    def again(self):
        return _Try(self._name, self._function, self._number + 1)

    def start(self, seconds_max):
        self._began = time.monotonic()
        self._output = tempfile.TemporaryFile("w+", errors="replace")  # noqa: SIM115  finish() closes it
        self._report, sender = multiprocessing.Pipe(duplex=False)
        self._child = multiprocessing.get_context("fork").Process(target=self._run, args=(sender, seconds_max))
        self._child.start()
        sender.close()
        return self

    def _run(self, sender, seconds_max):
        os.setpgid(0, 0)  # Ctrl-C reaches the case once, through stop(), so its clean-up is not interrupted
        die_with_parent(signal.SIGTERM)
        poison_freed_memory()
        os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
        for stream in (sys.stdout, sys.stderr):
            os.dup2(self._output.fileno(), stream.fileno())
        try:
            if not getattr(self._function, "uses_host_network", False):
                isolate_process()
            sender.send(_outcome(self._name, self._function, seconds_max, self._number < TRIES_MAX))
        except Exception:
            traceback.print_exc()
        finally:
            sys.stdout.flush()
            os._exit(0)  # without waiting for threads that the case has left

    def fileno(self):
        """Becomes readable when the case has ended."""
        return self._report.fileno()

    def stop(self):
        self._child.terminate()

    def finish(self):
        with self._report, self._output:
            try:
                status, reason = self._report.recv()
            except EOFError:
                status, reason = "failed", "the case's process ended without a result"
            self._child.join()
            self._output.seek(0)
            return Result(self._name, status, time.monotonic() - self._began, reason, self._output.read(), self._number - 1)


def run_cases(cases, jobs, seconds_max):
    """Yields a Result as each try ends. `cases`: (name, function) pairs. Those that run alone come last."""
    waiting = collections.deque(sorted((_Try(*entry) for entry in cases), key=lambda entry: entry.is_alone))
    running = []
    try:
        while waiting or running:
            while waiting and len(running) < (1 if waiting[0].is_alone else jobs):
                running.append(waiting.popleft().start(seconds_max))
            for ended in multiprocessing.connection.wait(running):
                running.remove(ended)
                result = ended.finish()
                if result.status == "repeated":
                    waiting.append(ended.again())
                yield result
    finally:
        for entry in running:
            entry.stop()
        for entry in running:
            entry.finish()
