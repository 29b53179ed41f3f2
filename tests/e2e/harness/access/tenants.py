"""A cluster in front of the shared origins, and checks of what its callers get.

    tenants = Tenants(context, 2, challenge=PROTOCOLS).start()
    blobs = content.image(tenants.origins)
    tenants.bring_in(tenants.nodes[0], blobs)
    tenants.expect_closed(tenants.nodes, blobs)
"""

import collections
import concurrent.futures
import dataclasses
import http.client
import json
import socket

from ..nodes.cluster import Node, merged
from ..runner.cases import expect, expect_equal
from ..runner.process import wait_for
from ..servers.objects import LOCAL, idle_nodes
from . import routes
from .content import PROTOCOLS, Blob
from .origins import OWNER, STRANGER, Origins

WARM = "warm"  # in place of a caller: the operator runs `waggle warm`


def access(challenge):
    """The configuration that sets these protocols to `challenge` and the others to `open`."""
    return {protocol: {"access": "challenge" if protocol in challenge else "open"} for protocol in PROTOCOLS}


def in_parallel(function, items):
    with concurrent.futures.ThreadPoolExecutor(48) as pool:
        return list(pool.map(function, items))


def send_to_socket(node, path, method="GET"):
    """Returns the connection, for routes.receive()."""
    connection = http.client.HTTPConnection("localhost")
    connection.sock = socket.socket(socket.AF_UNIX)
    connection.sock.settimeout(60)
    connection.sock.connect(node.socket)
    connection.request(method, path)
    return connection


def socket_api(node, path, method="GET"):
    """The JSON of /api/v1/`path` on the unix socket, or {} for a 404."""
    answer = routes.receive(send_to_socket(node, f"/api/v1/{path}", method))
    expect(answer.status in (200, 404), f"{node.name} {path}: {answer.status} {answer.body[:200]!r}")
    return json.loads(answer.body) if answer.status == 200 else {}


def state_of(node, blob):
    return socket_api(node, f"blobs/{blob.digest}")


@dataclasses.dataclass
class Cell:
    """One request, and whether it has to be served or refused."""

    node: Node
    blob: Blob
    route: routes.Route
    caller: str
    form: routes.Form
    is_served: bool
    label: str = ""


class Tenants:
    def __init__(self, context, count, challenge=PROTOCOLS, config=None, anonymous_tokens=False):
        self.origins = Origins(context.scratch, anonymous_tokens)
        self.cluster = idle_nodes(context, count, config=merged(merged(self.origins.config(), access(challenge)), config or {}))
        self.nodes, self._written = self.cluster.nodes, set()

    def start(self):
        self.cluster.start()
        return self

    def stop(self):
        expect_equal(set(in_parallel(lambda node: node.terminate(30), self.nodes)), {0}, "exit codes")

    def restart(self, challenge=None):
        """All nodes are down at once, so that only the disks remember anything."""
        self.stop()
        if challenge is not None:
            for node in self.nodes:
                node.change_config(access(challenge))
        self.start()

    def bring_in(self, node, blobs, caller=OWNER):
        """Reads or writes the blobs through `node`, and waits until all nodes know that it has them.

        With WARM, they have to be one image, model or object."""
        if caller == WARM:
            done = node.waggle("warm", blobs[0].subject)
            expect_equal(done.returncode, 0, f"waggle warm {blobs[0].subject}: {done.stdout}{done.stderr}")
        else:
            for blob in blobs:
                if blob.kind == "local object" and blob not in self._written:
                    self._write(node, blob)
            self.expect_served([node], blobs, caller)
        self.wait_held(node, blobs)

    def _write(self, node, blob):
        routes.s3_client(node, OWNER).request("PUT", f"/{LOCAL}")
        routes.s3_client(node, OWNER).put(LOCAL, blob.name, blob.content)
        self._written.add(blob)
        wait_for(lambda: all(routes.s3_client(other, OWNER).head(LOCAL, blob.name).status == 200 for other in self.nodes), 30,
                 "all nodes know the object")

    def wait_held(self, holder, blobs):
        for blob in blobs:
            wait_for(lambda blob=blob: state_of(holder, blob).get("complete"), 30, f"{holder.name} has the {blob.kind}")
            wait_for(lambda blob=blob: all(holder.name in state_of(node, blob).get("holders", ())
                                           for node in self.nodes if node is not holder),
                     30, f"all nodes know that {holder.name} has the {blob.kind}")

    def send(self, node, blob, route, caller, form=routes.GET):
        return routes.send(form.method, *routes.request_for(self.origins, node, blob, route, caller, form))

    def ask(self, node, blob, route, caller, form=routes.GET):
        return routes.receive(self.send(node, blob, route, caller, form))

    def _fault_in(self, cell):
        answer = self.ask(cell.node, cell.blob, cell.route, cell.caller, cell.form)
        if cell.is_served:
            return routes.defect_in(answer, cell.blob, cell.route, cell.form)
        return routes.leak_in(answer, cell.blob, cell.route)

    def faults(self, cells):
        """Makes the requests in parallel. Returns a line for each route and fault, with the cells that have it."""
        groups = collections.defaultdict(list)
        for cell, fault in zip(cells, in_parallel(self._fault_in, cells), strict=True):
            if fault:
                groups[f"{cell.route.url} {fault}"].append(
                    (cell.node.name, cell.caller, str(cell.form), f"{cell.blob.kind} {cell.label}".strip()))
        return [f"{title}, {len(rows)} times: " + " | ".join(", ".join(sorted(set(column))) for column in zip(*rows, strict=True))
                for title, rows in groups.items()]

    def expect_cells(self, cells, when=""):
        expect(cells, "no requests")
        faults = self.faults(cells)
        expect(not faults, "\n    ".join([when, *faults]))

    def expect_served(self, nodes, blobs, caller=OWNER, route=None, when=""):
        """The caller gets each blob from each node, by default through the blob's own place."""
        self.expect_cells([Cell(node, blob, route or routes.own_route(blob), caller, routes.GET, True)
                           for node in nodes for blob in blobs], when)

    def expect_closed(self, nodes, blobs, through=None, caller=STRANGER, when=""):
        """The caller gets nothing through these routes; by default, through a foreign route of each handler."""
        through = through or (routes.OTHER_REPOSITORY, routes.IMPOSTOR_REGISTRY, routes.IMPOSTOR_URL, routes.CLAIMING_MODEL)
        self.expect_cells([Cell(node, blob, route, caller, form, False) for node in nodes for blob in blobs for route in through
                           for form in (routes.GET, routes.HEAD, routes.RANGE)], when)

    def expect_fetched(self, blobs, times, when=""):
        """The origins have sent each blob so many times, and at most 5% of it more."""
        for blob in blobs:
            share = self.origins.sent_bytes(blob) / blob.size
            expect(times <= share <= times + 0.05, f"the origin sent the {blob.kind} {share:.3f} times, not {times} {when}")
