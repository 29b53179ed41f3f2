"""Registries as the public ones are built: an API host, a token server and a storage host, which all record what they get."""

import base64
import collections
import hashlib
import json
import os
import pathlib
import subprocess
import tempfile
import urllib.parse

from ..mocks.mock_registry import BasicAuth, Response, TokenAuth, basic, error, redirect
from ..origins.image import make_image

PUBLIC, PRIVATE = "team/public", "team/private"  # the same names everywhere, so a mix-up of registries gives a wrong image

Login = collections.namedtuple("Login", "user password")


def credentials_in(request):
    """The credentials in the header, query and form of a request, each as an Authorization value."""
    fields = {**request.query, **urllib.parse.parse_qs(request.body.decode())}
    found = [request.headers.get("authorization"), *("Bearer " + token for token in fields.get("refresh_token", []))]
    if "password" in fields:
        found.append(basic(fields.get("username", [""])[0], fields["password"][0]))
    return set(found) - {None, basic("", "")}  # containers/image answers a Basic challenge even without a login


def _readable(credential):
    scheme, _, value = credential.partition(" ")
    return base64.b64decode(value).decode(errors="replace") if scheme == "Basic" else credential[:60]


class _Registry:
    """`name` is what image names begin with. `serve(*host names)` starts a MockRegistry. `images`: {repository: Image}."""

    repositories = (PUBLIC, PRIVATE)
    _layer_sizes = (2_200_000, 50_000)  # containerd 2.x reads the first in three ranges

    def __init__(self, serve, name, *aliases):
        self.name, self._label = name, name.partition(".")[0]
        prefix = "dckr_pat_" if name == "docker.io" else f"{self._label}-"  # as Docker Hub's access tokens begin
        self.login = Login(f"{self._label}-user", prefix + os.urandom(6).hex())
        self.bound_login = Login(f"{name}/{self.login.user}", self.login.password)  # tells a node whose password it is
        self.api, self.storage = serve(name, *aliases), serve(f"{self._label}.storage.test")
        self.servers = [self.api, self.storage]
        self._signature = os.urandom(8).hex()
        self._tokens = {}
        self.api.filters += [self._make_guard(serve), self._redirect_blobs]
        self.storage.serve = self._serve_signed
        self.images = {}
        for repo in self.repositories:
            self.publish(repo, *self._layer_sizes)

    def publish(self, repo, *layer_sizes):
        """Moves the tag v1 to a new image."""
        self.images[repo] = make_image(self.api.scratch.dir("images", os.urandom(4).hex()), repo, layer_sizes)
        self.api.push(self.images[repo])
        return self.images[repo]

    def blob_bytes(self, agent=None):
        return self.storage.blob_bytes(agent)

    def foreign_credentials(self):
        """A line for each credential that one of the servers should not have got. The storage host should get none."""
        return sorted({f"{server.host} got {_readable(credential)} from {request.agent}"
                       for server in self.servers for request in list(server.requests)
                       for credential in credentials_in(request) if server is self.storage or not self._owns(credential)})

    def _owns(self, credential):
        return _readable(credential).endswith(":" + self.login.password) or credential.removeprefix("Bearer ") in self._tokens

    def _redirect_blobs(self, request, proceed):
        response = proceed(request)
        if request.method == "GET" and "/blobs/" in request.path and response.status != 404:
            return redirect(f"{self.storage.endpoint}{request.path}?signature={self._signature}")
        return response

    def _serve_signed(self, request):
        return self.api.serve(request) if request.query.get("signature") == [self._signature] else Response(403)


class TokenRegistry(_Registry):
    """Even a public image needs a token, as at Docker Hub."""

    def _make_guard(self, serve):
        server = serve("auth." + self.name)
        guard = TokenAuth(server, dict([self.login]), [PUBLIC])
        server.filters.append(guard)
        self.servers.append(server)
        self._tokens, self._user_tokens = guard.tokens, guard.user_tokens
        self._users = guard.users
        return guard

    def add_account(self, user, password):
        self._users[user] = password
        return Login(user, password)

    def spend_anonymous_quota(self):
        """Docker Hub counts a manifest's GET as a pull, but not its HEAD. A user who has logged in has a separate quota."""
        def limit(request, proceed):
            is_user = request.headers.get("authorization", "").removeprefix("Bearer ") in self._user_tokens
            if is_user or request.method != "GET" or "/manifests/" not in request.path:
                return proceed(request)
            return error(429, "TOOMANYREQUESTS", **{"RateLimit-Limit": "100;w=21600", "RateLimit-Remaining": "0;w=21600"})
        self.api.filters.append(limit)


class BasicRegistry(_Registry):
    """Every request needs the password, as at ECR."""

    repositories = (PRIVATE,)

    def _make_guard(self, _serve):
        return BasicAuth(dict([self.login]))


class ModelRegistry(_Registry):
    """A registry for Ollama. Public models need no token. Others need one for which a key in `keys` has signed the request's URL.

    The client's server/auth.go defines the signature, and accepts only a realm on the registry's own host."""

    _layer_sizes = (2_200_000,)  # Ollama spends a second on each blob
    _ED25519_DER_PREFIX = bytes.fromhex("302a300506032b6570032100")  # RFC 8410

    def _make_guard(self, _serve):
        self.keys = set()
        return self._guard

    def _owns(self, credential):
        return super()._owns(credential) or any(request.headers.get("authorization") == credential and self._is_signed(request)
                                                for request in list(self.api.requests))

    def _guard(self, request, proceed):
        given = request.headers.get("authorization", "")
        if request.path == "/token":
            if given.partition(":")[0] not in self.keys or not self._is_signed(request):
                return error(401, "UNAUTHORIZED")
            token = os.urandom(12).hex()
            self._tokens[token] = [PRIVATE]
            return Response(200, {"Content-Type": "application/json"}, json.dumps({"token": token}).encode())
        if PRIVATE not in request.path or given.removeprefix("Bearer ") in self._tokens:
            return proceed(request)
        challenge = f'Bearer realm="{self.api.endpoint}/token",service="{self.name}",scope="repository:{PRIVATE}:pull"'
        return error(401, "UNAUTHORIZED", **{"WWW-Authenticate": challenge})

    def _is_signed(self, request):
        key, _, signature = request.headers["authorization"].partition(":")
        if not signature:
            return False
        files = {"key": self._ED25519_DER_PREFIX + base64.b64decode(key)[-32:], "signature": base64.b64decode(signature),
                 "text": f"GET,{self.api.endpoint}{request.target},".encode()
                         + base64.b64encode(hashlib.sha256().hexdigest().encode())}
        with tempfile.TemporaryDirectory() as directory:
            for name, content in files.items():
                pathlib.Path(directory, name).write_bytes(content)
            return subprocess.run(["openssl", "pkeyutl", "-verify", "-pubin", "-keyform", "DER", "-inkey", "key", "-rawin",
                                   "-in", "text", "-sigfile", "signature"], cwd=directory, capture_output=True).returncode == 0
