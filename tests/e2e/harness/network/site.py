"""A node in a network of its own, where registries have real names and listen on port 443; needs root."""

import json
import os
import shutil
import subprocess

from ..clients.runtimes import Containerd2WithCri, ContainerdWithCri
from ..mocks.mock_registry import Authority, MockRegistry
from ..nodes.cluster import Cluster, program
from ..origins.image import make_image
from ..runner.cases import Skip, expect_equal
from ..runner.needs import needs_programs
from ..runner.process import clean_environment
from .namespace import enter_private_network

ADDRESSES = {"a.test": "10.99.0.2", "b.test": "10.99.0.3", "mirror.test": "10.99.0.4", "eu.corp.test": "10.99.0.5",
             "registry-1.docker.io": "10.99.0.6", "localhost": "127.0.0.1"}


def write(path, text, mode=0o644):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as file:
        file.write(text)
    os.chmod(path, mode)


def copy(source, path):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    shutil.copy(source, path)


def waggle_json(*words, status=0):
    run = subprocess.run([program("waggle"), "--json", *words], capture_output=True, text=True, timeout=30, check=False,
                         env=clean_environment())
    expect_equal(run.returncode, status, f"waggle {' '.join(words)}: {run.stdout}{run.stderr}")
    return json.loads(run.stdout) if run.stdout else None


class _NoRegistry:
    endpoint = "http://127.0.0.1:9"


class Site:
    """Every program started here trusts `public_ca`, as it would a CA of the system; none knows `private_ca`."""

    def __init__(self, scratch):
        self.scratch = scratch
        enter_private_network(scratch, ["10.99.0.1/24"], ADDRESSES)
        self.public_ca, self.private_ca = Authority(scratch, "public"), Authority(scratch, "private")
        scratch.prefix = [*scratch.prefix, "env", "-u", "HTTPS_PROXY", "-u", "https_proxy", "-u", "HTTP_PROXY",
                          "-u", "http_proxy", f"SSL_CERT_FILE={self.public_ca.certificate}"]
        self.etc = scratch.dir("etc")
        self.first, self.second = (os.path.join(self.etc, owner, "certs.d") for owner in ("containerd", "docker"))
        self.registries = []
        self._image_count = 0

    def image(self, repo="team/app"):
        self._image_count += 1
        return make_image(self.scratch.dir("images", str(self._image_count)), repo, [300_000])

    def registry(self, name, image, authority="public", client_ca=None):
        """A registry "host[:port]" with `image` as v1. `authority`: "public", "private" or None for plain HTTP."""
        host, _, port = name.partition(":")
        issuer = {"public": self.public_ca, "private": self.private_ca, None: None}[authority]
        registry = MockRegistry(self.scratch, ADDRESSES[host], int(port or (443 if issuer else 80)),
                                issuer and issuer.issue(host, host, ADDRESSES[host]), client_ca)
        registry.push(image)
        self.registries.append(registry)
        return registry

    def reset(self):
        """No registry runs, and the configuration directories are gone."""
        for registry in self.registries:
            registry.stop()
        self.registries = []
        shutil.rmtree(self.etc)
        os.mkdir(self.etc)

    def use_as_etc_containers(self, directory):
        """For the programs that are started from now on."""
        needs_programs("buildah")  # its package brings the mount point, which conda's skopeo lacks
        expect_equal(self.scratch.start("mount", ["mount", "--bind", directory, "/etc/containers"]).wait(10), 0, "mount")

    def node(self):
        """A waggled that is not started yet and knows no registry. The mocks redirect to loopback."""
        node = Cluster(self.scratch, _NoRegistry, 1, config={"upstream": {"allow_local": ["127.0.0.1"]}}).nodes[0]
        plain = node.config
        node.change_config({"upstream": {"certs_dirs": [self.first, self.second]}})
        checked = subprocess.run([program("waggled"), "--config", node.config_path, "--check"], capture_output=True,
                                 timeout=20, check=False, env=clean_environment())
        if checked.returncode != 0:  # an earlier release, chosen with WAGGLE_BUILD
            node.write_config(plain)
        return node

    def containerd(self, generation, config_path, name="node", more_config=""):
        """A running containerd 1 or 2 with CRI; its configuration is in `config_file`."""
        client = {1: ContainerdWithCri, 2: Containerd2WithCri}[generation](self.scratch, name)
        if not client.can_be_tried():
            raise Skip(f"containerd {generation}.x is not here (dev.d/tools/containerd2.sh builds 2.x)")
        client.config = client.config.replace("{hosts}", config_path) + more_config
        client.config_file = os.path.join(client.home, "config.toml")
        return client.start()
