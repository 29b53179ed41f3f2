"""A plain TCP chain: each host passes the bytes to the next one as they arrive. It shows what the network allows."""

import concurrent.futures
import contextlib
import itertools
import queue
import socket
import time
from typing import Any

BLOCK_BYTES, TIMEOUT_SECONDS = 256 << 10, 600


def _send(connection: socket.socket, arrivals: queue.SimpleQueue[int], size: int, start: float) -> None:
    block = memoryview(bytes(BLOCK_BYTES))
    time.sleep(max(0, start - time.monotonic()))
    while size:
        count = arrivals.get(timeout=TIMEOUT_SECONDS)
        connection.sendall(block[:count])
        size -= count


def _receive(connection: socket.socket, arrivals: queue.SimpleQueue[int], size: int, start: float) -> float:
    block = bytearray(BLOCK_BYTES)
    while size:
        if not (count := connection.recv_into(block)):
            raise RuntimeError("a connection of the chain closed early")
        arrivals.put(count)
        size -= count
    return time.monotonic() - start


def run_chain(source: Any, starts: dict[Any, float], size: int) -> dict[Any, float]:
    """`starts` has the hosts in the chain's order, with their delays. Returns each host's seconds from its own start."""
    arrivals: dict[Any, queue.SimpleQueue[int]] = {host: queue.SimpleQueue() for host in (source, *starts)}
    for first in range(0, size, BLOCK_BYTES):
        arrivals[source].put(min(BLOCK_BYTES, size - first))
    with contextlib.ExitStack() as sockets, concurrent.futures.ThreadPoolExecutor(2 * len(starts)) as pool:
        began, times = time.monotonic(), {}
        for sender, receiver in itertools.pairwise(arrivals):
            with sender.inside():
                listener = sockets.enter_context(socket.create_server((sender.address, 0)))
            with receiver.inside():
                inward = sockets.enter_context(socket.create_connection(listener.getsockname(), TIMEOUT_SECONDS))
            start = began + starts[receiver]
            pool.submit(_send, sockets.enter_context(listener.accept()[0]), arrivals[sender], size, start)
            times[receiver] = pool.submit(_receive, inward, arrivals[receiver], size, start)
        return {host: seconds.result() for host, seconds in times.items()}
