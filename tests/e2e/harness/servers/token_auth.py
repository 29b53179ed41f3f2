"""A private registry: docker-registry with `auth: token`, and the token server that it trusts.

The protocol is that of distribution's docs/spec/auth (token, jwt, oauth): the registry answers 401 and names the
realm, the client buys a signed token there for its scope, the registry checks signature and access.
"""

import base64
import dataclasses
import http.server
import json
import os
import re
import subprocess
import threading
import time
import urllib.parse

from ..clients.basic import HOST
from ..mocks.mock_registry import TokenAuth
from .registry import Registry

SERVICE, ISSUER = "registry.test", "waggle-e2e tokens"
PUSHER = "pusher"  # the harness's own account, in the registry's log

_AUTH = """auth:
  token: {{ realm: "{realm}", service: "{service}", issuer: "{issuer}", rootcertbundle: "{certificate}" }}
"""


@dataclasses.dataclass
class User:
    password: str
    repositories: set  # what it may pull


@dataclasses.dataclass
class TokenRequest:
    """One request that the token server answered. `user` is what the client says; None: it names nobody."""

    method: str
    user: str | None
    scopes: list
    status: int = 0
    access: list = dataclasses.field(default_factory=list)  # as in the token
    user_agent: str = ""


class _Server(http.server.ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 128

    def handle_error(self, request, client_address):
        pass  # a client that went away


class TokenServer:
    """Sells tokens to `users` {name: User}, which may be changed at any time, as `lifetime` [s] may.

    Who names nobody gets a token that opens nothing, as at Docker Hub; a wrong password is answered with 401.
    """

    def __init__(self, scratch, users, lifetime=300):
        self.users, self.lifetime = users, lifetime
        self.status = None  # answers this code to everything
        self.issued = {}  # token: the repositories that it opens
        self._requests, self._lock = [], threading.Lock()
        home = scratch.dir("tokens")
        self._key, self.certificate = os.path.join(home, "key.pem"), os.path.join(home, "certificate.pem")
        _openssl("req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=waggle-e2e",
                 "-keyout", self._key, "-out", self.certificate)
        self._x5c = base64.b64encode(_openssl("x509", "-in", self.certificate, "-outform", "DER")).decode()
        server = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self):
                query = urllib.parse.parse_qs(urllib.parse.urlsplit(self.path).query)
                server._answer(self, query, *_basic(self.headers.get("Authorization", "")))

            def do_POST(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
                form = urllib.parse.parse_qs(body)
                server._answer(self, form, form.get("username", [None])[0], form.get("password", [""])[0])

            def log_message(self, *_):
                pass

        self._server = _Server(("127.0.0.1", 0), Handler)
        self.host = f"127.0.0.1:{self._server.server_address[1]}"
        self.realm = f"http://{self.host}/token"
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()
        scratch.defer(self.stop)

    def stop(self):
        self._server.shutdown()
        self._server.server_close()

    def requests(self):
        with self._lock:
            return list(self._requests)

    def tokens_given(self, user=None):
        """How many tokens were sold, to `user` alone when one is named."""
        return sum(request.status == 200 and user in (None, request.user) for request in self.requests())

    def make_token(self, subject, access, lifetime=None):
        """A signed token for `access` [{type, name, actions}]."""
        now = int(time.time())
        claims = {"iss": ISSUER, "sub": subject, "aud": SERVICE, "iat": now, "nbf": now - 10,
                  "exp": now + (lifetime or self.lifetime), "jti": os.urandom(8).hex(), "access": access}
        text = ".".join(_base64url(json.dumps(part).encode())
                        for part in ({"typ": "JWT", "alg": "RS256", "x5c": [self._x5c]}, claims))
        token = text + "." + _base64url(_openssl("dgst", "-sha256", "-sign", self._key, input=text.encode()))
        self.issued[token] = [entry["name"] for entry in access if "pull" in entry["actions"]]
        return token

    def _answer(self, handler, query, name, password):
        request = TokenRequest(handler.command, name, " ".join(query.get("scope", [])).split(),
                               user_agent=handler.headers.get("User-Agent", ""))
        user = self.users.get(name)
        if self.status:
            request.status = self.status
        elif query.get("service") != [SERVICE]:
            request.status = 400
        elif name is not None and (user is None or user.password != password):
            request.status = 401
        else:
            request.status, request.access = 200, _granted(request.scopes, user)
        answer = {"errors": [{"code": "DENIED", "message": "no token for you"}]}
        if request.status == 200:
            token = self.make_token(name or "", request.access)
            answer = {"token": token, "access_token": token, "expires_in": self.lifetime,
                      "issued_at": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}
        with self._lock:
            self._requests.append(request)
        body = json.dumps(answer).encode()
        handler.send_response(request.status)
        handler.send_header("Content-Type", "application/json")
        handler.send_header("Content-Length", str(len(body)))
        handler.end_headers()
        handler.wfile.write(body)


def _granted(scopes, user):
    """What of `repository:NAME:ACTION,..` this user may do: pull what is its own."""
    access = []
    for scope in scopes:
        kind, _, rest = scope.partition(":")
        name, _, actions = rest.rpartition(":")
        if user and kind == "repository" and name in user.repositories and "pull" in actions.split(","):
            access.append({"type": kind, "name": name, "actions": ["pull"]})
    return access


def _basic(header):
    """(user, password) of an Authorization header, (None, "") without one."""
    scheme, _, value = header.partition(" ")
    if scheme.lower() != "basic":
        return None, ""
    name, _, password = base64.b64decode(value).decode().partition(":")
    return name, password


def _base64url(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def _openssl(*args, **options):
    return subprocess.run(["openssl", *args], check=True, capture_output=True, timeout=30, **options).stdout


class PrivateRegistry(Registry):
    """A registry that gives nothing without a token of its server, `tokens`; pushes work as on any other.

    `users` {name: (password, repositories that it may pull)}; `config_for(name)` lets waggled in as that user.
    """

    def __init__(self, scratch, users, rate=None, name="private"):
        self._home = scratch.dir(name)
        self.tokens = TokenServer(scratch, {user: User(password, set(repositories))
                                            for user, (password, repositories) in users.items()})
        super().__init__(scratch, rate, name)
        if self._mock:
            auth = TokenAuth(self._mock)
            auth.realm, auth.service, auth.tokens = self.tokens.realm, SERVICE, self.tokens.issued
            self._mock.filters.append(auth)

    def _more_config(self):
        return _AUTH.format(realm=self.tokens.realm, service=SERVICE, issuer=ISSUER,
                            certificate=self.tokens.certificate)

    def _authorization(self, path):
        pushed = re.match(r"/v2/(.+)/(?:blobs|manifests)/", path)
        access = [{"type": "repository", "name": pushed[1], "actions": ["pull", "push"]}] if pushed else []
        return {"Authorization": "Bearer " + self.tokens.make_token(PUSHER, access)}

    def config_for(self, user, registry=HOST):
        """waggled's configuration: endpoint and credentials, and that the realm may be on loopback."""
        path = os.path.join(self._home, user + ".pass")
        with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w") as file:
            file.write(self.tokens.users[user].password + "\n")
        return {"upstream": {"allow_local": [self.tokens.host], "registries": {
            registry: {"endpoint": self.endpoint, "username": user, "password_file": path}}}}
