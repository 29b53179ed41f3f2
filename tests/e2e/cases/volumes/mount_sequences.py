"""Seeded sequences of commands, new versions, outages and restarts, compared with a model of what each directory shows."""

import os
import random

from harness.clients.basic import HOST
from harness.clients.hub_clients import IS_SOAK, hashes_in
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import MockRegistry
from harness.nodes.cluster import merged
from harness.operations.artifacts import make_artifact
from harness.operations.commands import cached, finish, hashes, restart, run, run_json, start
from harness.operations.trees import write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_mounts
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store
from harness.servers.objects import start_nodes as start_object_nodes

from .mount import MODEL, mounts, sha256s
from .mount_jobs import jobs, volumes
from .mount_space import stored_mib

ARTIFACT, OBJECTS = f"{HOST}/model:v1", f"s3://{BACKED}/m/"
PUBLICATION = "waggle://model"
NAMES = (MODEL, ARTIFACT, OBJECTS, PUBLICATION)


class World:
    """The cache holds three mounts, four pins and two more versions."""

    def __init__(self, context, seed, disk_count):
        self.context, self.random = context, random.Random(seed)
        self.hub, self.registry, self.store = MockHub(context.scratch), MockRegistry(context.scratch), Store(context.scratch)
        self.repo = self.hub.add("org/model", {"a": b""})
        self.current, self.shown, self.pushes, self.fillers = {}, {}, 0, []
        upstream = {"registries": {HOST: {"endpoint": self.registry.endpoint}},
                    "allow_local": [self.store.relay.address, self.hub.cdn.removeprefix("http://")]}
        config = merged(self.hub.config(), {"upstream": upstream, "cache": {"max_bytes": "21MiB"}})
        self.node, self.peer = start_object_nodes(context, 2, self.store, config).nodes
        if disk_count > 1:
            for node in (self.node, self.peer):
                node.use_disks(disk_count)
            restart([self.node, self.peer])
        self.directories = [f"{context.scratch.path}/{letter}" for letter in "abc"]
        for name in NAMES:
            self.push(name)

    def push(self, name):
        files = {path: self.random.randbytes(MIB) for path in "ab"}
        self.current[name], self.pushes = sha256s(files), self.pushes + 1
        if name == MODEL:
            self.repo.commit({path: Lfs(content) for path, content in files.items()})
        elif name == PUBLICATION:
            run(self.node, "publish", write_tree(self.context.scratch.dir("source"), files), name, "--keep", 1)
        elif name == ARTIFACT:
            self.registry.push(make_artifact(self.context.scratch, f"push{self.pushes}", files), "v1", "model")
        else:
            for path, content in files.items():
                self.store.put(f"m/{path}", content)

    def origin_bytes(self):
        return self.hub.file_bytes() + self.registry.blob_bytes() + self.store.relay.sent_bytes()

    def mount(self, name):
        directory, replaces, wanted = self.random.choice(self.directories), self.random.random() < 0.7, (name, self.current[name])
        if not replaces and self.shown.get(directory, wanted) != wanted:
            run(self.node, "mount", name, directory, status=1)
            return
        before = self.origin_bytes()
        mounted = run_json(self.node, "mount", name, directory, "--replace")
        expect(name != MODEL or mounted["version"] == self.repo.resolve(), f"the reported version: {mounted}")
        expect(wanted not in self.shown.values() or self.origin_bytes() - before < MIB, "a mounted version was fetched again")
        self.shown[directory] = wanted

    def mount_on_peer(self, name):
        run(self.node, "warm", "--pin", name)
        before, directory = self.origin_bytes(), f"{self.context.scratch.path}/peer"
        run(self.peer, "mount", name, directory, *self.random.choice(([], ["--offline"])))
        expect_equal(hashes_in(directory), self.current[name], "the peer's files")
        expect(self.origin_bytes() - before < MIB, "the peer has fetched what the cluster has")
        run(self.peer, "umount", directory)
        run(self.peer, "rm", name)

    def pressure(self, _):
        """Fills the cache with models. The oldest is used again and again, and so must outlast the second."""
        models = []
        while len(models) < 3 or hashes(models[1]) <= cached(self.node):
            self.fillers.append(f"hf:org/filler{len(self.fillers)}")
            models.append(self.hub.add(self.fillers[-1].removeprefix("hf:"), {"a": Lfs(self.random.randbytes(2 * MIB))}))
            run(self.node, "warm", self.fillers[-1])
            expect(hashes(models[0]) <= cached(self.node), "the model that was used last is evicted")
            run(self.node, "warm", self.fillers[-len(models)])

    def umount(self, _):
        directory = self.random.choice(self.directories)
        run(self.node, "umount", directory, status=0 if self.shown.pop(directory, None) else 1)

    def warm(self, name):
        run(self.node, "warm", name, *self.random.choice(([], ["--pin"])))

    def remove(self, name):
        run(self.node, "warm", name)
        run(self.node, "rm", name, status=int(any(name == other for other, _ in self.shown.values())))
        if name == PUBLICATION:
            self.push(name)

    def cancel(self, _):
        self.push(MODEL)
        self.hub.hold_beyond(MIB // 2)
        command = start(self.context, self.node, "mount", MODEL, self.random.choice(self.directories), "--replace")
        wait_for(lambda: jobs(self.node), 30, "the job is listed")
        run(self.node, "jobs", "cancel", jobs(self.node)[0]["id"])
        expect("canceled" in finish(command, 1), "the command's message")
        self.hub.release()

    def outage(self, _):
        run(self.node, "warm", "--pin", MODEL)
        directory = self.random.choice(self.directories)
        self.hub.stop()
        expect("last known" in run(self.node, "mount", MODEL, directory, "--replace").stderr, "no warning")
        self.hub.start()
        self.shown[directory] = (MODEL, self.current[MODEL])

    def crash(self, _):
        self.node.kill9()
        restart([self.node, self.peer])

    def step(self):
        actions = (*[self.mount, self.push] * 4, self.warm, self.warm, self.umount, self.remove,
                   self.cancel, self.outage, self.crash, self.mount_on_peer, self.pressure)
        action, name = self.random.choice(actions), self.random.choice(NAMES)
        action(name)
        found = {directory: (mount["name"], hashes_in(directory + "/")) for directory, mount in mounts(self.node).items()}
        expect_equal(found, self.shown, f"the mounts after {action.__name__} of {name}")

    def expect_no_leftovers(self):
        for directory in self.shown:
            run(self.node, "umount", directory)
        for name in (*NAMES, *self.fillers):
            run(self.node, "rm", name, "--all")
        wait_for(lambda: run(self.node, "gc") and stored_mib(self.node) == stored_mib(self.peer) == 0, 20, "no file is left")
        expect_equal((jobs(self.node), volumes(self.node)), ([], []), "the jobs and volumes")
        wait_for(lambda: not cached(self.node, "pinned"), 10, "nothing is held")
        expect(not any(os.path.ismount(directory) for directory in self.directories), "a directory is still mounted")


def add_case(seed, disk_count):
    disks = f", {disk_count} disks" if disk_count > 1 else ""

    @case(f"seed {seed}{disks}: each directory shows the version that its command reported, and no hold, job or file is left")
    def _(context):
        needs_mounts()
        world = World(context, seed, disk_count)
        for _ in range(40):
            world.step()
        world.expect_no_leftovers()


for number in range(1, 21 if IS_SOAK else 2):
    add_case(number, 1)
    add_case(number, 3)
