"""The CPU time of all threads of all daemons for one blob, over that of a chain of minimal programs (floor_node.cpp).

Each receiving node also serves the blob to a client. The origin and the clients are not counted."""

import argparse
import dataclasses
import json
import socket
import statistics
import subprocess
import urllib.parse
from typing import Any

import clients
from lab import Authority, Scratch, cpu_seconds, program, programs_of, report_ratios, start_nodes, warm_memory
from origin import MIB, Limits, Origin, make_blob


@dataclasses.dataclass(frozen=True)
class Row:
    receivers: int
    has_holder: bool
    goal: float


ROWS = {"origin": Row(1, False, 1.3), "peer": Row(1, True, 1.15), "crowd": Row(4, False, 1.35), "takers": Row(5, True, 1.35)}
ORIGIN_COPIES_MAX = 1.05


def tcp_pair() -> tuple[socket.socket, socket.socket]:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return socket.create_connection(listener.getsockname()), listener.accept()[0]


def open_body(origin: Origin, name: str) -> socket.socket:
    """A connection on which the blob's first byte comes next."""
    connection = socket.create_connection(("127.0.0.1", urllib.parse.urlsplit(origin.endpoint).port))
    connection.sendall(f"GET {clients.blob_url('', name)} HTTP/1.1\r\n\r\n".encode())
    head = b""
    while not head.endswith(b"\r\n\r\n"):
        head += connection.recv(1)
    return connection


class FloorBench:
    def __init__(self, scratch: Scratch, size: int, config: dict[str, Any], has_tls: bool) -> None:
        self._size, self._config, self._blobs = size, config, scratch.dir("blobs")
        self._name, authority = make_blob(self._blobs, size), Authority(scratch)
        self._ca_file, self._clear = authority.certificate, Origin(self._blobs, Limits(latency=0))
        self._origin = Origin(self._blobs, Limits(latency=0), authority.issue("origin", "127.0.0.1")) if has_tls else self._clear

    def _floor_node(self, path: str, source_kind: str, *sockets: socket.socket | None) -> subprocess.Popen[str]:
        descriptors = [each.detach() if each else -1 for each in sockets]
        own = [socket.socket(fileno=descriptor) for descriptor in descriptors if descriptor >= 0]
        words = [program("bench/floor/floor_node"), str(self._size), path, source_kind, *map(str, descriptors)]
        node = subprocess.Popen(words, pass_fds=[each.fileno() for each in own], stdout=subprocess.PIPE, text=True)
        for each in own:
            each.close()
        return node

    def floor(self, row: Row) -> float:
        with Scratch() as scratch:
            nodes, readers = [], []
            source: socket.socket | None
            if row.has_holder:
                onward, source = tcp_pair()
                nodes.append(self._floor_node(f"{self._blobs}/{self._name}", "file", None, onward, None))
            else:
                source = open_body(self._clear, self._name)
            for number in range(row.receivers):
                link, (served, client) = tcp_pair() if number + 1 < row.receivers else (None, None), tcp_pair()
                with client:
                    readers.append(subprocess.Popen(["cat"], stdin=client.fileno(), stdout=subprocess.DEVNULL))
                nodes.append(self._floor_node(f"{scratch.path}/{number}", "peer" if nodes else "origin", source, link[0], served))
                source = link[1]
            results = [node.communicate()[0].split() for node in nodes]
            if any(reader.wait() for reader in readers) or results[-1][1:] != [self._name]:
                raise RuntimeError("the floor's last node did not get the blob")
            return sum(float(result[0]) for result in results)

    def _read(self, nodes: list[Any]) -> float:
        return clients.run_together([clients.discard(node.mirror, self._name) for node in nodes])

    def waggle(self, row: Row) -> dict[str, float]:
        with Scratch(keep_logs_in="build/bench-logs") as scratch:
            nodes = start_nodes(scratch, self._origin, row.receivers + row.has_holder, self._ca_file, self._config)
            self._origin.counts.body_bytes = 0
            if row.has_holder:
                self._read(nodes[:1])
            before = sum(map(cpu_seconds, nodes))
            seconds = self._read(nodes[row.has_holder:])
            cpu = sum(map(cpu_seconds, nodes)) - before
            if self._origin.counts.body_bytes > ORIGIN_COPIES_MAX * self._size:
                raise RuntimeError(f"the origin sent {self._origin.counts.body_bytes / self._size:.2f} copies")
            return {"cpu": cpu, "seconds": seconds}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", help=f"of {', '.join(ROWS)}; default: all")
    parser.add_argument("--mib", type=int, default=512)
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--config", type=json.loads, default={"transfer": {"threads": 4}}, help="settings of waggled, as JSON")
    parser.add_argument("--tls", action="store_true", help="between waggled and the origin; the floor has none")
    parser.add_argument("--against", action="append", default=[], metavar="DIR", help="another build, which takes turns too")
    options = parser.parse_args()
    if unknown := set(options.rows) - set(ROWS):
        parser.error(f"no row is called {', '.join(unknown)}")
    with Scratch() as scratch, warm_memory((8 * options.mib + 1536) * MIB):
        bench = FloorBench(scratch, options.mib * MIB, options.config, options.tls)
        for name in options.rows or ROWS:
            row, floors = ROWS[name], []
            runs: dict[str | None, list[dict[str, float]]] = {build: [] for build in (None, *options.against)}
            for _ in range(options.runs):
                floors.append(bench.floor(row))
                for build, results in runs.items():
                    with programs_of(build):
                        results.append(bench.waggle(row))
            for build, results in runs.items():
                params = {"mib": options.mib, "config": options.config, "tls": options.tls, **({"build": build} if build else {})}
                report_ratios(f"floor/{name}", params, [run["cpu"] for run in results], floors, "of the floor's CPU time",
                              row.goal,
                              seconds=round(statistics.median(run["seconds"] for run in results), 2))


if __name__ == "__main__":
    main()
