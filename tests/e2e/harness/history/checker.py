"""Checks that each key of a history behaves as a regular register. It uses only the standard library.

A history is a list of operations in any order. Each one is a dict:
  op          "put", "delete", "get" (also a HEAD or a range) or "list"
  node, key   strings; the key of a listing is its prefix
  begin, end  seconds on one clock. Operations that share an instant count as concurrent
  ok          false for a failed read, and for a write with unknown outcome, which may take effect at any later time
  refused     optional; true for a write that surely had no effect
  version     of a put, unique; of a get, what it returned, or None for 404
  parts       optional, of a get; the versions seen in its ETag, size, metadata and body
  listed      of a listing; {key: version}

Keys begin absent. A write is superseded by each acknowledged write that began after its own acknowledgement. A read may
return the state of any write that began before the read ended and was not superseded before the read began."""

import bisect
import collections
import dataclasses
import itertools
import math

WRITES = ("put", "delete")


@dataclasses.dataclass(frozen=True)
class Violation:
    operation: dict
    key: str
    reason: str

    def __str__(self):
        return f"{describe(self.operation, self.key)}: {self.reason}"


def describe(operation, key=None):
    """One line. Of a listing, it shows the entry of `key`."""
    words = [f"[{operation['begin']:.4f}, {operation['end']:.4f}]", operation["node"], operation["op"], repr(operation["key"])]
    if operation["op"] == "put":
        words.append(_state(operation["version"]))
    if operation.get("refused"):
        words.append("refused")
    elif not operation["ok"]:
        words.append("failed")
    elif operation["op"] == "get":
        words.append(f"-> {_state(operation['version'])}")
    elif operation["op"] == "list" and key is not None:
        words.append(f"-> {key!r} {_state(operation['listed'].get(key))}")
    return " ".join(words)


def _state(version):
    return "absent" if version is None else f"v{version}"


def _begin(write):
    return write["begin"]


def _acknowledged(write):
    return write["end"] if write["ok"] else math.inf


class _RunningMax:
    """Finds the write with the greatest `rank` among those up to some `time`, in O(log writes). None if there is none."""

    def __init__(self, writes, time, rank):
        writes = sorted(writes, key=time)
        self._times = list(map(time, writes))
        self._best = [None, *itertools.accumulate(writes, lambda best, write: max(best, write, key=rank))]

    def before(self, time):
        return self._best[bisect.bisect_left(self._times, time)]

    def at_or_before(self, time):
        return self._best[bisect.bisect_right(self._times, time)]


class _Register:
    """The writes of one key."""

    def __init__(self, writes=()):
        self._puts = {write["version"]: write for write in writes if write["op"] == "put"}
        if len(self._puts) != sum(write["op"] == "put" for write in writes):
            raise ValueError(f"two puts of {writes[0]['key']!r} have the same version")
        effective = [write for write in writes if not write.get("refused")]
        self._newest = _RunningMax(effective, _acknowledged, _begin)
        self._deletes = _RunningMax([write for write in effective if write["op"] == "delete"], _begin, _acknowledged)

    def objection(self, read, version):
        """Why `read` must not return `version`, or None."""
        if version is None:
            source = self._deletes.at_or_before(read["end"])  # None stands for the initial state
        elif not (source := self._puts.get(version)):
            return "never written to this key"
        elif source.get("refused"):
            return f"from a refused write, {describe(source)}"
        elif source["begin"] > read["end"]:
            return f"from the future, {describe(source)}"
        newest = self._newest.before(read["begin"])
        if newest and (not source or _acknowledged(source) < newest["begin"]):
            return f"stale, superseded by {describe(newest)}"
        return None


def violations(history):
    """Yields each Violation, in the order in which the reads began."""
    writes = collections.defaultdict(list)
    for operation in history:
        if operation["op"] in WRITES:
            writes[operation["key"]].append(operation)
        elif operation["op"] not in ("get", "list"):
            raise ValueError(f"unknown operation {operation['op']!r}")
    registers = collections.defaultdict(_Register, {key: _Register(own) for key, own in writes.items()})
    for read in sorted((operation for operation in history if operation["op"] not in WRITES and operation["ok"]), key=_begin):
        if read["op"] == "list":
            seen = {key: None for key in writes if key.startswith(read["key"])} | read["listed"]
        else:
            seen = {read["key"]: read["version"]}
            if any(part != read["version"] for part in read.get("parts") or ()):
                yield Violation(read, read["key"], f"torn, its parts have the versions {read['parts']}")
        for key, version in seen.items():
            if not key.startswith(read["key"]):
                yield Violation(read, key, "outside the prefix")
            elif reason := registers[key].objection(read, version):
                yield Violation(read, key, reason)


def check(history):
    """One line for each violation. Raises ValueError for a repeated version or an unknown kind of operation."""
    return [str(violation) for violation in violations(history)]
