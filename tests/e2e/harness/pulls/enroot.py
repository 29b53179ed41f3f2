"""The requests of `enroot import`, made with curl in the order and with the options of enroot's src/docker.sh."""

import concurrent.futures
import json
import os
import pathlib
import re

from ..clients.basic import PullFailed, check_files
from ..mocks.mock_registry import basic
from ..network.site import write
from ..origins.image import INDEX_TYPE, MANIFEST_TYPE
from .client import Client, Way

_ACCEPT_INDEX = f"Accept: application/vnd.docker.distribution.manifest.list.v2+json, {INDEX_TYPE}"
_ACCEPT_MANIFEST = f"Accept: application/vnd.docker.distribution.manifest.v2+json, {MANIFEST_TYPE}"


class Enroot(Client):
    """It never asks /v2/, and authenticates only if its first request is challenged. Plain HTTP stands for ENROOT_ALLOW_HTTP."""

    kind, program, installer = "enroot", "curl", "./dev setup"
    ways = (Way.PREFIXED, Way.UNPREFIXED, Way.PROXY)

    def log_in(self, registry, login=None):
        """curl looks the password up by the realm's host, so a registry's token server needs a line too."""
        host = self._host(registry)
        for machine in [host.partition(":")[0]] if host == self.mirror_host else [host, "auth." + registry.name]:
            self._logins[machine] = login or registry.login

    def log_out(self):
        self._logins = {}

    def _host(self, registry):
        host = super()._host(registry)
        return "registry-1.docker.io" if host == "docker.io" else host

    def _pull(self, host, path, image):
        self._protocols = "=http,https" if self._is_plain(host) else "=https"
        base = f"{'http' if self._is_plain(host) else 'https'}://{host}/v2/{path}"
        url = base + "/manifests/v1"
        header = self._authenticate(host, url)
        index = self._curl("index", url, "-H", _ACCEPT_INDEX, *header, tolerated=(401, 404)).read_text()
        if '"manifests"' in index:
            url = f"{base}/manifests/{json.loads(index)['manifests'][0]['digest']}"
        files = {image.manifest.digest: self._curl("manifest", url, "-H", _ACCEPT_MANIFEST, *header)}
        check_files(files)

        def download(blob):
            files[blob.digest] = self._curl(blob.digest, f"{base}/blobs/{blob.digest}", "-f", *header)

        download(image.config)
        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            list(pool.map(download, image.layers))
        check_files(files)

    def _authenticate(self, host, url):
        """curl's options for all later requests."""
        head = self._curl("head", url, "-I", tolerated=(401,)).read_text()
        challenge = re.search(r"(?im)^www-authenticate: (\S+) (\S+)", head)  # enroot reads no further than a blank
        if not challenge:
            return []
        fields = dict(re.findall(r'(\w+)="([^"]*)', challenge[2]))
        realm = fields.pop("realm")
        options = ["-G", *(word for name, value in fields.items() for word in ("--data-urlencode", f"{name}={value}"))]
        if login := self._logins.get(host.partition(":")[0]):
            netrc = os.path.join(self.home, ".credentials")
            write(netrc, "".join(f"machine {machine} login {user} password {password}\n"
                                 for machine, (user, password) in self._logins.items()), 0o600)
            options += ["--netrc-file", netrc]
        if challenge[1] == "Basic":
            self._curl("probe", url, *options)
            return ["-H", "Authorization: " + basic(*login)] if login else []
        answer = json.loads(self._curl("token", realm, *options).read_text())
        token = answer.get("token") or answer.get("access_token")
        return ["-H", "Authorization: Bearer " + token] if token else []

    def _curl(self, name, url, *options, tolerated=()):
        """The path of the file `name`, which holds the response."""
        path = pathlib.Path(self._store, name)
        status = int(self._run("--proto", self._protocols, "--retry", "0", "--connect-timeout", "30", "-SsL", "-o", path,
                               "-w", "%{http_code}", *options, "--", url))
        if status >= 400 and status not in tolerated:
            raise PullFailed(f"enroot: {url} answered {status}")
        return path
