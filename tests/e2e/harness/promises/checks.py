"""The five promises, as comparisons of the model with what users see."""

import hashlib
import os

from ..operations.commands import cached
from ..runner.process import Timeout, wait_for
from .model import ROOT
from .world import USERS, read_files

MARK_BYTES = 24  # each file begins with so many random bytes
SETTLING_SECONDS = 20


def shown_in(data, files):
    return any(content[:MARK_BYTES] in data for content in files)


class Checks:
    """A broken promise is noted once, and the history goes on, so that one fault does not hide the others."""

    def __init__(self, world, publications):
        self._world, self._publications = world, publications
        self.mounts = {}  # directory: (node, uid, name, version)
        self.findings = {}

    def expect(self, condition, promise, detail):
        if not condition and promise not in self.findings:
            self.findings[promise] = detail
            print(f"  BROKEN {promise}: {detail}", flush=True)
        return condition

    def eventually(self, promise, find_problem):
        """For what reaches the other nodes within seconds."""
        if promise in self.findings:
            return
        try:
            wait_for(lambda: not find_problem(), SETTLING_SECONDS, promise, 0.2)
        except Timeout:
            problem = find_problem()
            self.expect(not problem, promise, problem)

    def _hidden(self, uid):
        """Two names have no file in common."""
        return set().union(*(publication.hidden_files(uid) for publication in self._publications))

    def privacy(self):
        self.eventually("1: a mount shows a private version", self._open_mounts)
        self.eventually("1: a port serves hidden bytes by their digest", self._open_blobs)
        self.eventually("1: the data directory shows hidden bytes", self._open_caches)
        self.eventually("1: the stream of `get` has hidden bytes", self._open_streams)

    def _open_mounts(self):
        def is_open(uid, directory, name, digest):
            publication = next((one for one in self._publications if one.name == name), None)
            version = publication and publication.find(digest)
            return version and not publication.may_read(uid, version) and self._world.readable(uid, [directory])
        return [(uid, directory) for directory, (node, _, name, digest) in self.mounts.items() for uid in USERS
                if node in self._world.up and is_open(uid, directory, name, digest)]

    def _open_blobs(self):
        hidden, requests = self._hidden(None), []
        hashes = {hashlib.sha256(content).hexdigest() for content in hidden}
        for node in self._world.up:
            blobs = self._world.blobs(node)
            bases = self._world.bases_of_deltas(blobs)
            requests += [(node, digest) for digest, content in blobs.items()
                         if bases.get(digest) in hashes or shown_in(content, hidden)]
        return [(node.name, digest) for node, digest in self._world.served_by_digest(requests)]

    def _open_caches(self):
        caches = [self._world.data_dir(node) for node in self._world.up]
        return [uid for uid in USERS if shown_in(self._world.readable(uid, caches), self._hidden(uid))]

    def _open_streams(self):
        """It asks a node that has the version, so that no copy is made."""
        return [(uid, node.name, version.digest) for publication in self._publications for version in publication.versions[-1:]
                for node in version.pins if node in self._world.up for uid in USERS
                if shown_in(self._world.stream(uid, node, f"{publication.name}@{version.digest}"), self._hidden(uid))]

    def kept_versions(self):
        for node in self._world.up:
            rows = self._world.rows(node)
            for publication in self._publications:
                for version in publication.versions:
                    row = rows.get((publication.name, version.digest), {})
                    self.expect(node not in version.pins or (row.get("pinned") and row["complete"]),
                                "2: a pin has ended unasked", f"{publication.name}@{version.digest} on {node.name}: {row}")

    def files(self, directory, wanted):
        """`get` and `--to` leave the files of other names alone."""
        found = read_files(directory)
        self.expect(wanted is not None and all(found.get(path) == content for path, content in wanted.items()),
                    "4: exit 0 with wrong files", directory)

    def ended_pins(self):
        """All nodes are up."""
        def surplus():
            return [(node.name, name, digest) for node in self._world.up
                    for (name, digest), row in self._world.rows(node).items()
                    for publication in self._publications
                    if name == publication.name and row["pinned"] and not row["mounted"] and
                    (not publication.find(digest) or publication.must_be_unpinned(node, publication.find(digest)))]
        self.eventually("5: a pin outlasts its end", surplus)

    def space(self):
        """Everything has been removed."""
        def left(node):
            volumes = self._world.data_dir(node) / "volumes"
            rows = self._world.run(ROOT, node, "ls", "--names").reply["content"]
            return cached(node, "pinned") or [row for row in rows if row["name"].startswith("waggle:")] or (
                os.listdir(volumes) if volumes.exists() else [])
        self.eventually("5: space does not return",
                        lambda: [(node.name, rest) for node in self._world.up if (rest := left(node))])
