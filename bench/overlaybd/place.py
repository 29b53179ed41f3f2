"""The lab of the lazy readers: nodes, and a registry that redirects to its storage."""

import contextlib
import json
import os
import shutil
import statistics
import subprocess
import sys
import time

from harness.clients.overlaybd import ecr_target
from harness.network.lan import MIRROR
from harness.runner.process import wait_for

from lab import ORIGIN_PORT, Lab, OriginServer, listens
from systems.waggle import start_together, waggled

HERE = os.path.dirname(os.path.abspath(__file__))
ORIGIN = "10.9.1.1"
QUEUE_MS = 25
URL_STYLES = ("digest", "ecr")


def registry_locations(scratch, blobs, url_style, prefix=""):
    """nginx locations, below `prefix`, that redirect each blob to its storage with a new signature."""
    root, locations = os.path.join(scratch.dir("nginx"), "root"), []
    for number, blob in enumerate(blobs):
        name = blob.digest.removeprefix("sha256:")
        os.utime(blob.path, (0, 1_700_000_000 + number))  # nginx derives the ETag from the time and the size
        if url_style == "digest":
            path, query = f"/docker/registry/v2/blobs/sha256/{name[:2]}/{name}/data", "se=2030-01-01&sig=$request_id"
        else:
            path, query = ecr_target(name, "$request_id$request_id").split("?")
        locations += [f'location = {prefix}{blob.url_path} {{ return 307 "http://$http_host{path}?{query}"; }}',
                      f"location = {prefix}{path} {{ alias {root}{blob.url_path}; }}"]
    return "\n".join(locations)


class Nodes:
    """The hosts of `lab`; a waggled on each once start_waggle() was called."""

    def __init__(self, lab):
        self.lab, self.nodes = lab, []

    def start_waggle(self, config):
        self.nodes = [waggled(self.lab, host, ORIGIN, config) for host in self.lab.hosts]
        start_together(self.nodes)

    def forget(self, nodes):
        """These nodes lose what they hold."""
        for node in nodes:
            node.terminate()
            for name in ("blobs", "partial", "midstates"):
                shutil.rmtree(os.path.join(node.home, "data", name), ignore_errors=True)
        start_together(self.nodes)

    def client(self, number, blob, job):
        """Ready to read `blob` on that node."""
        job = {"url": f"http://{ORIGIN}:{ORIGIN_PORT}{blob.url_path}", "file": blob.path, **job}
        return Client(self.lab.hosts[number], job)


class Place(Nodes):
    """`blobs` at a registry behind a link that delays and limits each connection."""

    def __init__(self, scratch, blobs, options):
        super().__init__(Lab(scratch, options.nodes, options.node_mbit, options.node_mbit, QUEUE_MS))
        OriginServer(self.lab, blobs, "127.0.0.1", registry_locations(scratch, blobs, options.url))
        self._log = os.path.join(scratch.dir("link"), "log")
        self.lab.origin.start("link", [
            sys.executable, os.path.join(HERE, "link.py"), f"{ORIGIN}:{ORIGIN_PORT}", f"127.0.0.1:{ORIGIN_PORT}",
            options.round_trip_ms, options.connection_mb_s * 1e6, self._log])
        wait_for(lambda: listens(self.lab.origin, ORIGIN), 10, "the way to the origin is open")

    def traffic(self, began, ended):
        """What the origin's answers took of the way, from the link's log."""
        time.sleep(0.3)  # the last slot is written
        slots = []
        with contextlib.suppress(FileNotFoundError), open(self._log) as file:
            slots = [slot for slot in map(json.loads, file) if began <= slot["at"] <= ended + 0.2]
        nodes, times = {}, [began, *(slot["at"] for slot in slots), ended]
        for slot in slots:
            for client, _, count in slot["carried"]:
                nodes[client] = nodes.get(client, 0) + count
        return {
            "bytes": sum(nodes.values()), "node_mb": sorted(count / 1e6 for count in nodes.values()),
            "connections": len({tuple(item[:2]) for slot in slots for item in slot["carried"]}),
            # Of the slots in which something came, and how long nothing did.
            "at_once": statistics.mean(len(slot["carried"]) for slot in slots) if slots else 0,
            "quiet_s": max(after - before for before, after in zip(times, times[1:]))}


class Client:
    """A client program in a node's namespace, waiting to be started."""

    def __init__(self, host, job, script="client.py"):
        with host.inside():
            self._process = subprocess.Popen([sys.executable, os.path.join(HERE, script), json.dumps(job)],
                                             stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        host.scratch.defer(self._stop)
        if self._process.stdout.readline() != "ready\n":
            raise AssertionError(f"{script} did not start")

    def _stop(self):
        self._process.kill()
        self._process.wait()

    def start(self):
        self._process.stdin.write("go\n")
        self._process.stdin.flush()

    def figures(self):
        said = self._process.stdout.read()
        if self._process.wait() != 0:
            raise AssertionError(f"a client ended with {self._process.returncode}")
        return json.loads(said)


def read_together(place, numbers, blob, job):
    """The same job on these nodes at one moment: (figures of each, the origin's traffic)."""
    clients = [place.client(number, blob, job) for number in numbers]
    began = time.time()
    for client in clients:
        client.start()
    figures = [client.figures() for client in clients]
    return figures, place.traffic(began, time.time())


def complete_bytes(node):
    """The size of the node's complete blobs. A file without a digest is stored as several."""
    return sum(blob["size"] for blob in node.api("blobs")["blobs"] if blob["complete"])


def through_waggle():
    return {"p2p": f"{MIRROR}/blobs"}
