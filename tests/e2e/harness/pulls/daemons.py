"""Drivers of the clients that pull in a daemon: containerd, Docker Engine and Ollama."""

import json
import os
import pathlib

from ..clients import basic as clients
from ..clients.basic import PullFailed, WrongContent, check_files
from ..clients.runtimes import Containerd2WithCri, ContainerdWithCri
from ..network.site import waggle_json, write
from ..runner import process
from ..runner.cases import Skip
from .client import DEPS, Client, Way
from .registries import PUBLIC
from .tools import empty_docker_config


class Containerd(Client):
    """Pulls over CRI, with the login as a pull secret."""

    kind, program, installer = "containerd 1.6", "containerd", "./dev setup"
    _runtime_class = ContainerdWithCri

    def _set_up(self):
        self._runtime = self._runtime_class(self.world.scratch, self._name).start()
        if self.way is Way.MIRROR:
            waggle_json("containerd", "--config", os.path.join(self._runtime.home, "config.toml"),
                        "--hosts-dir", self._runtime.hosts_dir, "--mirror", self.mirror, "apply")
        else:
            write(os.path.join(self._runtime.hosts_dir, self.mirror_host, "hosts.toml"),
                  f'server = "{self.mirror}"\n[host."{self.mirror}"]\n')

    def _log_in(self, host, login):
        self._secrets[host] = login

    def log_out(self):
        self._secrets = {}

    def _pull(self, host, path, image):
        self._runtime.forget_all()
        self._runtime.pull_name_by_cri(f"{host}/{path}:v1", self._secrets.get(host))
        self._runtime.verify(image)


class Containerd2(Containerd):
    kind, program, installer = "containerd 2", Containerd2WithCri.containerd, "dev.d/tools/containerd2.sh"
    _runtime_class = Containerd2WithCri


class _Served(Client):
    def _start_daemon(self, words, probe):
        """Waits until the client's command `probe` succeeds or the daemon ends, and returns the daemon."""
        daemon = self.world.scratch.start(self._name, words, env=self.env)

        def has_settled():
            try:
                self._run(probe)
            except PullFailed:
                return not daemon.running()
            return True

        process.wait_for(has_settled, 60, f"{self.kind} answers", every=0.1)
        return daemon


class Docker(_Served):
    """Debian's dockerd, with a containerd and a /run of its own and without networking for containers."""

    kind, program = "Docker", os.path.join(DEPS, "docker", "usr", "bin", "docker")

    def registries(self):
        return [self.world.hub] if self.way is Way.MIRROR else super().registries()

    def _set_up(self):
        self.env["DOCKER_HOST"] = f"unix://{self.home}/docker.sock"
        config = os.path.join(self.home, "daemon.json")
        write(config, json.dumps({
            "hosts": [self.env["DOCKER_HOST"]], "containerd": clients.Containerd(self.world.scratch, self._name).start().address,
            "data-root": f"{self.home}/data", "deprecated-key-path": f"{self.home}/key.json", "storage-driver": "vfs",
            "bridge": "none", "iptables": False, "ip-forward": False, "ip-masq": False,
            "registry-mirrors": [self.mirror] if self.way is Way.MIRROR else []}))
        daemon = self._start_daemon(["unshare", "--mount", "sh", "-ec", 'mount -t tmpfs run /run; exec "$@"', "sh",
                                     os.path.join(DEPS, "docker", "usr", "sbin", "dockerd"), "--config-file", config], "images")
        if not daemon.running():
            raise Skip(f"dockerd does not run here: {daemon.tail(1)}")

    def _log_in(self, host, login):
        self._run("login", "-u", login.user, "-p", login.password, host)

    def log_out(self):
        empty_docker_config(self.home)

    def _pull(self, host, path, image):
        output = self._run("pull", f"{host}/{path}:v1")
        self._run("rmi", f"{host}/{path}:v1")
        if f"Digest: {image.top.digest}" not in output:
            raise WrongContent(f"Docker did not get {image.top.digest}: {output}")


class Ollama(_Served):
    """Its names have exactly three parts, which leaves no room for a prefix. Its login is a key that the registry knows."""

    kind, program = "Ollama", os.path.join(DEPS, "conda", "ollama", "bin", "ollama")
    ways = (Way.UNPREFIXED, Way.PROXY)

    def registries(self):
        return self.world.model_registries[:1 if self.way is Way.UNPREFIXED else None]

    def repositories(self, registry):
        """Ollama signs only for a realm on the host in the model's name, so a private model must keep its name."""
        return (PUBLIC,) if self.way is Way.UNPREFIXED else registry.repositories

    def _set_up(self):
        self.env.update(OLLAMA_HOST=f"127.0.0.1:{process.free_port()}", OLLAMA_MODELS=self._store, OLLAMA_NO_CLOUD="1")
        self._start_daemon([self.program, "serve"], "list")
        self._key = pathlib.Path(self.home, ".ollama", "id_ed25519.pub").read_text().split()[1]

    def log_in(self, registry, login=None):
        registry.keys.add(self._key)

    def log_out(self):
        for registry in self.registries():
            registry.keys.discard(self._key)

    def _pull(self, host, path, image):
        self._run("pull", *["--insecure"] * self._is_plain(host), f"{host}/{path}:v1")
        check_files({image.manifest.digest: f"{self._store}/manifests/{host}/{path}/v1",
                     **{blob.digest: f"{self._store}/blobs/sha256-{blob.digest[7:]}" for blob in image.blobs}})
