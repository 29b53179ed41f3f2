"""containerd pulls without waggle, with it, and with waggled stopped; all three must give the same image.

One case per starting layout of certs.d. By default the registry oddities are dealt out among the layouts;
WAGGLE_DIFFERENTIAL=full tries every pair. WAGGLE_CONTAINERD=2 uses containerd 2.x instead of 1.6.
"""

import dataclasses
import os

from harness.deployment.trees import snapshot
from harness.mocks.mock_registry import ODDITIES, Response, error, redirect
from harness.network.site import Site, copy, waggle_json, write
from harness.runner.cases import Skip, case, expect, expect_equal

GENERATION = int(os.environ.get("WAGGLE_CONTAINERD", "1"))
LOCAL_PULLS = '[plugins."io.containerd.cri.v1.images"]\n  use_local_image_pull = true\n'


def changed_headers(where, change):
    def answer(request, proceed):
        response = proceed(request)
        if where in request.path and response.status < 300:
            response.headers = change(response.headers)
        return response
    return lambda registry: registry.filters.append(answer)


def first_filter(answer):
    return lambda registry: registry.filters.append(answer)


MORE_ODDITIES = {
    "a charset in the manifest's type": changed_headers(
        "/manifests/", lambda headers: {**headers, "Content-Type": headers["Content-Type"] + "; charset=utf-8"}),
    "header names in lower case": changed_headers(
        "/v2/", lambda headers: {name.lower(): value for name, value in headers.items()}),
    "a new connection for each request": changed_headers("/v2/", lambda headers: {**headers, "Connection": "close"}),
    "blob HEAD forbidden": first_filter(
        lambda request, proceed: error(403, "DENIED") if request.method == "HEAD" and "/blobs/" in request.path
        else proceed(request)),
    "no /v2/ endpoint": first_filter(
        lambda request, proceed: Response(404) if request.path == "/v2/" else proceed(request)),
    "a redirect that changes only the query": first_filter(
        lambda request, proceed: proceed(request) if "signed" in request.query else redirect("?signed=1", 302)),
}
ALL_ODDITIES = {**ODDITIES, **MORE_ODDITIES}


@dataclasses.dataclass
class Start:
    """What a layout has set up."""

    source: object  # the MockRegistry that containerd pulls from without waggle
    name: str = "a.test"  # the registry in the image's name
    named: bool = False  # `apply REGISTRY` instead of `apply`


@dataclasses.dataclass
class Layout:
    name: str
    set_up: object  # function(site, image) -> Start
    two_roots: bool  # config_path is "first:second"
    reachable: bool  # waggled can get the image from the registry itself, so the layers must come through it
    generations: tuple  # of containerd that can pull with this layout


LAYOUTS = []


def layout(name, two_roots=False, reachable=True, generations=(1, 2)):
    def register(set_up):
        LAYOUTS.append(Layout(name, set_up, two_roots, reachable, generations))
    return register


def with_ca(site, image, directory, name="a.test", file="ca.crt"):
    copy(site.private_ca.certificate, f"{directory}/{file}")
    return site.registry(name, image, "private")


def site_mirror(site, image, directory):
    """A mirror with a private CA, a path of its own and a required header. The registry itself does not run."""
    def gateway(request, proceed):
        if request.headers.get("x-site") != "bees":
            return error(403, "DENIED")
        request.path = request.path.replace("/v2/proxy/", "/v2/")
        return proceed(request)
    mirror = with_ca(site, image, directory, "mirror.test", "pki/site.pem")
    mirror.filters.append(lambda request, proceed: gateway(request, proceed) if "/proxy/" in request.path
                          else proceed(request))
    write(f"{directory}/hosts.toml", '# ask ops\n[host."https://mirror.test/v2/proxy"]\n  override_path = true\n'
          '  capabilities = ["pull", "resolve"]\n  ca = "pki/site.pem"\n'
          '  [host."https://mirror.test/v2/proxy".header]\n    x-site = ["bees"]\n', 0o600)
    return mirror


@layout("no certs.d")
def _(site, image):
    return Start(site.registry("a.test", image))


@layout("docker.io with the usual hosts.toml")
def _(site, image):
    write(f"{site.first}/docker.io/hosts.toml", 'server = "https://registry-1.docker.io"\n')
    return Start(site.registry("registry-1.docker.io", image), "docker.io")


@layout("a CA file in the first directory", two_roots=True)
def _(site, image):
    return Start(with_ca(site, image, f"{site.first}/a.test"))


@layout("a CA file in the second directory", two_roots=True)
def _(site, image):
    return Start(with_ca(site, image, f"{site.second}/a.test"))


@layout("a client certificate under host_port_ in the second directory, one registry applied", two_roots=True)
def _(site, image):
    directory = f"{site.second}/a.test_5000_"
    certificate, key = site.private_ca.issue("client")
    for source, name in ((site.private_ca.certificate, "ca.crt"), (certificate, "client.cert"), (key, "client.key")):
        copy(source, f"{directory}/{name}")
    return Start(site.registry("a.test:5000", image, "private", site.private_ca.certificate), "a.test:5000", named=True)


@layout("a hosts.toml with a relative CA path in the second directory", two_roots=True)
def _(site, image):
    write(f"{site.second}/a.test:5000/hosts.toml", 'server = "https://a.test:5000"\nca = ["../corp.pem"]\n[host]\n')
    return Start(with_ca(site, image, site.second, "a.test:5000", "corp.pem"), "a.test:5000")


@layout("a site mirror in _default, one registry applied", reachable=False)
def _(site, image):
    return Start(site_mirror(site, image, f"{site.first}/_default"), named=True)


@layout("a site mirror in the second directory's _default", two_roots=True, reachable=False)
def _(site, image):
    return Start(site_mirror(site, image, f"{site.second}/_default"))


@layout("a CA file in _default, one registry applied")
def _(site, image):
    return Start(with_ca(site, image, f"{site.first}/_default"), named=True)


@layout("skip_verify in _default, one registry applied", reachable=False)
def _(site, image):
    write(f"{site.first}/_default/hosts.toml", "skip_verify = true\n[host]\n")
    return Start(site.registry("a.test", image, "private"), named=True)


@layout("a site mirror whose tag names another image than the registry's", reachable=False)
def _(site, image):
    site.registry("a.test", site.image())
    write(f"{site.first}/_default/hosts.toml", '[host."https://mirror.test"]\n')
    return Start(site.registry("mirror.test", image))


@layout("a server whose tag names another image than the registry's", reachable=False)
def _(site, image):
    site.registry("a.test", site.image())
    write(f"{site.first}/a.test/hosts.toml", 'server = "http://mirror.test"\n[host]\n')
    return Start(site.registry("mirror.test", image, None))


@layout("a plain HTTP registry", reachable=False)
def _(site, image):
    write(f"{site.first}/a.test:5000/hosts.toml", 'server = "http://a.test:5000"\n[host."http://a.test:5000"]\n')
    return Start(site.registry("a.test:5000", image, None), "a.test:5000")


@layout("a plain HTTP registry on localhost", reachable=False)
def _(site, image):
    return Start(site.registry("localhost:80", image, None), "localhost:80")


@layout("a CA file beside a hosts.toml without hosts, which containerd 1.x ignores", generations=(1,))
def _(site, image):
    write(f"{site.first}/a.test/hosts.toml", 'server = "https://gone.test"\n')
    return Start(with_ca(site, image, f"{site.first}/a.test"))


def oddities_for(chosen):
    """Those of one layout. In the quick form every oddity goes to a layout where waggled meets it."""
    if os.environ.get("WAGGLE_DIFFERENTIAL") == "full":
        return list(ALL_ODDITIES)
    if not chosen.reachable:
        return ["plain"]
    sharing = [entry for entry in LAYOUTS if entry.reachable and GENERATION in entry.generations]
    return list(ALL_ODDITIES)[sharing.index(chosen)::len(sharing)]


def compare(site, client, node, chosen, oddity):
    image = site.image()
    start = chosen.set_up(site, image)
    ALL_ODDITIES[oddity](start.source)

    def pull(when):
        try:
            client.pull_by_cri(image, ":v1", host=start.name)
        except AssertionError as failure:
            raise AssertionError(f"{oddity}, {when}: {failure}") from None
        expect_equal(client.digest_by_cri(f"{start.name}/{image.repo}:v1"), image.top.digest, f"{oddity}, {when}")
        client.verify(image)
        client.forget_all()

    pull("without waggle")
    before = snapshot(site.etc)
    verb = ("containerd", "--config", client.config_file, "--mirror", node.mirror)
    applied = waggle_json(*verb, "apply", *([start.name] if start.named else []))
    expect_equal(applied["containerd_needs"], [], "what containerd's configuration lacks")
    pull("with waggled stopped")

    node.start().wait_ready()
    direct_bytes = start.source.blob_bytes("containerd")
    pull("with waggle")
    expect(node.metrics().total("waggle_requests_total") > 0, f"{oddity}: waggle was not asked")
    went_past = chosen.reachable and start.source.blob_bytes("containerd") > direct_bytes
    node.stop()
    waggle_json(*verb, "revert")
    expect(snapshot(site.etc) == before, f"{oddity}: revert did not restore the files")
    site.reset()
    expect(not went_past, f"{oddity}: containerd fetched blobs past waggle")


def register_case(chosen):
    @case(chosen.name)
    def _(context):
        if GENERATION not in chosen.generations:
            raise Skip(f"containerd {GENERATION}.x cannot pull with this layout")
        site = Site(context.scratch)
        # containerd 2.x searches several directories only when it pulls without the transfer service.
        client = site.containerd(GENERATION, f"{site.first}:{site.second}" if chosen.two_roots else site.first,
                                 more_config=LOCAL_PULLS if chosen.two_roots and GENERATION == 2 else "")
        node = site.node()
        for oddity in oddities_for(chosen):
            # The transfer service of containerd 2.x sends a Range with every GET, so it cannot pull from there at all.
            if oddity == "ranges refused" and GENERATION == 2 and not chosen.two_roots:
                continue
            compare(site, client, node, chosen, oddity)


for each in LAYOUTS:
    register_case(each)
