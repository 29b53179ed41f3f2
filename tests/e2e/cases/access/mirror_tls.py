"""The registry mirror with a certificate, and real clients."""

import os
import pathlib

from harness.clients.basic import http_get
from harness.deployment.chart import render
from harness.network.site import ADDRESSES, Site, waggle_json, write
from harness.nodes.activation import Activated
from harness.nodes.cluster import MIRROR_PORT, program
from harness.operations.doctor import doctor, expect_diagnosis
from harness.origins.content import Layer
from harness.origins.image import MIB, make_image, sha256_file
from harness.runner.cases import case, expect, expect_equal

ADDRESS = ADDRESSES["mirror.test"]
SECURE = f"https://mirror.test:{MIRROR_PORT}"


def secure_node(site, authority):
    """Not started. It listens on loopback and as mirror.test."""
    node = site.node()
    certificate, key = authority.issue("waggle", "mirror.test", ADDRESS)
    node.change_config({"mirror": {"tls_cert": certificate, "tls_key": key, "allow": ["10.99.0.0/24"],
                                   "bind": [f"{host}:{MIRROR_PORT}" for host in (node.address, ADDRESS)]}})
    return node


def run(context, *words, status=0):
    process = context.scratch.start(os.path.basename(words[0]), words, env={"TMPDIR": context.scratch.dir("tmp")})
    expect_equal(process.wait(120), status, f"{words}: {process.tail()}")
    return process.tail()


@case("curl reads a large blob and its ranges repeatedly, also on an inherited socket and after a renewal")
def _(context):
    site = Site(context.scratch)
    layer = Layer(site.registry("a.test", site.image()), 24 * MIB)
    node = secure_node(site, site.private_ca)
    Activated(context.scratch, node, (MIRROR_PORT,)).start().wait_ready()
    target = f"{layer.path}?ns=a.test"

    def expect_reads(authority, path, body, *options):
        files = [pathlib.Path(node.home, f"read-{number}") for number in range(4)]
        run(context, "curl", "-fsS", "--cacert", authority.certificate, *options,
            *(word for file in files for word in (SECURE + path, "-o", str(file))))
        expect(all(file.read_bytes() == body for file in files), f"wrong bytes from {path} {options}")

    for path in (target, f"/blobs/https://a.test{layer.path}"):
        expect_reads(site.private_ca, path, layer.body)
        expect_reads(site.private_ca, path, layer.body[5:MIB], "-r", f"5-{MIB - 1}", "--connect-to", f"::{node.address}:")
    expect(http_get(node.mirror + target).body == layer.body, "plain HTTP on loopback")
    expect_equal(http_get(f"http://{ADDRESS}:{MIRROR_PORT}{target}").status, 400, "plain HTTP off loopback")
    expect_equal(doctor(context, node)[1].get("ports"), None, "the doctor's problems with ports")

    for renewed, key in zip(site.public_ca.issue("renewed", "mirror.test"), ("tls_cert", "tls_key"), strict=True):
        os.replace(renewed, node.config["mirror"][key])
    expect("mirror.tls_cert" in node.waggle("reload").stdout, "the reload names the renewal")
    expect_reads(site.public_ca, target, layer.body[:10], "-r", "0-9")
    write(node.config["mirror"]["tls_key"], "no key", 0o600)
    expect_equal(node.waggle("reload").returncode, 1, "a reload with a broken key")
    expect_reads(site.public_ca, target, layer.body[:10], "-r", "0-9")
    expect("mirror.tls_key" in str(doctor(context, node)[1]), "the doctor names the key")
    expect("mirror.tls_key" in run(context, program("waggled"), "--config", node.config_path, "--check", status=2), "--check")


@case("skopeo pulls by a prefixed name and through the drop-in, and waggle get changes to TLS")
def _(context):
    site = Site(context.scratch)
    image = site.image()
    registry = site.registry("a.test", image)
    node = secure_node(site, site.public_ca)
    node.change_config({"mirror": {"bind": [f"{ADDRESS}:{MIRROR_PORT}"]}})
    node.start().wait_ready()
    write(f"{site.etc}/registries.conf", "")
    site.use_as_etc_containers(site.etc)
    waggle_json("registries", "--config", f"{site.etc}/registries.conf", "--mirror", SECURE, "apply", "a.test")
    for name in (f"mirror.test:{MIRROR_PORT}/a.test", "a.test"):
        run(context, "skopeo", "copy", "--insecure-policy", "--preserve-digests", f"docker://{name}/team/app:v1",
            f"dir:{node.home}/out")
        expect_equal(sha256_file(f"{node.home}/out/manifest.json"), image.manifest.digest, name)
    layer = Layer(registry, MIB)
    run(context, program("waggle"), "--api", node.socket, "get", f"https://a.test{layer.path}", "-o", f"{node.home}/got")
    expect_equal(sha256_file(f"{node.home}/got"), layer.digest, "waggle get")
    expect_equal({request.agent for request in registry.requests}, {"waggle"}, "the registry's clients")


def add_containerd_case(generation):
    @case(f"containerd {generation} pulls through an https mirror that apply has set up")
    def _(context):
        site = Site(context.scratch)
        client = site.containerd(generation, site.first)
        image = make_image(context.scratch.dir("image"), "team/app", [12 * MIB])
        registry = site.registry("a.test", image)
        node = secure_node(site, site.private_ca).start().wait_ready()
        apply = (program("waggle"), "containerd", "--config", client.config_file, "apply", "--mirror")
        expect("--mirror-ca" in run(context, *apply, SECURE, status=2), "an untrusted certificate is refused")
        run(context, *apply, SECURE, "--mirror-ca", client.config_file, status=2)
        for options in ((node.mirror.replace("http", "https"),), (SECURE, "--mirror-ca", site.private_ca.certificate)):
            run(context, *apply, *options)
            client.pull_by_cri(image, ":v1", host="a.test")
            client.verify(image)
            client.forget_all()
            expect_equal({request.agent for request in registry.requests}, {"waggle"}, f"the registry's clients with {options}")
        expect_equal(doctor(context, node, containerd=client.config_file)[1].get("containerd"), None, "the doctor's problems")
        os.remove(site.private_ca.certificate)
        expect_diagnosis(doctor(context, node, containerd=client.config_file)[1], "containerd", "fail",
                         ["missing CA"], ["--mirror-ca"])


add_containerd_case(1)
add_containerd_case(2)


@case("the chart mounts the certificate, and refuses it where containerd would be locked out")
def _(_context):
    values = {"mirror": {"tls": {"existingSecret": "images-tls"}}}
    manifests = render(values)[1]
    for text in ('secretName: "images-tls"', "mountPath: /etc/waggle/mirror-tls", "tls_key: /etc/waggle/mirror-tls/tls.key"):
        expect(text in manifests, f"{text} is missing")
    expect("needs hostNetwork" in render({**values, "hostNetwork": False})[2], "the pod network is accepted")
