"""Seeded histories of names with real processes. tests/unit/control/sources/publications has the simulated ones."""

import concurrent.futures
import http.client
import json
import random
import shutil
import urllib.parse

from harness.clients.basic import HOST, http_request
from harness.history.partition import Partitions
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_pulls import new_image
from harness.mocks.mock_registry import MockRegistry
from harness.operations.commands import run, run_json
from harness.operations.trees import User, open_to_users, write_tree
from harness.runner.cases import expect, expect_equal, long_case
from harness.runner.needs import needs_programs
from harness.runner.process import wait_for

from .name_outages import TAG, refuse

NAMES, FLOOD_NAMES = ("waggle://a", "waggle://b"), 50_000


class History:
    def __init__(self, context, seed):
        self.context, self.dice = context, random.Random(seed)
        self.network = Partitions(context.scratch)
        self.registry, self.hub = MockRegistry(context.scratch), MockHub(context.scratch)
        self.nodes = context.idle_cluster(self.registry, 4, self.hub.config()).nodes
        open_to_users(context.scratch, self.nodes)
        for node in self.nodes:
            node.change_config({"cluster": {"join": [other.address for other in self.nodes]}})
        self.users = [User(context.scratch, uid) for uid in (1001, 1002)]
        self.up, self.cut = [self.network.start(node) for node in self.nodes[:3]], None
        self.versions = {name: {} for name in NAMES}  # oldest first, each with its holders
        self.owners, self.brief, self.pins = {}, set(), []
        self.registry.filters.append(refuse)
        self.check()

    def side(self, node):
        return [node] if node is self.cut else [other for other in self.up if other is not self.cut]

    def publish(self, node, name):
        user, options = self.dice.choice(self.users), self.dice.choice(((), (), ("--ttl", "1s")))
        source = write_tree(self.context.scratch.dir("source"), {"a": self.dice.randbytes(300_000)})
        if self.owners.setdefault(name, user) is not user:
            user.run(node, "publish", source, name, status=1)
        version = self.owners[name].json(node, "publish", source, name, *options)["version"]
        self.versions[name][version] = {node}
        if options:
            self.brief.add((node, version))

    def pin(self, node, name):
        if (version := self.newest(node, name)) and (node, version) not in self.brief:
            run(node, "warm", "--pin", name)
            self.versions[name][version].add(node)

    def remove(self, node, name):
        version = self.dice.choice((None, self.newest(node, name)))
        run(node, "rm", "--all", f"{name}@{version}" if version else name)
        self.versions[name] = {other: holders for other, holders in self.versions[name].items() if version and other != version}
        if not self.versions[name]:
            self.owners.pop(name, None)

    def move_tag(self, node, _name):
        self.registry.filters.clear()
        self.pins.append((node, new_image(self.context, self.registry).top.digest))
        run(node, "warm", "--pin", TAG)
        self.registry.filters.append(refuse)

    def kill(self, node):
        if len(self.side(node)) > 1:
            node.kill9()
            self.up.remove(node)

    def join(self, _node):
        self.up += [self.network.start(node) for node in self.nodes if node not in self.up]

    def partition(self, node):
        """Cuts the node off, or heals the cut."""
        if self.cut:
            self.network.heal()
            self.cut = None
        elif len(self.up) > 1:
            self.network.cut(node)
            self.cut = node

    def restart_all(self, node):
        if self.cut:
            self.partition(node)
        for other in self.up:
            other.kill9()
        for other in self.dice.sample(self.up, len(self.up)):
            self.network.start(other)

    def flood(self, node):
        """A file of a branch leaves a name for the branch and one for the commit."""
        self.hub.add("org/flood", {"a": b"a"})

        def ask(first):
            connection = http.client.HTTPConnection(urllib.parse.urlsplit(node.huggingface).netloc, timeout=60)
            for number in range(first, FLOOD_NAMES // 2, 4):
                connection.request("HEAD", f"/org/flood/resolve/main/{number}")
                with connection.getresponse() as response:
                    expect_equal(response.status, 404, "a name of the flood")
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            list(pool.map(ask, range(4)))

    def newest(self, node, name):
        return next((version for version, holders in reversed(self.versions[name].items())
                     if holders & set(self.side(node))), None)

    def meanings(self, node):
        """Of the names and the tag. A copy that it fetches is removed again."""
        found = []
        for name in NAMES:
            shutil.rmtree(f"{node.home}/copy", ignore_errors=True)
            done = node.waggle("--json", "get", name, "-o", f"{node.home}/copy")
            found.append(json.loads(done.stdout)["version"] if done.returncode == 0 else None)
            if found[-1] in self.versions[name] and node not in self.versions[name][found[-1]]:
                run(node, "warm", f"{name}@{found[-1]}")
                run(node, "rm", f"{name}@{found[-1]}")
        answer = http_request("HEAD", f"{node.mirror}/v2/team/app/manifests/v1?ns={HOST}")
        return found, answer.headers.get("docker-content-digest")

    def is_right(self, node):
        found, digest = self.meanings(node)
        held = [image for holder, image in self.pins if holder in self.side(node)]
        return found == [self.newest(node, name) for name in NAMES] and (not held or digest == held[-1])

    def check(self):
        def live(node):
            return {member["name"] for member in node.api("members")["members"] if member["state"] in ("alive", "suspect")}
        wait_for(lambda: all(node.ready() and live(node) == {other.name for other in self.side(node)} for node in self.up),
                 120, "the membership has settled", 0.3)
        for node in self.up:
            if node is not self.cut:
                wait_for(lambda node=node: self.is_right(node), 30, f"{node.name} has the right versions", 1)

    def play(self, floods):
        faults = self.dice.choices((self.kill, self.kill, self.join, self.partition, self.restart_all), k=4)
        for fault in faults[:2] + [self.flood] * floods + faults[2:]:
            connected = [node for node in self.up if node is not self.cut]
            for command in self.dice.choices((self.publish, self.pin, self.remove, self.move_tag), (5, 2, 1, 2), k=5):
                node, name = self.dice.choice(connected), self.dice.choice(NAMES)
                print(f"  {command.__name__} {name} on {node.name}")
                command(node, name)
            node = self.dice.choice(connected)
            print(f"  {fault.__name__}: {node.name}")
            fault(node)
            self.check()
        if self.cut:
            self.partition(None)
        self.join(None)
        self.check()
        wait_for(self.is_tidy, 30, "removed versions and expired pins are gone", 1)
        for name, owner in self.owners.items():
            rows = run_json(self.nodes[3], "ls", "--names", name)["content"]
            expect({row["owner"] for row in rows} == {owner.uid}, f"the owners of {name}: {rows}")

    def is_tidy(self):
        return all(row["version"] in self.versions[row["name"]] and not (row["pinned"] and (node, row["version"]) in self.brief)
                   for node in self.nodes for row in run_json(node, "ls", "--names")["content"]
                   if row["name"] in NAMES and row["version"])


for seed in range(1, 21):
    @long_case(f"connected nodes agree, removed versions stay away, and owners stay: seed {seed}")
    def _(context, seed=seed):
        needs_programs("nft")
        History(context, seed).play(floods=seed % 5 == 0)
