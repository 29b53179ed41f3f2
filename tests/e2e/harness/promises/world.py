"""Three daemons, two ordinary users and root, with a Hub and a registry whose names move."""

import concurrent.futures
import dataclasses
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import urllib.parse

from ..clients.basic import HOST, http_get, http_request
from ..mocks.hub_content import Lfs
from ..mocks.mock_hub import MockHub, Response
from ..mocks.mock_registry import MockRegistry, error
from ..nodes.cluster import merged, program
from ..operations.artifacts import make_artifact
from ..operations.commands import cached, environment
from ..operations.trees import User, open_to_users
from ..runner.needs import needs_programs
from ..runner.process import wait_for
from .model import ROOT

USERS = (1001, 1002)


@dataclasses.dataclass
class Outcome:
    status: int
    text: str
    reply: dict

    @property
    def has_warning(self):
        return "warning" in self.text


class Command:
    """`waggle --json`, running in the background."""

    def __init__(self, world, uid, node, *words):
        socket = node.socket if uid == ROOT else f"{node.home}/user.sock"
        self._process = subprocess.Popen([world.program, "--api", socket, "--json", *map(str, words)], user=uid, group=uid,
                                         extra_groups=[], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                         cwd="/", env=environment(node))
        world.scratch.defer(self._process.kill)

    def interrupt(self, number=signal.SIGINT):
        self._process.send_signal(number)

    def is_running(self):
        return self._process.poll() is None

    def finish(self):
        output, errors = self._process.communicate(timeout=100)
        return Outcome(self._process.returncode, output + errors, json.loads(output) if output.rstrip().endswith("}") else {})


class Branch:
    name, verbs = "hf:org/model", ("warm", "pin", "mount", "to", "get")

    def __init__(self, world):
        self._hub, self._repo, self.versions, self.current = world.hub, world.hub.add("org/model", {}), {}, None

    def add(self, files):
        self.current = self._repo.commit({path: Lfs(content) if len(content) > 9999 else content
                                          for path, content in files.items()})
        self.versions[self.current] = files

    def revert(self, version):
        self.current = self._repo.refs["refs/heads/main"] = version

    def set_down(self, is_down):
        self._hub.filters[:] = [lambda _request, _proceed: Response(503)] * is_down

    def meaning_for_client(self, node):
        return http_request("HEAD", f"{node.huggingface}/org/model/resolve/main/step").headers.get("x-repo-commit")


class Tag:
    name, verbs = f"{HOST}/team/app:v1", ("warm", "pin", "mount")

    def __init__(self, world):
        self._world, self._images, self.versions, self.current = world, {}, {}, None

    def add(self, files):
        image = make_artifact(self._world.scratch, "team/app", files)
        self._images[image.top.digest], self.versions[image.top.digest] = image, files
        self.revert(image.top.digest)

    def revert(self, version):
        self.current = version
        self._world.registry.push(self._images[version])

    def set_down(self, is_down):
        def refuse(request, proceed):
            return error(503, "UNAVAILABLE") if "/team/app/" in request.path else proceed(request)
        self._world.registry.filters[:] = [refuse] * is_down

    def meaning_for_client(self, node):
        return http_request("HEAD", f"{node.mirror}/v2/team/app/manifests/v1?ns={HOST}").headers.get("docker-content-digest")


def read_files(directory):
    return {path.name: path.read_bytes() for path in pathlib.Path(directory).glob("*")
            if path.is_file() and "waggle-partial" not in path.name}


class World:
    def __init__(self, context):
        needs_programs("/usr/bin/curl")
        self.scratch, self.registry, self.hub = context.scratch, MockRegistry(context.scratch), MockHub(context.scratch)
        self.shared = self.scratch.dir("shared")
        config = merged(self.hub.config(revalidate="1ms"), {"cluster": {"warm_directories": [self.shared]}})
        cluster = context.idle_cluster(self.registry, 4, config)
        open_to_users(self.scratch, cluster.nodes)
        *self.nodes, self.spare = cluster.nodes
        for node in cluster.nodes:
            node.change_config({"cluster": {"join": [other.address for other in self.nodes]}})
        self.program = shutil.copy(program("waggle"), self.scratch.dir("bin"))
        os.chmod(self.shared, 0o755)
        self.users = {uid: User(self.scratch, uid) for uid in (ROOT, *USERS)}
        self.origins, self.up = (Branch(self), Tag(self)), []
        self.start(self.nodes)

    def run(self, uid, node, *words):
        return Command(self, uid, node, *words).finish()

    def start(self, nodes):
        self.up += [node.start() for node in nodes]
        self.settle()

    def stop(self, node, crashes):
        (node.kill9 if crashes else node.stop)()
        self.up.remove(node)

    def settle(self):
        def live(node):
            return {member["name"] for member in node.api("members")["members"] if member["state"] in ("alive", "suspect")}
        wait_for(lambda: all(node.ready() and live(node) == {other.name for other in self.up} for node in self.up),
                 90, "the membership has settled", 0.1)

    def wait_idle(self, node):
        wait_for(lambda: not self.run(ROOT, node, "jobs").reply["jobs"], 60, f"the jobs of {node.name} have ended", 0.1)

    def rows(self, node):
        """Of `ls --names`, by name and version."""
        return {(row["name"], row["version"]): row for row in self.run(ROOT, node, "ls", "--names").reply["content"]}

    @staticmethod
    def data_dir(node):
        return pathlib.Path(node.config["node"]["data_dir"])

    def blobs(self, node):
        """{hash: content}, as root reads them."""
        found = {}
        for digest in cached(node):
            try:
                found[digest] = (self.data_dir(node) / "blobs/sha256" / digest[:2] / digest).read_bytes()
            except FileNotFoundError:
                continue
        return found

    def bases_of_deltas(self, blobs):
        """{a delta's hash: its base's}, from the manifests among `blobs`. A delta tells the bytes of its base."""
        digest = rb"\xc4\x21\x01(.{32})"
        pattern = re.compile(digest + rb"(?:[\x01-\x7f]|\xcc.|\xcd..|\xce....)" + digest + rb"(?=\xc4\x21|\Z)", re.DOTALL)
        manifests = [content for content in blobs.values() if b"waggle://" in content[:40]]
        matches = (pattern.match(content, at) for content in manifests for at in range(len(content)))
        return {match[1].hex(): match[2].hex() for match in matches if match}

    @staticmethod
    def served_by_digest(requests):
        """Those of the (node, hash) that a caller on the mirror port gets."""
        def is_served(request):
            return http_get(f"{request[0].mirror}/v2/any/blobs/sha256:{request[1]}?ns={HOST}").status == 200
        with concurrent.futures.ThreadPoolExecutor(24) as pool:
            return [request for request, served in zip(requests, pool.map(is_served, requests), strict=True) if served]

    def as_user(self, uid, *words):
        return subprocess.run(words, user=uid, group=uid, extra_groups=[], capture_output=True, cwd="/", check=False,
                              timeout=100).stdout

    def stream(self, uid, node, what):
        """All that waggled sends to this user's `waggle get`."""
        return self.as_user(uid, "/usr/bin/curl", "-s", "--unix-socket", f"{node.home}/user.sock",
                            f"http://localhost/api/v1/publications?what={urllib.parse.quote(what, safe='')}")

    def readable(self, uid, paths):
        """The files below these paths that the user can read, one after the other."""
        return self.as_user(uid, "/usr/bin/find", "-H", *paths, "-type", "f", "-readable", "-exec", "/bin/cat", "{}", "+")
