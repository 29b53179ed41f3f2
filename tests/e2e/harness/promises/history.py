"""Draws commands and faults from a seed. Each seed leaves some kinds of step out, so that the others meet more often."""

import contextlib
import fcntl
import hashlib
import os
import random
import shutil
import signal
import time

from ..operations.commands import cached
from ..operations.trees import write_tree
from ..runner.cases import expect
from ..runner.process import wait_for
from .checks import MARK_BYTES, Checks
from .model import ROOT, Publication, version_of
from .world import USERS, Command, read_files

LARGE_BYTES = 300_000  # beyond the size of bundled files


class History:
    def __init__(self, world, seed):
        self.world, self.dice = world, random.Random(seed)
        self.publications = [Publication(f"waggle://{uid}", uid) for uid in USERS][:self.dice.choice((1, 1, 2))]
        self.checks = Checks(world, self.publications)
        self.written = {}  # directory: (the arguments of read(), version)
        self.pinned = {origin: {} for origin in world.origins}  # node: version
        self.origin = world.origins[0]  # the one that has moved last
        self.seen = {}  # origin: (node, version), from its last answer
        self.publisher, self.clock, self.is_informed = world.nodes[0], 10**9, True

    def play(self, step_count):
        kinds = {self.republish: 3, self.publish_many: 1, self.read_some: 4, self.pin: 2, self.unpin: 1,
                 self.remove_on_node: 2, self.remove_everywhere: 2, self.unmount: 1, self.stop_node: 2, self.start_nodes: 1,
                 self.power_cut: 1, self.lose_publisher: 1, self.drain: 1, self.overlap: 1, self.interrupt: 1, self.clone: 0.3,
                 self.move_origin: 5, self.outage: 2}
        kinds = {self.publish: 4, **{step: weight for step, weight in kinds.items() if self.dice.random() < 0.55}}
        # What people tend to do next: retract a version that is in use, clean up after that, or roll an origin back.
        sequels = {self.read_some: (self.republish,), self.republish: (self.remove_on_node, self.publish_many),
                   self.publish: (self.read_some, self.remove_everywhere),
                   self.move_origin: (self.move_origin, self.move_origin, self.outage)}
        step, publication = self.publish, self.publications[0]
        for _ in range(step_count):
            print(f"  {step.__name__}", flush=True)
            step(self.dice.choice(self.world.up), publication)
            if step in sequels and self.dice.random() < 0.6:
                step = self.dice.choice(sequels[step])
            else:
                step, publication = self.dice.choices(list(kinds), list(kinds.values()))[0], self.dice.choice(self.publications)
            self.checks.privacy()
            self.checks.kept_versions()
        self.clean_up()
        expect(not self.checks.findings, f"broken promises: {sorted(self.checks.findings)}")

    def run(self, uid, node, *words):
        outcome = self.world.run(uid, node, *words)
        print(f"    {node.name}, user {uid}: {' '.join(map(str, words))}: {outcome.status}", flush=True)
        return outcome

    def succeed(self, uid, node, *words):
        outcome = self.run(uid, node, *words)
        expect(outcome.status == 0, f"{words}: {outcome.text}")
        return outcome

    # Publishing.

    def next_files(self, files):
        """The large file changes only in its mark, so that it gets a delta."""
        def marked(rest):
            return self.dice.randbytes(MARK_BYTES) + rest
        files = {"config": marked(bytes(3000)), "weights": marked(self.dice.randbytes(LARGE_BYTES)), **files, "step": marked(b"")}
        if self.dice.random() < 0.5:
            files["weights"] = marked(files["weights"][MARK_BYTES:])
        if files.pop(".env", None) is None and self.dice.random() < 0.6:
            files[".env"] = marked(b"token")
        return files

    def source_of(self, files):
        """With new times, as after a checkout, and with a file that is to be left out."""
        directory = self.world.scratch.dir("source")
        shutil.rmtree(directory)
        write_tree(directory, {**files, "scratch": b"left out"})
        self.clock += self.dice.choice((0, 10, 10, -5))
        for path in files:
            os.utime(f"{directory}/{path}", (self.clock, self.clock))
        return directory

    def publish(self, node, publication, files=None, is_public=None, keep=None, is_plain=False):
        newest = publication.versions[-1] if publication.versions else None
        files = files or self.next_files(newest.files if newest else {})
        is_public = self.dice.random() < 0.7 if is_public is None else is_public
        keep, has_ttl = keep or self.dice.choice((1, 2, 2, 3)), not is_plain and self.dice.random() < 0.15
        uid = ROOT if publication.is_taken() and self.dice.random() < 0.25 else publication.user
        words = ["publish", self.source_of(files), publication.name, "--exclude", "scratch", "--keep", keep]
        words += ["--public"] * is_public + ["--ttl", "1s"] * has_ttl
        if not is_plain:
            words += ["--copies", 2] * (len(self.world.up) > 1 and self.dice.random() < 0.3)
            words += ["--all"] * (uid == ROOT and self.dice.random() < 0.5)
            if publication.is_taken() and self.dice.random() < 0.2:
                stranger = next(other for other in USERS if other != publication.user)
                self.checks.expect(self.run(stranger, node, *words).status == 1, "1: a stranger publishes", words)
        reply = self.succeed(uid, node, *words).reply
        copies = [other for other in self.world.up if other is not node and other.name in reply.get("copies", [])]
        version = publication.publish(files, [node, *copies], is_public, keep, has_ttl)
        self.checks.expect(reply["version"] == version.digest, "4: exit 0 with wrong files", reply)
        self.publisher = node

    def republish(self, node, publication):
        if publication.versions:
            version = self.dice.choice([publication.versions[-1], *publication.versions[-2:]])
            self.publish(node, publication, version.files, version.is_public == (self.dice.random() < 0.3))

    def publish_many(self, node, publication):
        """More versions than a name has records."""
        keep, is_public = self.dice.choice((2, 20)), self.dice.random() < 0.5
        for _ in range(21):
            self.publish(node, publication, {"step": self.dice.randbytes(MARK_BYTES)}, is_public, keep, is_plain=True)

    # Reading.

    def words_for(self, verb, uid, node, name):
        """Returns the directory too. Each reader has one for each name, so later reads find the earlier version."""
        home = self.world.shared if verb == "to" else self.world.users[uid].home
        directory = f"{home}/{verb}-{node.name}-{hashlib.sha256(name.partition('@')[0].encode()).hexdigest()[:6]}"
        return directory, {"get": ("get", name, "-o", directory), "to": ("warm", name, "--to", directory),
                           "mount": ("mount", name, directory, "--replace"),
                           "warm": ("warm", name), "pin": ("warm", "--pin", name)}[verb]

    def is_held(self, publication, version):
        return any(node in self.world.up for node in version.pins) or any(
            node in self.world.up and (name, digest) == (publication.name, version.digest)
            for node, _, name, digest in self.checks.mounts.values())

    def read_some(self, node, publication):
        verb = self.dice.choice(("get", "to", "mount", "mount"))
        self.read(verb, ROOT if verb == "to" else self.dice.choice((ROOT, *USERS)), node, publication)

    def read(self, verb, uid, node, publication):
        directory, words = self.words_for(verb, uid, node, publication.name)
        before, outcome = read_files(directory), self.run(uid, node, *words)
        meanings, check = publication.meanings(), self.checks.expect
        if outcome.status != 0:
            check(read_files(directory) == before, "2: a failed command has changed a directory", directory)
            must_work = self.is_informed and meanings and self.is_held(publication, meanings[0])
            check(not must_work or not publication.may_read(uid, meanings[0]), "4: a kept version cannot be read", outcome.text)
            return
        files = read_files(directory)
        version = next((one for one in publication.versions if one.files["step"] == files.get("step")), None)
        check(version in meanings or outcome.has_warning, "3: an old or removed version without a warning",
              f"{words}: {outcome.text}")
        if verb == "mount":
            self.checks.mounts[directory] = (node, uid, publication.name, outcome.reply["version"])
        if not self.is_informed:
            self.written.pop(directory, None)
            return
        self.checks.files(directory, version and version.files)
        if not version:
            return
        check(publication.may_read(uid, version), "1: a user reads a private version", words)
        check(not any(self.is_held(publication, other) and publication.is_older(version.digest, other.digest)
                      for other in publication.versions), "3: a name means an older version than live nodes hold", words)
        earlier = publication.find(self.written.get(directory, (None, None))[1])
        check(verb == "mount" or not earlier or earlier.may_vanish or not publication.is_older(version.digest, earlier.digest),
              "2: an older version overwrites a newer one", words)
        self.written[directory] = ((verb, uid, node, publication), version.digest)

    def read_again(self):
        """As loops do that poll for the next step."""
        for arguments, _ in self.dice.sample(list(self.written.values()), len(self.written))[:4]:
            if arguments[2] in self.world.up:
                self.read(*arguments)

    def overlap(self, node, publication):
        """A command for each step, while another writer still has the directory."""
        origin = self.dice.choice((None, self.world.origins[0]))
        verb = self.dice.choice(("to", "to", "get"))
        directory, words = self.words_for(verb, ROOT, node, origin.name if origin else publication.name)
        os.makedirs(f"{directory}/.waggle-partial", exist_ok=True)
        lock, commands = os.open(f"{directory}/.waggle-partial", os.O_RDONLY), []
        fcntl.flock(lock, fcntl.LOCK_EX)
        for _ in range(4):
            if origin:
                origin.add(self.next_files({}))
                self.seen[origin] = (node, origin.current)
            else:
                self.publish(self.dice.choice(self.world.up), publication, is_plain=True)
            commands.append(Command(self.world, ROOT, node, *words))
            time.sleep(self.dice.uniform(0, 0.3))  # the length of a step
        os.close(lock)
        outcomes = [command.finish() for command in commands]
        files = origin.versions[origin.current] if origin else publication.versions[-1].files
        self.checks.expect(outcomes[-1].status == 0 and read_files(directory).get("step") == files["step"],
                           "3: overlapping commands leave an older version", f"{words}: {outcomes[-1].text}")
        self.written.pop(directory, None)

    def interrupt(self, node, publication):
        files = self.next_files({})
        words = self.dice.choice((("publish", self.source_of(files), publication.name, "--exclude", "scratch"),
                                  ("get", publication.name, "-o", f"{self.world.users[publication.user].home}/stopped")))
        command = Command(self.world, publication.user, node, *words)
        time.sleep(self.dice.uniform(0, 0.08))  # until the user presses the key
        command.interrupt(self.dice.choice((signal.SIGINT, signal.SIGKILL)))
        command.finish()
        self.world.wait_idle(node)
        if self.world.rows(node).get((publication.name, version_of(files)), {}).get("pinned"):
            publication.publish(files, [node])

    # Keeping and removing.

    def pin(self, node, publication):
        held = [version for version in publication.versions if self.is_held(publication, version)]
        if not held:
            return
        version = self.dice.choice(held[-3:])
        kind = self.dice.choice(("name", "version")) if version is publication.versions[-1] else "version"
        self.succeed(ROOT, node, "warm", "--pin", publication.name + (f"@{version.digest}" if kind == "version" else ""))
        publication.pin(node, version, kind)

    def unpin(self, node, publication):
        is_everywhere = self.dice.random() < 0.5
        self.succeed(self.dice.choice((ROOT, publication.user)) if publication.is_taken() else ROOT, node, "unpin",
                     publication.name, *["--all"] * is_everywhere)
        publication.unpin(None if is_everywhere else node)

    def is_mounted(self, nodes, publication, version):
        return any(node in nodes and name == publication.name and (not version or digest == version.digest)
                   for node, _, name, digest in self.checks.mounts.values())

    def remove_on_node(self, _node, publication):
        if publication.versions and self.publisher in self.world.up:
            version = self.dice.choice([publication.versions[-1], *publication.versions[-2:]])
            if self.run(ROOT, self.publisher, "rm", f"{publication.name}@{version.digest}").status == 0:
                publication.remove_on(self.publisher, version)

    def remove_everywhere(self, node, publication):
        if not publication.is_taken():
            return
        version = self.dice.choice((None, *publication.versions[-3:]))
        words = ("rm", "--all", publication.name + (f"@{version.digest}" if version else ""))
        if self.is_mounted(self.world.up, publication, version):
            self.checks.expect(self.run(publication.user, node, *words).status == 1, "2: a mounted version is removed", words)
        elif self.run(publication.user, node, *words).status == 0:
            publication.remove(version)

    def unmount(self, node, _publication=None):
        for directory, (place, uid, _, _) in list(self.checks.mounts.items()):
            if place is node:
                self.succeed(uid, node, "umount", directory)
                del self.checks.mounts[directory]

    def drain(self, node, _publication):
        """Replaces the node by an empty one, if it may be removed."""
        self.unmount(node)
        outcome = self.run(ROOT, node, "drain", "--stay")
        self.checks.expect(outcome.status == 0 or len(self.world.up) == 1, "2: drain finds no taker", outcome.text)
        if outcome.status != 0 or len(self.world.up) == 1:
            self.world.stop(node, crashes=False)
            self.world.start([node])
            return
        self.world.stop(node, crashes=False)
        shutil.rmtree(self.world.data_dir(node))
        self.world.data_dir(node).mkdir(0o755)
        self.world.start([node])
        rows = {other: self.world.rows(other) for other in self.world.up}
        for publication in self.publications:
            for version in publication.versions:
                takers = [other for other in rows if rows[other].get((publication.name, version.digest), {}).get("pinned")]
                version.publishers |= set(takers)
                if node in version.operators:
                    version.operators |= set(takers)
                if version.pins.pop(node, None):
                    self.checks.expect(takers or version.pins, "2: drain has lost a pinned version", version.digest)
        for origin in self.world.origins:
            self.pinned[origin].pop(node, None)

    # Faults.

    def stop_node(self, node, _publication):
        if len(self.world.up) == len(self.world.nodes):
            self.world.stop(node, crashes=self.dice.random() < 0.2)
            self.world.settle()

    def start_nodes(self, _node=None, _publication=None):
        self.world.start([node for node in self.world.nodes if node not in self.world.up])

    def power_cut(self, _node=None, publication=None):
        """The nodes that were down start first."""
        absent = [node for node in self.world.nodes if node not in self.world.up]
        for node in list(self.world.up):
            self.world.stop(node, crashes=True)
        if absent and publication:
            self.world.start(absent)
            self.is_informed = False
            self.read("get", publication.user, absent[0], publication)
            self.is_informed = True
        self.start_nodes()

    def lose_publisher(self, node, publication):
        """The next step reaches a directory. Then its publisher stops, and the caches evict what they may."""
        self.start_nodes()
        reader = self.dice.choice([other for other in self.world.up if other is not node])
        self.publish(node, publication)
        self.read(self.dice.choice(("to", "get")), ROOT, reader, publication)
        self.world.stop(node, crashes=False)
        self.world.settle()
        for other in self.world.up:
            blobs = self.world.blobs(other)
            for digest in set(blobs) - cached(other, "pinned"):
                is_newest = any(content[:MARK_BYTES] in blobs[digest] for content in publication.versions[-1].files.values())
                if is_newest or self.dice.random() < 0.1:
                    self.world.run(ROOT, other, "rm", f"sha256:{digest}")
        self.read_again()

    def clone(self, node, publication):
        """A second machine starts from an image of the node's disk."""
        spare, others = self.world.spare, [other for other in self.world.up if other is not node]
        if not others:
            return
        shutil.rmtree(self.world.data_dir(spare))
        os.makedirs(self.world.data_dir(spare))
        shutil.copy(self.world.data_dir(node) / "identity", self.world.data_dir(spare))
        spare.start()
        wait_for(lambda: any(clone["self"] for clone in node.api("status")["clones"]), 60, "the clone is noticed", 0.2)
        self.publish(others[0], publication, is_plain=True)
        self.is_informed = False
        self.read("get", publication.user, node, publication)
        self.is_informed = True
        spare.kill9()
        self.power_cut()

    # Tags and branches.

    def move_origin(self, node, _publication):
        origin = self.origin = self.dice.choice((*self.world.origins, *[self.origin] * 4))
        pinned = [(other, version) for other, version in self.pinned[origin].items()
                  if other in self.world.up and version != origin.current]
        verb = self.dice.choice((*origin.verbs, "pin") if self.pinned[origin] else ("pin",))
        if pinned and self.dice.random() < 0.7:
            node, version = self.dice.choice(pinned)
            origin.revert(version)
        else:
            origin.add(self.next_files({}))
        directory, outcome = self.read_origin(origin, verb, node)
        expect(outcome.status == 0, outcome.text)
        self.seen[origin] = (node, origin.current)
        if verb == "pin":
            self.pinned[origin][node] = origin.current
        elif verb != "warm":
            self.checks.files(directory, origin.versions[origin.current])

    def read_origin(self, origin, verb, node):
        directory, words = self.words_for(verb, ROOT, node, origin.name)
        outcome = self.run(ROOT, node, *words)
        if verb == "mount" and outcome.status == 0:
            self.checks.mounts[directory] = (node, ROOT, origin.name, outcome.reply["version"])
        return directory, outcome

    @contextlib.contextmanager
    def origins_down(self):
        for origin in self.world.origins:
            origin.set_down(True)
        yield
        for origin in self.world.origins:
            origin.set_down(False)

    def outage(self, node, _publication):
        """A name then means what its origin has said last, if a live node has pinned that."""
        with self.origins_down():
            if self.dice.random() < 0.6:
                self.power_cut()
            for origin, (witness, version) in self.seen.items():
                if witness not in self.world.up or all(self.pinned[origin].get(other) != version for other in self.world.up):
                    continue
                verb = self.dice.choice([verb for verb in origin.verbs if verb in ("mount", "get", "to")])
                outcome = self.read_origin(origin, verb, node)[1]
                self.checks.expect(outcome.status != 0 or outcome.has_warning, "3: an unconfirmed version without a warning",
                                   f"{verb} {origin.name}")
                self.checks.eventually("3: a withdrawn version is back in an outage", lambda origin=origin, version=version: [
                    (other.name, origin.name) for other in self.world.up if origin.meaning_for_client(other) != version])

    def clean_up(self):
        self.start_nodes()
        self.checks.privacy()
        self.power_cut()
        self.checks.privacy()
        self.checks.ended_pins()
        for node in self.world.up:
            self.unmount(node)
        node = self.world.up[0]
        for name in [publication.name for publication in self.publications] + [origin.name for origin in self.seen]:
            self.run(ROOT, node, "rm", "--all", name)
        self.checks.space()
