"""Judges a Scenario that has run, and explains what went wrong."""

import collections
import json
import os

from ..runner.cases import expect
from .checker import WRITES, Violation, describe, violations
from .scenario import STORE, revalidate_of

EXAMPLES_PER_KIND = 2


def _overlaps(operation, begin, end):
    return operation["begin"] <= end and begin <= operation["end"]


def _may_fail(operation, history, disturbances):
    for disturbance in disturbances:
        end = disturbance.end
        if disturbance.target == STORE:  # a read can share the request of an earlier read
            end = max([end, *(other["end"] for other in history
                              if other["key"] == operation["key"] and other["begin"] <= disturbance.end)])
        if disturbance.target in (STORE, operation["node"]) and _overlaps(operation, disturbance.begin, end):
            return True
    # A node cuts a response if the store no longer has the version with which it began.
    return operation["op"] == "get" and operation["is_cut"] and any(
        write["op"] in WRITES and write["key"] == operation["key"] and not write.get("refused")
        and _overlaps(operation, write["begin"], write["end"] if write["ok"] else operation["end"]) for write in history)


def problems(scenario):
    """The violations of consistency, and the failures that no fault explains."""
    history = scenario.recorder.history
    return [*violations(history),
            *(Violation(operation, operation["key"], f"unexplained failure, {operation['error']}") for operation in history
              if "error" in operation and not _may_fail(operation, history, scenario.disturbances))]


def _surroundings(problem, history):
    """Lines for the last writes and reads of the key, and the next operations."""
    related = sorted((operation for operation in history if problem.key.startswith(operation["key"])),
                     key=lambda operation: operation["begin"])
    at = next((at for at, operation in enumerate(related) if operation is problem.operation), 0)
    writes = [index for index in range(at) if related[index]["op"] in WRITES][-4:]
    return [f"  {'>' if index == at else ' '} {describe(operation, problem.key)} ({operation['how']})"
            for index, operation in enumerate(related) if index in writes or at - 4 <= index <= at + 2]


def fault_report(scenario):
    return "\n".join([f"  seed {scenario.seed}, revalidate {revalidate_of(scenario.seed)}: {', '.join(scenario.plan)}",
                      *(f"    [{each.begin:.4f}, {each.end:.4f}] {each.target}: {each.what}" for each in scenario.disturbances)])


def problem_report(found, history):
    kinds = collections.defaultdict(list)
    for problem in found:
        kinds[f"{problem.operation['op']}: {problem.reason.partition(',')[0]}"].append(problem)
    lines = [f"of {len(history)} operations, " + "; ".join(f"{len(own)} x {kind}" for kind, own in kinds.items())]
    for own in kinds.values():
        for problem in own[:EXAMPLES_PER_KIND]:
            lines += [str(problem), *_surroundings(problem, history)]
    return "\n  ".join(lines)


def check(context, scenario):
    """Runs the scenario, and fails if its history has problems. The history then stays with the logs."""
    history = scenario.recorder.history
    try:
        scenario.run()
        found = problems(scenario)
        expect(not found, problem_report(found, history))
        expect(any(operation.get("is_hit") for operation in history), "no read came from the cache")
    except Exception:
        print(fault_report(scenario))
        with open(os.path.join(context.scratch.dir("logs"), "history.json"), "w") as file:
            json.dump(history, file)
        raise
