"""The history checker, on histories whose verdict is known."""

import random

from harness.history.checker import check
from harness.runner.cases import case, expect, expect_equal


def operation(op, begin, end, version=None, **fields):
    return {"op": op, "node": "n1", "key": "a/key", "begin": begin, "end": end, "ok": True, "version": version, **fields}


def put(begin, end, version, **fields):
    return operation("put", begin, end, version, **fields)


def delete(begin, end, **fields):
    return operation("delete", begin, end, **fields)


def get(begin, end, version, **fields):
    return operation("get", begin, end, version, **fields)


def listing(begin, end, listed, prefix="a/", **fields):
    return operation("list", begin, end, key=prefix, listed=listed, **fields)


FIRST, SECOND = put(0, 1, 1), put(2, 3, 2)
GOOD = {
    "no operation": [],
    "the initial state": [get(0, 1, None), listing(0, 1, {}), SECOND],
    "the last write": [FIRST, SECOND, get(4, 5, 2, parts=[2, 2]), listing(4, 5, {"a/key": 2})],
    "new, then old, during a write": [FIRST, put(2, 9, 2), get(3, 4, 2), get(5, 6, 1)],
    "either of two concurrent writes": [put(0, 5, 1), SECOND, get(6, 7, 1), get(6, 7, 2)],
    "a slow read": [FIRST, SECOND, put(4, 5, 3), get(1.5, 9, 1), get(1.5, 9, 2)],
    "equal instants": [FIRST, SECOND, get(3, 4, 1), get(1.5, 2, 2), delete(5, 6), get(4, 5, None)],
    "a slow delete": [delete(0, 9), delete(0.5, 1), SECOND, get(10, 11, None)],
    "an unknown write without effect": [FIRST, put(2, 3, 2, ok=False), get(4, 5, 1)],
    "an unknown write with late effect": [put(0, 1, 1, ok=False), SECOND, get(4, 5, 1)],
    "an unknown delete with late effect": [delete(0, 1, ok=False), SECOND, get(4, 5, None)],
    "a refused write": [FIRST, put(2, 3, 2, refused=True), get(4, 5, 1)],
    "failed reads": [FIRST, get(2, 3, None, ok=False), listing(2, 3, {}, ok=False)],
    "other keys": [FIRST, get(2, 3, None, key="a/k"), listing(2, 3, {}, "b/")],
}
BAD = {
    "an overwritten version": ("stale", [FIRST, SECOND, get(4, 5, 1)]),
    "the same beside a slow write": ("stale", [FIRST, SECOND, put(0, 3.5, 3), get(4, 5, 1)]),
    "a deleted version": ("stale", [FIRST, delete(2, 3), get(4, 5, 1)]),
    "the initial state": ("stale", [FIRST, get(2, 3, None)]),
    "an old delete": ("stale", [delete(0, 1), SECOND, get(4, 5, None)]),
    "a later delete": ("stale", [FIRST, get(2, 3, None), delete(4, 5)]),
    "a refused delete": ("stale", [FIRST, delete(2, 3, ok=False, refused=True), get(4, 5, None)]),
    "a refused put": ("refused write", [put(0, 1, 1, ok=False, refused=True), get(2, 3, 1)]),
    "a later put": ("future", [get(0, 1, 2), SECOND]),
    "another key's version": ("never written", [FIRST, get(2, 3, 1, key="b")]),
    "two versions in a response": ("torn", [FIRST, SECOND, get(2, 3, 2, parts=[2, 1])]),
    "a listing without a key": ("stale", [FIRST, listing(2, 3, {})]),
    "a listing with an old version": ("stale", [FIRST, SECOND, listing(4, 5, {"a/key": 1})]),
    "a listing with a deleted key": ("stale", [FIRST, delete(2, 3), listing(4, 5, {"a/key": 1})]),
    "a listing with an unknown key": ("never written", [listing(0, 1, {"a/other": 1})]),
    "a listing of another prefix": ("outside", [FIRST, listing(2, 3, {"a/key": 1}, "b/")]),
}


@case("histories that keep the promise pass")
def _(_context):
    for name, history in GOOD.items():
        expect_equal(check(history) + check(history[::-1]), [], name)


@case("each kind of violation is reported once, with its reason")
def _(_context):
    for name, (reason, history) in BAD.items():
        for found in (check(history), check(history[::-1])):
            expect(len(found) == 1 and reason in found[0], f"{name}: {found}")


@case("20,000 overlapping operations on an atomic store pass, and one stale read among them is found")
def _(_context):
    choices, state, history = random.Random(1), {"a/key": 1}, [FIRST]
    for instant in range(100, 20_100):
        times, key = (instant - choices.uniform(0, 20), instant + choices.uniform(0, 20)), choices.choice(("a/key", "a/other"))
        history.append(choices.choice((put(*times, instant, key=key), delete(*times, key=key),
                                       get(*times, state.get(key), key=key), listing(*times, dict(state)))))
        if history[-1]["op"] == "put":
            state[key] = instant
        elif history[-1]["op"] == "delete":
            state.pop(key, None)
    expect_equal(check(history), [], "violations")
    expect_equal(len(check([*history, get(10_000, 10_001, 1)])), 1, "violations with a stale read")
