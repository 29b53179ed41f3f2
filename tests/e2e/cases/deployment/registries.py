"""`waggle registries`: real skopeo and buildah read the drop-in beside a site's own registries.conf."""

import json
import os
import shutil

from harness.deployment.trees import snapshot
from harness.mocks.mock_registry import TokenAuth
from harness.network.site import Site, waggle_json, write
from harness.origins.image import sha256_file
from harness.runner.cases import case, expect, expect_equal


class Host:
    """A Site with a running waggled, whose /etc/containers is a directory of the case."""

    def __init__(self, context, registries_conf=""):
        self.site = Site(context.scratch)
        self._scratch = context.scratch
        self.etc = os.path.join(self.site.etc, "containers")
        self.config = f"{self.etc}/registries.conf"
        write(self.config, registries_conf)
        write(f"{self.etc}/policy.json", '{"default": [{"type": "insecureAcceptAnything"}]}')
        self.site.use_as_etc_containers(self.etc)
        self.node = self.site.node().start().wait_ready()

    def _run(self, *words):
        return self._scratch.start(words[0], words, env={"HOME": self._scratch.dir("home"),
                                                         "TMPDIR": self._scratch.dir("tmp")})

    def waggle(self, *words, status=0):
        """{registry: state}"""
        report = waggle_json("registries", "--config", self.config, "--mirror", self.node.mirror, *words, status=status)
        return report and {entry["registry"]: entry["state"] for entry in report["registries"]}

    def skopeo(self, name, *options):
        """The digest of the manifest that skopeo copied with its layers, or None if it failed."""
        out = self._scratch.dir("copied")
        shutil.rmtree(out)
        if self._run("skopeo", "copy", "--preserve-digests", *options, f"docker://{name}", f"dir:{out}").wait(60) != 0:
            return None
        return sha256_file(f"{out}/manifest.json")

    def buildah(self, name):
        """The image ID, which is the digest of its config."""
        root = self._scratch.dir("buildah")
        run = self._run("buildah", "--root", root, "--runroot", root + "-run", "--storage-driver", "vfs", "pull", "-q", name)
        expect_equal(run.wait(60), 0, f"buildah pull {name}: {run.tail()}")
        return "sha256:" + run.tail(1)


@case("skopeo and buildah pull one repository and tag from several registries through waggle and get each one's own image")
def _(context):
    host = Host(context)
    servers = {"a.test": "a.test", "b.test": "b.test", "b.test:5000": "b.test:5000", "docker.io": "registry-1.docker.io"}
    images = {name: host.site.image() for name in servers}
    registries = {name: host.site.registry(server, images[name]) for name, server in servers.items()}
    before = snapshot(host.etc)
    expect_equal(host.waggle("apply", *servers), dict.fromkeys(servers, "added"), "apply")
    expect_equal(host.waggle("apply"), dict.fromkeys(servers, "unchanged"), "a second apply")
    expect_equal(host.waggle("show"), dict.fromkeys(servers, "first"), "show")
    for name, image in images.items():
        expect_equal(host.skopeo(f"{name}/team/app:v1"), image.manifest.digest, f"skopeo from {name}")
        expect_equal(host.buildah(f"{name}/team/app:v1"), image.config.digest, f"buildah from {name}")
        expect_equal({request.agent for request in registries[name].requests}, {"waggle"}, f"clients of {name}")
    host.node.stop()
    for name, image in images.items():
        expect_equal(host.skopeo(f"{name}/team/app:v1"), image.manifest.digest, f"{name} with waggled stopped")
    expect_equal(host.waggle("revert", "a.test"), {"a.test": "reverted"}, "revert of one")
    expect_equal(host.waggle("show", "a.test", "b.test"), {"a.test": "without waggle", "b.test": "first"}, "show")
    host.waggle("revert")
    expect(snapshot(host.etc) == before, "revert did not restore the files")


@case("skopeo with its own credential gets a private image for which waggled has none")
def _(context):
    host = Host(context)
    image = host.site.image()
    registry = host.site.registry("a.test", image)
    registry.filters.append(TokenAuth(registry, {"me": "secret"}, public=[]))
    host.waggle("apply", "a.test")
    expect_equal(host.skopeo("a.test/team/app:v1", "--src-creds", "me:secret"), image.manifest.digest, "with the credential")
    expect_equal(host.skopeo("a.test/team/app:v1"), None, "without it")


SITE_CONF = """
[[registry]]
location = "a.test"
[[registry.mirror]]
location = "mirror.test/of-a"

[[registry]]
location = "a.test/secret"
blocked = true

[[registry]]
prefix = "a.test/moved"
location = "b.test/team"

[[registry]]
prefix = "*.corp.test"
insecure = true
"""


def expect_same_results(host, wanted, *registries):
    """`wanted` {image name: Image, or None for a refusal} holds before apply, after it, and with waggled stopped."""
    for when, step in (("before apply", lambda: None), ("with waggle", lambda: host.waggle("apply", *registries)),
                       ("with waggled stopped", host.node.kill9)):
        step()
        for name, image in wanted.items():
            expect_equal(host.skopeo(name), image and image.manifest.digest, f"{name} {when}")


@case("mirrors, rewritten locations, blocks, wildcards and other ports of registries.conf work as before")
def _(context):
    host = Host(context, SITE_CONF)
    site = host.site
    write(f"{host.etc}/registries.conf.d/50-lab.conf", '[[registry]]\nlocation = "b.test:5000"\ninsecure = true\n')
    os.makedirs(f"{host.etc}/certs.d/b.test:8443")
    approved, moved, corp, lab, other = (site.image() for _ in range(5))
    origin = site.registry("a.test", site.image())
    origin.push(site.image("secret/app"))
    site.registry("mirror.test", site.image()).push(approved, repo="of-a/team/app")
    target = site.registry("b.test", moved)
    site.registry("eu.corp.test", corp, "private")
    site.registry("b.test:5000", lab, None)
    site.registry("b.test:8443", other)
    expect_same_results(host, {"a.test/team/app:v1": approved, "a.test/secret/app:v1": None, "a.test/moved/app:v1": moved,
                               "eu.corp.test/team/app:v1": corp, "b.test:5000/team/app:v1": lab,
                               "b.test:8443/team/app:v1": other}, "a.test", "b.test", "b.test:5000", "eu.corp.test")
    expect(target.blob_bytes("waggle") >= moved.blob_bytes, "the rewritten location is pulled through waggle")


@case("insecure and blocked registries of a version 1 registries.conf stay so")
def _(context):
    host = Host(context, '[registries.insecure]\nregistries = ["a.test"]\n[registries.block]\nregistries = ["b.test"]\n')
    image = host.site.image()
    host.site.registry("a.test", image, None)
    host.site.registry("b.test", image)
    expect_same_results(host, {"a.test/team/app:v1": image, "b.test/team/app:v1": None})
    expect_equal(host.waggle("show"), {"a.test": "first", "b.test": "without waggle", "docker.io": "first"}, "show")


@case("bad names and broken files change nothing, and doctor reports a drop-in that hides newer settings")
def _(context):
    host = Host(context)

    def level():
        report = json.loads(host.node.waggle("--json", "doctor", "--registries-config", host.config).stdout)
        return [finding["level"] for finding in report["findings"] if finding["check"] == "registries"]

    before = snapshot(host.etc)
    for name in ("alpine", "*.corp.test", "[::1]:5000", 'a.test"', "a.test:http"):
        host.waggle("apply", name, status=2)
    expect(snapshot(host.etc) == before and level() == [], "nothing is written")
    host.waggle("apply", "a.test")
    expect_equal(level(), ["ok"], "doctor after apply")
    expect("another port of a.test" in (said := host.node.waggle("doctor", "--registries-config", host.config).stdout), said)
    write(host.config, '[[registry]]\nlocation = "a.test"\nblocked = true\n')
    expect_equal(level(), ["warn"], "doctor after an edit")
    expect_equal(host.waggle("apply"), {"a.test": "skipped"}, "apply after the edit")
    write(host.config, "[[registry\n")
    expect_equal(host.waggle("apply", "b.test", status=1), {"b.test": "refused"}, "apply with a broken file")
    host.waggle("revert")
    expect_equal(sorted(os.listdir(host.etc)), ["policy.json", "registries.conf"], "after revert")
