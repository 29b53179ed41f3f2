"""The network of a case: its registries, and nodes that find them by name."""

import functools
import os

from ..mocks.mock_registry import Authority, MockRegistry
from ..network.namespace import enter_private_network
from ..nodes.cluster import CLOSED_PORT, MIRROR_PORT, Cluster, merged
from ..runner import process
from ..runner.cases import expect
from .registries import BasicRegistry, ModelRegistry, TokenRegistry

_HUB_NAMES = ("docker.io", "registry-1.docker.io", "index.docker.io")
_HOSTS = ("auth.docker.io", "corp.test", "auth.corp.test", "basic.test", "models.test", "lab.test", "eu.corp.test",
          *(f"{label}.storage.test" for label in ("docker", "corp", "basic", "models", "lab", "eu")))
_ADDRESSES = {**dict.fromkeys(_HUB_NAMES, "10.99.0.2"), **{host: f"10.99.0.{3 + i}" for i, host in enumerate(_HOSTS)}}


class World:
    """A network with loopback alone, where docker.io is a mock; needs root. Programs trust `authority` as a CA of the system."""

    def __init__(self, scratch):
        self.scratch = scratch
        enter_private_network(scratch, ["10.99.0.1/24"], _ADDRESSES)
        self.authority = Authority(scratch)
        # A case has a process of its own, so these changes end with it.
        for name in list(os.environ):
            if name.lower().endswith("_proxy") or name.startswith(("DOCKER_", "APPTAINER_", "OLLAMA_", "REGISTRY_", "XDG_")):
                del os.environ[name]
        os.environ.update(SSL_CERT_FILE=self.authority.certificate, CURL_CA_BUNDLE=self.authority.certificate,
                          SSL_CERT_DIR=scratch.dir("no-certificates"))
        self._registries = []
        self._node_count = 0
        scratch.defer(self._write_request_log)
        self.hub = self._add(TokenRegistry, *_HUB_NAMES)
        self.corp = self._add(TokenRegistry, "corp.test")
        self.basic = self._add(BasicRegistry, "basic.test")

    @functools.cached_property
    def corp_sibling(self):
        return self._add(BasicRegistry, "eu.corp.test")

    @functools.cached_property
    def model_registries(self):
        return [self._add(ModelRegistry, name) for name in ("models.test", "lab.test")]

    def nodes(self, count, access="open", default=None, has_tls=False):
        """A new cluster that is ready. Its mirrors are at 127.0.0.1:30000, :30010 and so on."""
        return self._cluster(count, access, default, has_tls).start().nodes

    def node(self, access="open", default=None, has_tls=False):
        return self.nodes(1, access, default, has_tls)[0]

    def isolated_node(self, access="open", default=None, has_tls=False):
        """A new node whose only seed is down. It listens, and is not ready during its first 10 s."""
        cluster = self._cluster(1, access, default, has_tls)
        node = cluster.nodes[0]
        node.change_config({"cluster": {"join": [f"{cluster.net}.254:{CLOSED_PORT}"]}})
        process.wait_for(node.start().alive, 20, f"{node.name} listens")
        return node

    def expect_no_stray_credential(self):
        strays = [line for registry in self._registries for line in registry.foreign_credentials()]
        expect(not strays, "credentials went astray: " + "; ".join(strays))

    def _cluster(self, count, access, default, has_tls):
        mirror = {"access": access, "default_registry": (default or self.hub).name}
        if has_tls:
            mirror["tls_cert"], mirror["tls_key"] = self.authority.issue("mirror", "127.0.0.1")
        cluster = Cluster(self.scratch, self.hub.api, count, config={"mirror": mirror}, first=self._node_count + 1)
        self._node_count += count
        for index, node in enumerate(cluster.nodes):
            host = f"127.0.0.1:{MIRROR_PORT + 10 * index}"
            node.mirror = ("https://" if has_tls else "http://") + host
            node.write_config({**merged(node.config, {"mirror": {"bind": [host]}}), "upstream": {"certs_dirs": []}})
        return cluster

    def _add(self, kind, *names):
        self._registries.append(kind(self._serve, *names))
        return self._registries[-1]

    def _serve(self, name, *aliases):
        server = MockRegistry(self.scratch, _ADDRESSES[name], 443, self.authority.issue(name, name, *aliases))
        server.host, server.endpoint = name, "https://" + name
        return server

    def _write_request_log(self):
        with open(os.path.join(self.scratch.dir("logs"), "requests.log"), "w") as log:
            for server in (server for registry in self._registries for server in registry.servers):
                for request in list(server.requests):
                    print(server.host, request.method, request.target, request.status, request.sent,
                          *(request.headers.get(name, "-") for name in ("range", "authorization", "user-agent")), file=log)
