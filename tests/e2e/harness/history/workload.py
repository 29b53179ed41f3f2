"""Paced clients that read and write random keys. A seed fixes each client's choices, but not how the clients interleave."""

import concurrent.futures
import contextlib
import random
import threading

from ..datasets.meter import KIB
from ..origins.image import MIB

SMALL, MEDIUM, LARGE = 2 * KIB, 300 * KIB, 8 * MIB + 300 * KIB  # a record, one segment, two segments
# {key: the sizes of its versions}
HOT = {"data/hot/small": [SMALL], "data/hot/medium": [MEDIUM], "data/hot/mixed": [SMALL, MEDIUM]}
RARE = {"data/rare/small": [SMALL], "data/rare/medium": [MEDIUM], "data/rare/large": [LARGE]}
# Only faults write these, so that no later write repairs a node that has missed one.
QUIET = {"data/quiet/small": [SMALL], "data/quiet/medium": [MEDIUM], "data/quiet/mixed": [SMALL, MEDIUM]}
SIZES = HOT | RARE | QUIET
PREFIXES = ("data/", "data/hot/", "data/rare/", "data/quiet/", "data/hot/m")
READ_PAUSE, WRITE_PAUSE = 0.08, 0.3  # mean seconds


def read_key(recorder, choices, node, key):
    size = min(SIZES[key])
    first = choices.randrange(size // KIB) * KIB
    reads = {("GET", ""): 0.3 if size == LARGE else 6, ("HEAD", ""): 2, ("GET", f"{first}-{first + KIB - 1}"): 1,
             ("GET", f"-{KIB}"): 1, ("GET", f"{max(size - MEDIUM - KIB, KIB)}-"): 1}  # the last one spans two segments
    recorder.get(node, key, *choices.choices(list(reads), reads.values())[0])


def _read(recorder, choices, node):
    if choices.random() < 0.15:
        recorder.list(node, choices.choice(PREFIXES))
    else:
        read_key(recorder, choices, node, choices.choice([*HOT, *SIZES]))


def _write(recorder, choices, node):
    key = choices.choice(list(RARE if choices.random() < 0.1 else HOT))
    puts = {recorder.put: 8, recorder.put_parts: 2, recorder.copy: 2, recorder.put_half: 1, recorder.put_without_waiting: 1,
            recorder.put_with_lost_response: 1, recorder.put_with_bad_condition: 1}
    if (draw := choices.random()) < 0.1:
        recorder.delete(node, key)
    elif draw < 0.15:
        recorder.delete_batch(node, sorted({key, *choices.sample(list(HOT), 2)}))
    else:
        choices.choices(list(puts), puts.values())[0](node, key, choices.choice(SIZES[key]))
    return key


@contextlib.contextmanager
def load(recorder, seed, nodes, witnesses):
    """Two readers and a writer use each of `nodes`, also while it is down. One of `witnesses` reads each write at once."""
    has_ended = threading.Event()

    def reader(node, choices):
        while not has_ended.wait(choices.expovariate(1 / READ_PAUSE)):
            _read(recorder, choices, node)

    def writer(node, choices):
        while not has_ended.wait(choices.expovariate(1 / WRITE_PAUSE)):
            key = _write(recorder, choices, node)
            # The witness may be frozen, so the writer does not wait for it.
            checks.append(pool.submit(read_key, recorder, random.Random(choices.random()), choices.choice(witnesses), key))

    checks = []
    with concurrent.futures.ThreadPoolExecutor(64) as pool:
        clients = [pool.submit(client, node, random.Random(f"{seed} {node.name} {number}"))
                   for node in nodes for number, client in enumerate((reader, reader, writer))]
        try:
            yield
        finally:
            has_ended.set()
            concurrent.futures.wait(clients)
    for task in clients + checks:
        task.result()
