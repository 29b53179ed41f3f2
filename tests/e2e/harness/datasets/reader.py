"""Reads the objects of a synthetic dataset over kept connections, with little CPU time, and checks every body."""

import asyncio
import functools
import re
import time

from ..runner.cases import expect, expect_equal
from ..servers.objects import BACKED, OBJECTS_PORT

PROBE_PAUSES = (0, 0.1, 0.2, 0.5, 1, 2, 4, 8)  # seconds


class _Connection(asyncio.Protocol):
    """Takes one number after the other from `numbers`, an iterator that it shares with other connections."""

    _LENGTH = re.compile(rb"\r\ncontent-length: *(\d+)", re.IGNORECASE)

    def __init__(self, host, dataset, numbers):
        self._host, self._dataset, self._numbers = host, dataset, numbers
        self.failure = asyncio.get_running_loop().create_future()  # a message, or None when all is read

    def connection_made(self, transport):
        self._transport = transport
        self._ask()

    def _ask(self):
        self._number, self._head, self._received = next(self._numbers, None), None, bytearray()
        if self._number is None:
            return self._end(None)
        self._transport.write(f"GET /{BACKED}/{self._dataset.key(self._number)} HTTP/1.1\r\nHost: {self._host}\r\n\r\n".encode())

    def data_received(self, data):
        self._received += data
        if self._head is None:
            if (end := self._received.find(b"\r\n\r\n")) < 0:
                return
            self._head = bytes(self._received[:end])
            del self._received[:end + 4]
            length = self._LENGTH.search(self._head)
            if not self._head.startswith(b"HTTP/1.1 200") or not length or int(length[1]) != self._dataset.size:
                return self._end(f"the response is {self._head!r} {bytes(self._received[:300])!r}")
        if len(self._received) < self._dataset.size:
            return
        if self._received != self._dataset.content(self._number):
            return self._end("wrong bytes")
        self._ask()

    def connection_lost(self, _error):
        self._end("the connection was closed")

    def _end(self, failure):
        if not self.failure.done():
            self.failure.set_result(failure and f"{self._host}: {self._dataset.key(self._number)}: {failure}")
        self._transport.close()


def read_shards(dataset, shards, workers):
    """`shards` is a list of ((host, port), numbers). All are read at once, each on `workers` connections."""
    async def work(address, numbers):
        connection = functools.partial(_Connection, "{}:{}".format(*address), dataset, numbers)
        _, connected = await asyncio.get_running_loop().create_connection(connection, *address)
        failure = await connected.failure
        expect(failure is None, failure)

    async def work_all():
        queues = [(address, iter(numbers)) for address, numbers in shards]
        await asyncio.gather(*(work(*queue) for queue in queues for _ in range(workers)))

    asyncio.run(work_all())


def address_of(node):
    return node.address, OBJECTS_PORT


def read_objects(store, node, dataset, numbers=None, workers=8):
    """Reads those objects, or all, through the node. Returns the object bytes that the store has sent meanwhile."""
    before = store.counts()["object_bytes"]
    read_shards(dataset, [(address_of(node), dataset.numbers if numbers is None else numbers)], workers)
    return store.counts()["object_bytes"] - before


def expect_found(store, node, dataset, numbers=None, probe_objects=20):
    """The node reads objects that another node holds, and the store sends none of them.

    A node that has just started may not know the holder yet. The first objects are therefore probes, each of them used once,
    until a batch of probes comes from the cluster."""
    numbers = dataset.numbers if numbers is None else numbers
    expect(len(numbers) > len(PROBE_PAUSES) * probe_objects, "too few objects for the probes")
    for pause in PROBE_PAUSES:
        time.sleep(pause)
        probes, numbers = numbers[:probe_objects], numbers[probe_objects:]
        if read_objects(store, node, dataset, probes) == 0:
            break
    expect_equal(read_objects(store, node, dataset, numbers) / dataset.size, 0,
                 f"objects that {node.name} fetched again, of {len(numbers)} with {dataset.size} bytes")
