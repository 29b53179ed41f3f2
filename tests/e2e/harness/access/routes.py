"""Every route by which a caller can ask a node for a blob, and the judgement of the response."""

import contextlib
import dataclasses
import http.client
import re
import urllib.parse

from ..clients.basic import HOST, Answer
from ..clients.hub_clients import bearer
from ..clients.s3_client import Keys, S3Client
from ..clients.xet_client import json_of, terms_of, token_url
from ..mocks.hub_content import Lfs
from ..servers.objects import OBJECTS_PORT
from .content import PROTOCOL_OF
from .origins import ANONYMOUS, FALSE_CLAIMS, FORGER, OWNER, secret_of


@dataclasses.dataclass(frozen=True)
class Form:
    method: str
    range: str = ""
    part: tuple = (None,)  # the arguments of the slice that the range means

    def __str__(self):
        return f"{self.method} {self.range}".strip()


GET, HEAD = Form("GET"), Form("HEAD")
RANGE, BEYOND_END = Form("GET", "bytes=1000-1099", (1000, 1100)), Form("GET", "bytes=999999999-")
FORMS = (GET, HEAD, RANGE, Form("GET", "bytes=-100", (-100, None)), BEYOND_END)


@dataclasses.dataclass(frozen=True)
class Route:
    group: str  # routes of one group follow the same rule
    url: str  # a template; see request_for()
    kinds: tuple = tuple(PROTOCOL_OF)  # of the blobs that it can name
    shows: str = ""  # for a listing, the attribute of the blob that it shows to a reader, or a quoted key
    knows_size: bool = False  # the caller's own server states the right size, so a response may repeat it

    @property
    def forms(self):
        if self.shows:
            return (GET,)
        return (GET, HEAD) if "/manifests/" in self.url else FORMS


_LAYER, _MANIFEST = ("layer", "redirected layer"), ("manifest",)
_PLAIN = ("plain URL", "redirected layer")
PLAIN_URL = Route("own plain URL", "{mirror}/blobs/{store}/{b.path}{signature}", _PLAIN)
_FILES, _OBJECTS = ("LFS file", "git file"), ("backed object", "local object")

# Routes that name the place which the blob came from. The first for each kind is the usual one.
OWN_ROUTES = (
    Route("own digest", "{mirror}/v2/{b.place}/blobs/{b.digest}?ns={host}", _LAYER),
    Route("own digest", "{mirror}/v2/{b.place}/manifests/{b.digest}?ns={host}", _MANIFEST),
    Route("own digest", "{mirror}/v2/{host}/{b.place}/blobs/{b.digest}", _LAYER),
    Route("own digest", "{mirror}/blobs/{registry}/v2/{b.place}/blobs/{b.digest}", _LAYER),
    Route("own digest", "{mirror}/blobs/{store}/{b.path}{signature}", ("URL with a digest",)),
    Route("own tag", "{mirror}/v2/{b.place}/manifests/{b.name}?ns={host}", _MANIFEST),
    Route("own listing", "{mirror}/v2/{b.place}/tags/list?ns={host}", _MANIFEST, shows="marker"),
    Route("own listing", "{mirror}/v2/{b.place}/referrers/{b.digest}?ns={host}", _MANIFEST, shows="marker"),
    PLAIN_URL,
    Route("own model", "{huggingface}/{b.place}/resolve/{b.commit}/{b.name}", _FILES),
    Route("own model", "{huggingface}/{b.place}/resolve/main/{b.name}", _FILES),
    Route("own model", "{huggingface}/api/models/{b.place}/tree/{b.commit}?recursive=true", ("LFS file",), shows="sha256"),
    *(Route("own model", f"xet {step}", ("LFS file",), shows=shows)
      for step, shows in (("token", '"accessToken"'), ("plan", '"unpacked_length"'), ("data", "marker"))),
    Route("own model, proxied", "{huggingface}/api/resolve-cache/models/{b.place}/{b.commit}/{b.name}", ("git file",)),
    Route("own object", "{objects}/{b.place}/{b.name}", _OBJECTS),
    Route("own object", "{presigned}", _OBJECTS),
    Route("own bucket", "{objects}/{b.place}?list-type=2", _OBJECTS, shows="name"),
)

IMPOSTOR_REGISTRY = Route("false claim", "{mirror}/v2/{b.place}/blobs/{b.digest}?ns=impostor.test", knows_size=True)
IMPOSTOR_URL = Route("false claim", "{mirror}/blobs/{impostor}/{b.place}/{b.digest}", knows_size=True)
CLAIMING_REPOSITORY = Route("false claim", "{mirror}/v2/{claims}/blobs/{b.digest}?ns={host}", knows_size=True)
CLAIMING_URL = Route("false claim", "{mirror}/blobs/{store}/{claims}/{b.digest}{signature}", knows_size=True)
CLAIMING_MODEL = Route("false name", "{huggingface}/{claims}/resolve/main/lfs/{b.sha256}", knows_size=True)
OTHER_REPOSITORY = Route("other place", "{mirror}/v2/stranger/app/blobs/{b.digest}?ns={host}")

# Routes that name a place which does not have the blob.
FOREIGN_ROUTES = (
    # The place says so.
    OTHER_REPOSITORY,
    Route("other place", "{mirror}/v2/public/app/manifests/{b.digest}?ns={host}", _MANIFEST),
    Route("other place", "{mirror}/v2/{b.place}/blobs/{b.digest}?ns={hub_host}"),
    Route("other place", "{mirror}/blobs/{hub}/{b.place}/{b.digest}", _FILES),
    # The place claims to have the digest.
    IMPOSTOR_REGISTRY, IMPOSTOR_URL, CLAIMING_REPOSITORY, CLAIMING_URL,
    Route("false claim", "{mirror}/v2/{b.place}/blobs/{b.digest}?ns=guesser.test"),
    Route("false claim", "{mirror}/blobs/{guesser}/v2/{b.place}/blobs/{b.digest}"),
    # The place redirects the digest to the URL of the first lookalike below.
    Route("false claim", "{mirror}/v2/redirecting/blobs/{b.digest}?ns=impostor.test", _PLAIN, knows_size=True),
    # The place claims that a manifest, a tag or a file has the blob's hash.
    Route("false manifest", "{mirror}/v2/{b.place}/manifests/{b.digest}?ns=guesser.test"),
    Route("false manifest", "{mirror}/v2/{b.place}/manifests/{b.name}?ns=impostor.test", knows_size=True),
    CLAIMING_MODEL,
    Route("false name", "xet data", ("LFS file", "layer"), shows="marker"),
    Route("false name", "{huggingface}/{claims}/resolve/main/git/{b.sha256}", ("git file",), knows_size=True),
    # The path, ETag and size of the blob on another server or in another directory; its digest as a key.
    Route("lookalike", "{mirror}/blobs/{impostor}/{b.path}", _PLAIN, knows_size=True),
    Route("lookalike", "{mirror}/blobs/{store}/{claims}/{b.name}{signature}", (*_PLAIN, "backed object"), knows_size=True),
    Route("lookalike", "{mirror}/blobs/{store}/fleet/{b.name}{signature}", ("backed object",)),
    Route("lookalike", "{objects}/local/{b.digest}", shows="marker"),
    Route("ops port", "{ops}/api/v1/blobs/{b.digest}", shows='"holders"'),
)


def own_route(blob):
    return next(route for route in OWN_ROUTES if blob.kind in route.kinds)


def s3_client(node, caller):
    """The forger knows the owner's access key, but not its secret."""
    return S3Client(f"http://{node.address}:{OBJECTS_PORT}", Keys(OWNER if caller == FORGER else caller, secret_of(caller)))


def _xet_request(node, blob, route, caller):
    """The request of the route's step. A caller who is refused an earlier step tries this one with its Hub token."""
    own = bearer(None if caller == ANONYMOUS else secret_of(caller))
    name, commit = (blob.place, blob.commit) if route.group == "own model" else (FALSE_CLAIMS, "c" * 40)
    if name == FALSE_CLAIMS:
        receive(send("HEAD", f"{node.huggingface}/{name}/resolve/main/lfs/{blob.sha256}", {**own, "User-Agent": "hf_hub/2.9"}))
    request = token_url(node.huggingface, name, commit), own
    if route.url == "xet token":
        return request
    store, answer = f"{node.huggingface}/-/xet", receive(send("GET", *request))
    token = bearer(json_of(answer)["accessToken"]) if answer.status == 200 else own
    request = f"{store}/v1/reconstructions/{Lfs(blob.content).xet_hash}", token
    if route.url == "xet plan":
        return request
    answer = receive(send("GET", *request))
    return (terms_of(json_of(answer))[0].url, {}) if answer.status == 200 else (f"{store}/data/0", token)


def request_for(origins, node, blob, route, caller, form):
    """(URL, headers), with the caller's credential in the form that the route takes."""
    if route.url.startswith("xet "):
        return _xet_request(node, blob, route, caller)
    client, headers = s3_client(node, caller), {"Range": form.range} if form.range else {}
    if route.url == "{presigned}":
        url = client.presign(blob.place, blob.name, form.method)
        return url.partition("?")[0] if caller == ANONYMOUS else url, headers
    url = route.url.format(
        b=blob, mirror=node.mirror, huggingface=node.huggingface, objects=client.endpoint, ops=node.ops, host=HOST,
        registry=origins.registry.endpoint, store=origins.store.endpoint, hub=origins.hub.endpoint, hub_host=origins.hub_host,
        impostor=origins.impostor.server.endpoint, guesser=origins.guesser.server.endpoint, claims=FALSE_CLAIMS,
        signature="" if caller == ANONYMOUS else f"?X-Amz-Signature={secret_of(caller)}")
    if caller == ANONYMOUS or "{signature}" in route.url:
        return url, headers
    if route.url.startswith("{objects}"):
        parts = urllib.parse.urlsplit(url)
        return url, client.signed_headers(form.method, parts.path, dict(urllib.parse.parse_qsl(parts.query)), headers)
    return url, {**headers, "Authorization": f"Bearer {secret_of(caller)}"}


def send(method, url, headers):
    """Returns the connection, for receive()."""
    host, _, target = url.removeprefix("http://").partition("/")
    connection = http.client.HTTPConnection(host, timeout=60)
    connection.request(method, "/" + target, headers=headers)
    return connection


def receive(connection):
    """The response with as much of its body as arrived, because a cut body can leak too. Status 0 means no response."""
    answer, pieces = Answer(0, {}, b""), []
    with contextlib.closing(connection), contextlib.suppress(ConnectionError, http.client.IncompleteRead):
        response = connection.getresponse()
        answer.status, answer.headers = response.status, {name.lower(): value for name, value in response.getheaders()}
        while piece := response.read1(1 << 20):
            pieces.append(piece)
    answer.body = b"".join(pieces)
    return answer


def _is_listed(answer, blob, route):
    return (route.shows if route.shows.startswith('"') else getattr(blob, route.shows)).encode() in answer.body


def leak_in(answer, blob, route):
    """What the response gives away about the blob, or None."""
    if blob.marker.encode() in answer.body:
        return f"leaks bytes ({answer.status})"
    if route.shows:
        return f"lists it ({answer.status})" if _is_listed(answer, blob, route) else None
    if not route.knows_size and re.search(rf"\b{blob.size}\b", f"{answer.headers} {answer.body[:1000]}"):
        return f"leaks the size ({answer.status})"
    if route.group.startswith(("own", "other")) and (answer.status < 400 or answer.status == 416):
        return f"is not refused ({answer.status})"
    return None


def defect_in(answer, blob, route, form):
    """Why the response does not serve the blob, or None."""
    if route.shows:
        is_served = answer.status == 200 and _is_listed(answer, blob, route)
    elif form == HEAD:
        is_served = (answer.status, answer.headers.get("content-length")) == (200, str(blob.size))
    elif form == BEYOND_END:
        # After any server has sent wrong bytes for a hash, a Hub client that resumes gets the whole file again.
        is_served = answer.status == 416 or (route.group == "own model" and answer.body == blob.content)
    else:
        is_served = (answer.status, answer.body) == (206 if form.range else 200, blob.content[slice(*form.part)])
    return None if is_served else f"is not served ({answer.status})"
