"""What the drivers of real clients share."""

import enum
import os
import shutil
import subprocess

from ..clients.basic import PullFailed, check_files
from ..nodes.cluster import MIRROR_PORT, ROOT
from ..runner.cases import Skip, expect, expect_equal

DEPS = os.path.join(ROOT, ".deps")


class Way(enum.Enum):
    """How a client is told to use waggle."""

    DIRECT = "directly"
    MIRROR = "with a mirror setting"  # what `apply` writes, or Docker's registry-mirrors
    PREFIXED = "by a prefixed name"  # MIRROR/REGISTRY/REPOSITORY
    UNPREFIXED = "by an unprefixed name"  # MIRROR/REPOSITORY, for the default registry
    PROXY = "with http_proxy"


class Client:
    """One user's client with a home of its own, set up to use the node at the URL `mirror` in one Way.

    A driver implements `_log_in(host, login)`, `log_out()`, and `_pull(host, path, image)`, which checks the digests."""

    kind = program = None
    ways = (Way.MIRROR, Way.PREFIXED, Way.UNPREFIXED)
    installer = "dev.d/tools/pull_clients.sh"

    def __init__(self, world, way, mirror=f"http://127.0.0.1:{MIRROR_PORT}"):
        if not shutil.which(self.program):
            raise Skip(f"{self.kind} is not here; run {self.installer}")
        self.world, self.way, self.mirror = world, way, mirror
        self.mirror_host = mirror.partition("://")[2]
        self._name = f"{self.kind.split()[0].lower()}-{os.urandom(2).hex()}"
        self.home = world.scratch.dir(self._name)
        self._store = os.path.join(self.home, "store")
        self.env = {"HOME": self.home, "TMPDIR": world.scratch.dir(self._name, "tmp"),
                    **{name: os.environ[name] for name in ("PATH", "SSL_CERT_FILE", "SSL_CERT_DIR", "CURL_CA_BUNDLE")}}
        if way is Way.PROXY:
            self.env["http_proxy"] = mirror
        self._set_up()
        self.log_out()

    def registries(self):
        """Those that this set-up reaches. The first must be the node's default registry."""
        return [self.world.hub] if self.way is Way.UNPREFIXED else [self.world.hub, self.world.corp, self.world.basic]

    def repositories(self, registry):
        return registry.repositories

    def log_in(self, registry, login=None):
        """Stores the registry's login, or `login`, where this set-up needs it."""
        self._log_in(self._host(registry), login or registry.login)

    def pull(self, registry, repo):
        """Pulls the tag v1 into an empty store. Raises PullFailed with the client's message, or WrongContent."""
        shutil.rmtree(self._store, ignore_errors=True)
        os.mkdir(self._store)
        self._pull(self._host(registry), f"{registry.name}/{repo}" if self.way is Way.PREFIXED else repo, registry.images[repo])

    def pull_through_node(self, registry, repo):
        """A pull in which the client itself takes no blob from the registry. Returns the copies that nodes took."""
        total, by_nodes = registry.blob_bytes(), registry.blob_bytes("waggle")
        self.pull(registry, repo)
        total, by_nodes = registry.blob_bytes() - total, registry.blob_bytes("waggle") - by_nodes
        expect_equal(total - by_nodes, 0, f"blob bytes that {self.kind} itself took from {registry.name}/{repo}")
        return by_nodes / registry.images[repo].blob_bytes

    def refusal(self, registry, repo):
        """The message of a pull that must fail."""
        message = None
        try:
            self.pull(registry, repo)
        except PullFailed as failure:
            message = str(failure)
        expect(message, f"{self.kind} got {registry.name}/{repo}")
        return message

    def _set_up(self):
        pass

    def _host(self, registry):
        return self.mirror_host if self.way in (Way.PREFIXED, Way.UNPREFIXED) else registry.name

    def _is_plain(self, host):
        return self.way is Way.PROXY or self.mirror == "http://" + host

    def _run(self, *words):
        done = subprocess.run([*self.world.scratch.prefix, self.program, *words], env=self.env, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, errors="replace", timeout=100)
        if done.returncode != 0:
            raise PullFailed(f"{self.kind} ended with {done.returncode}: {' '.join(done.stderr.split())[-700:]}")
        return done.stdout

    def _check_store(self, directory, image):
        check_files({digest: os.path.join(self._store, directory, digest[7:]) for digest in image.digests})
