"""Drivers of the clients that need no daemon: Apptainer, skopeo and oras."""

import os
import subprocess

from ..network.site import write
from ..nodes.cluster import program
from ..runner.cases import expect_equal
from .client import DEPS, Client, Way


class _RegistriesConfReader(Client):
    def _set_up(self):
        self._config = os.path.join(self.home, ".config", "containers", "registries.conf")
        write(self._config, "")
        if self.way is Way.MIRROR:
            self.apply()

    def apply(self, *options):
        """`waggle registries apply`, run by this user."""
        done = subprocess.run([program("waggle"), "registries", "--config", self._config, "--mirror", self.mirror, "apply",
                               *options, *(registry.name for registry in self.registries())],
                              env=self.env, capture_output=True, text=True, timeout=30)
        expect_equal(done.returncode, 0, f"waggle registries apply: {done.stderr}")

    def log_in(self, registry, login=None):
        """These clients send a mirror only the login that is stored for the mirror's host."""
        super().log_in(registry, login if self.way is not Way.MIRROR else None)
        if self.way is Way.MIRROR:
            self._log_in(self.mirror_host, login or registry.login)

    def log_in_at_registry_only(self, registry):
        self._log_in(registry.name, registry.login)


class Apptainer(_RegistriesConfReader):
    kind, program = "Apptainer", os.path.join(DEPS, "conda", "apptainer", "bin", "apptainer")

    def _set_up(self):
        self.env.update(APPTAINER_CONFIGDIR=os.path.join(self.home, ".apptainer"), APPTAINER_CACHEDIR=self._store,
                        PATH=os.path.dirname(self.program) + ":" + self.env["PATH"])
        super()._set_up()

    def _log_in(self, host, login):
        self._run("registry", "login", "--username", login.user, "--password", login.password, "docker://" + host)

    def log_out(self):
        write(os.path.join(self.env["APPTAINER_CONFIGDIR"], "docker-config.json"), "{}", 0o600)

    def _pull(self, host, path, image):
        self._run("pull", *["--no-https"] * self._is_plain(host), os.path.join(self._store, "image.sif"),
                  f"docker://{host}/{path}:v1")
        self._check_store("cache/blob/blobs/sha256", image)

    def build(self, name):
        self._run("build", "--force", os.path.join(self.home, "built.sif"), "docker://" + name)


class ApptainerWithVariables(Apptainer):
    """Its login is in the environment, and goes to whichever realm it is told."""

    kind, ways = "Apptainer with APPTAINER_DOCKER_PASSWORD", (Way.MIRROR,)

    def _log_in(self, _host, login):
        self.env.update(APPTAINER_DOCKER_USERNAME=login.user, APPTAINER_DOCKER_PASSWORD=login.password)

    def log_out(self):
        super().log_out()
        self.env = {name: value for name, value in self.env.items() if not name.startswith("APPTAINER_DOCKER_")}


class Skopeo(_RegistriesConfReader):
    kind = program = "skopeo"
    installer = "./dev setup"

    def _set_up(self):
        super()._set_up()
        self.env["REGISTRY_AUTH_FILE"] = os.path.join(self.home, "auth.json")

    def _log_in(self, host, login):
        self._run("login", *["--tls-verify=false"] * self._is_plain(host), "-u", login.user, "-p", login.password, host)

    def log_out(self):
        write(self.env["REGISTRY_AUTH_FILE"], '{"auths": {}}', 0o600)

    def _pull(self, host, path, image):
        self._run("copy", "--insecure-policy", "--preserve-digests", *["--src-tls-verify=false"] * self._is_plain(host),
                  f"docker://{host}/{path}:v1", f"oci:{self._store}:v1")
        self._check_store("blobs/sha256", image)


class Oras(Client):
    kind, program = "oras", os.path.join(DEPS, "conda", "oras", "bin", "oras")
    ways = (Way.PREFIXED, Way.UNPREFIXED)

    def _log_in(self, host, login):
        self._run("login", *["--plain-http"] * self._is_plain(host), "-u", login.user, "-p", login.password, host)

    def log_out(self):
        empty_docker_config(self.home)

    def _pull(self, host, path, image):
        self._run("copy", *["--from-plain-http"] * self._is_plain(host), "--to-oci-layout", f"{host}/{path}:v1",
                  self._store + ":v1")
        self._check_store("blobs/sha256", image)


def empty_docker_config(home):
    """Without any entry, a client would store its logins in the machine's keyring."""
    write(os.path.join(home, ".docker", "config.json"), '{"auths": {"unused.test": {}}}', 0o600)
