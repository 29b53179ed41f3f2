"""One row's content and readers in a rack, measured through waggle, directly, or as a plain TCP chain."""

import dataclasses
import os
import time
from collections.abc import Callable
from typing import Any

from fabric import Traffic
from lab import cpu_seconds
from patterns import MIB, whole
from peers.swarm.lab import Blob
from peers.swarm.meters import machine_ticks
from rack import BUCKET, MODEL, PUBLISHED, Rack
from readers import S3_PORT, Readers, waggle
from rows import SMALL_FILE_BYTES, Row
from tcp_chain import run_chain

from harness.clients.s3_client import S3Client
from harness.servers.objects import STORE_KEYS

Figures = dict[str, Any]  # numbers, and lists with a number for each node


class Job:
    def __init__(self, rack: Rack, row: Row, files: list[Blob] | None = None) -> None:
        self._rack, self._row, self._size = rack, row, sum(row.sizes) or row.mib * MIB
        count = row.files or self._size // SMALL_FILE_BYTES
        self.files = files or rack.make_files(row.source, list(row.sizes) or [self._size // count] * count)
        if row.source == "publication":
            for number, file in enumerate(self.files):
                os.link(file.path, f"{rack.scratch.dir('published')}/{number}")
        else:
            {"hub": rack.serve_model, "s3": rack.serve_objects}.get(row.source, rack.serve_blobs)(self.files)
        self.readers, self._hosts = Readers(rack, row, self.files), rack.hosts[row.holders:row.nodes]
        ranks = range(len(self._hosts))
        self._wanted = [sum(len(span) for _, span in self.readers.reads(rank, len(ranks))) for rank in ranks]
        if not all(self._wanted):
            raise RuntimeError("a reader has nothing to read; raise --mib")
        self.bound = max(self._wanted) / min(rack.rate, row.cap or rack.rate)
        gap = row.start_gap + row.start_spread * self.bound / max(1, len(ranks) - 1)
        self._starts = list(row.starts) or [rank * gap + (row.head_start if rank else 0) for rank in ranks]
        self._bounds = row.bounds or [wanted / rack.rate if row.has_own_bounds else self.bound for wanted in self._wanted]

    def _time_figures(self, times: list[float]) -> Figures:
        healthy = [rank for rank in range(len(times)) if self._row.is_healthy(rank)] or range(len(times))
        seconds = max(self._starts[rank] + times[rank] for rank in healthy) - max(self._starts)
        ratios = [times[rank] / self._bounds[rank] for rank in healthy if self._bounds[rank]]
        return {"seconds": seconds, "time": seconds / self.bound, "slowest": max(ratios, default=0), "node_seconds": times,
                "healthy_ratios": ratios}

    def _byte_figures(self, traffic: Traffic) -> Figures:
        holders = self._row.holders
        readers = list(zip(traffic.received[holders:self._row.nodes], self._wanted, strict=True))
        figures = {"copies": traffic.from_origin / self._size, "received": max(got / wanted for got, wanted in readers),
                   "node_received_mib": [count / MIB for count in traffic.received[:self._row.nodes]],
                   "node_sent_mib": [count / MIB for count in traffic.sent[:self._row.nodes]]}
        if partial := [got for got, wanted in readers if wanted < sum(file.size for file in self.files)]:
            figures["partial_mib"] = max(partial) / MIB
        if holders:
            figures["holder_share"] = max(traffic.sent[:holders]) / sum(self._wanted)
        if self._row.zones > 1:
            figures["crossed"] = traffic.between_zones / self._size
        return figures

    def _measure(self, run: Callable[[], list[float]], nodes: list[Any]) -> Figures:
        fabric, row = self._rack.fabric, self._row
        before, ticks, cpu = fabric.traffic(), machine_ticks(), sum(map(cpu_seconds, nodes))
        figures = self._time_figures(run())
        busy, idle, _ = (new - old for new, old in zip(machine_ticks(), ticks, strict=True))
        figures["cpu_idle_percent"] = 100 * idle / max(1, busy + idle)
        if row.cap:
            moved = fabric.traffic().since(before)
            figures["of_cap"] = max(moved.sent if row.is_upload else moved.received) / max(figures["node_seconds"]) / row.cap
        figures |= self._byte_figures(fabric.settled_traffic().since(before))
        return {**figures, "cpu_seconds": sum(map(cpu_seconds, nodes)) - cpu}

    def direct(self) -> Figures:
        if self._row.source == "publication" or self._row.cap:
            return {}
        with Readers(self._rack, self._row, self.files, is_direct=True).on(self._hosts, self._starts) as run:
            return self._measure(run, [])

    def chain(self) -> Figures:
        """From the first holder or the origin, by start and zone, with slow nodes last. Only for readers of everything."""
        size, fabric, row = sum(file.size for file in self.files), self._rack.fabric, self._row
        if min(self._wanted) < size or row.cap:
            return {}
        order = sorted(range(len(self._hosts)),
                       key=lambda rank: (not row.is_healthy(rank), self._starts[rank], fabric.zone_of[self._hosts[rank]]))

        def run() -> list[float]:
            source = self._rack.hosts[0] if row.holders else fabric.lab.origin
            times = run_chain(source, {self._hosts[rank]: self._starts[rank] for rank in order}, size)
            return [times[host] for host in self._hosts]

        return self._measure(run, [])

    def _fill(self, holders: list[Any]) -> None:
        row = dataclasses.replace(self._row, client="curl", pattern=whole, hurries_slow=False)
        if row.source == "publication":
            waggle(holders[0], "publish", self._rack.scratch.dir("published"), PUBLISHED)
        for holder in holders:
            if row.source == "publication":
                waggle(holder, "warm", PUBLISHED)
            else:
                with Readers(self._rack, row, self.files).on([holder.host]) as run:
                    run()
            time.sleep(1)  # for its announcements
        self._rack.fabric.settled_traffic()

    def prepare(self, nodes: list[Any]) -> None:
        if self._row.holders:
            self._fill(nodes[:self._row.holders])
        if self._row.is_paused:
            waggle(nodes[0], "pause", "--all")
        if self._row.warm == "held":
            waggle(nodes[0], "warm", f"hf:{MODEL}")
        if self._row.warm == "put":
            with nodes[0].host.inside():
                S3Client(S3_PORT, STORE_KEYS).create_bucket("local")

    def through(self, nodes: list[Any]) -> Figures:
        self.prepare(nodes)
        if not self._row.warm:
            with self.readers.on(self._hosts, self._starts) as run:
                return self._measure(run, nodes)
        first, name = nodes[0], f"hf:{MODEL}" if self._row.source == "hub" else f"s3://{BUCKET}/model/"
        if self._row.warm == "put":
            return self._measure(lambda: [waggle(first, "put", self.files[0].path, "s3://local/file") +
                                          waggle(first, "warm", "--all", "s3://local/file")], nodes)
        return self._measure(lambda: [waggle(first, "warm", "--all", name)], nodes)
