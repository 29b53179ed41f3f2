"""`waggle docker`: the files that it writes, and pulls by a real Docker daemon with the containerd image store."""

import base64
import json
import os
import pathlib
import subprocess

from harness.deployment.trees import snapshot
from harness.mocks.mock_registry import MockRegistry, TokenAuth
from harness.network.site import Site, copy, waggle_json, write
from harness.nodes.cluster import ROOT
from harness.operations.doctor import doctor, expect_diagnosis
from harness.runner.cases import Skip, case, expect, expect_equal
from harness.runner.process import wait_for

DOCKERD = os.path.join(ROOT, ".deps", "dockerd", "bin", "dockerd")


def states(config, node, *words):
    report = waggle_json("docker", "--config", config, "--mirror", node.mirror, *words)
    return {entry["registry"]: entry["state"] for entry in report["registries"]}


class Docker:
    """A daemon that sees the site's files in /etc/docker, and has a /run of its own."""

    def __init__(self, site, settings, *flags):
        if not os.path.exists(DOCKERD):
            raise Skip("dev.d/tools/dockerd.sh builds a current Docker daemon")
        home = site.scratch.dir("dockerd")
        self.config, self._socket = f"{site.etc}/docker/daemon.json", f"{home}/d.sock"
        write(self.config, json.dumps({
            "data-root": f"{home}/data", "pidfile": f"{home}/pid", "hosts": [f"unix://{self._socket}"],
            "storage-driver": "native",
            "containerd": site.containerd(2, site.first).address, "features": {"containerd-snapshotter": True},
            "bridge": "none", "iptables": False, "ip6tables": False, "userland-proxy": False, **settings}))
        script = (f"mkdir -p {home}/etc/docker && cp /etc/hosts /etc/passwd /etc/group {home}/etc && "
                  f"mount --bind {home}/etc /etc && "
                  f'mount --bind {site.etc}/docker /etc/docker && mount -t tmpfs tmpfs /run && exec "$@"')
        process = site.scratch.start("dockerd", ["unshare", "--mount", "sh", "-c", script, "sh", DOCKERD, *flags])
        wait_for(lambda: not process.running() or self._call("GET", "/_ping") == "OK", 60, "dockerd answers")
        expect(process.running(), process.tail())

    def _call(self, method, path, *options):
        return subprocess.run(["curl", "-s", "--unix-socket", self._socket, "-X", method, *options, f"http://localhost{path}"],
                              capture_output=True, text=True, timeout=120).stdout

    def expect_pull(self, host, image, login=None):
        name = f"{host}/team/app:v1"
        header = "X-Registry-Auth: " + base64.urlsafe_b64encode(json.dumps(login or {}).encode()).decode()
        said = self._call("POST", f"/images/create?fromImage={name}", "-H", header)
        expect(f"Digest: {image.manifest.digest}" in said and "errorDetail" not in said, f"pull of {name}: {said}")
        self._call("DELETE", f"/images/{name}")


@case("Docker pulls through waggle, and keeps its certificates, logins, mirrors and insecure registries")
def _(context):
    site = Site(context.scratch)
    docker = Docker(site, {"registry-mirrors": ["https://mirror.test"]}, "--insecure-registry", "b.test:5000")
    copy(site.private_ca.certificate, f"{site.second}/b.test/ca.crt")
    servers = {"a.test": ("a.test", "public", "waggle"), "b.test": ("b.test", "private", "waggle"),
               "b.test:5000": ("b.test:5000", "private", "docker"), "docker.io": ("mirror.test", "public", "docker")}
    images = {name: site.image() for name in (*servers, "eu.corp.test")}
    registries = {name: site.registry(server, images[name], authority) for name, (server, authority, _) in servers.items()}
    private = site.registry("eu.corp.test", images["eu.corp.test"])
    private.filters.append(TokenAuth(private, {"me": "secret"}, public=[]))
    node = site.node().start().wait_ready()
    states(docker.config, node, "apply")
    for name, (_, _, agent) in servers.items():
        docker.expect_pull(name, images[name])
        expect_equal({request.agent for request in registries[name].requests}, {agent}, f"clients of {name}")
    docker.expect_pull("eu.corp.test", images["eu.corp.test"], {"username": "me", "password": "secret"})
    node.stop()
    for name in servers:
        docker.expect_pull(name, images[name])


@case("apply leaves out what daemon.json governs, doctor sees later changes, and revert restores the files")
def _(context):
    node = context.cluster(MockRegistry(context.scratch), 1).nodes[0]
    home = context.scratch.dir("docker")
    config = f"{home}/daemon.json"

    def configure(settings):
        write(config, json.dumps({"pidfile": f"{home}/none", **settings}))

    def problems():
        return doctor(context, node, "--dockerd-config", config)[1]

    configure({})
    expect_equal(states(config, node, "apply", "_default", "a.test"), {"_default": "created", "a.test": "created"}, "apply")
    for insecure, first in ((["http://a.test"], "_default"), (["a.test", "b.test:5000"], "_default"),
                            (["10.0.0.0/8"], "docker.io")):
        configure({"insecure-registries": insecure})
        expect_diagnosis(problems(), "docker", "warn", ["newer settings"], ["waggle docker apply"])
        states(config, node, "apply")
        expect_equal([name for name, state in states(config, node, "show").items() if state == "first"], [first],
                     f"with {insecure}")
    expect_equal(problems().get("docker"), None, "problems after apply")
    configure({"features": {"containerd-snapshotter": False}})
    expect_diagnosis(problems(), "docker", "warn", ["ignores"], ["registry-mirrors"])
    write(config, "{")
    waggle_json("docker", "--config", config, "apply", status=1)
    states(config, node, "revert")
    configure({})
    expect_equal(snapshot(f"{home}/certs.d"), {}, "the host directories after revert")


@case("the file of dockerd's --config-file counts in place of daemon.json")
def _(context):
    home = context.scratch.dir("docker")
    node = Site(context.scratch).node().start().wait_ready()
    settings = {"pidfile": f"{home}/pid", "features": {"containerd-snapshotter": True}}
    write(f"{home}/daemon.json", json.dumps(settings))
    write(f"{home}/other.json", json.dumps({**settings, "insecure-registries": ["a.test"]}))
    daemon = context.scratch.start("dockerd", ["sh", "-c", "sleep 600; :", "dockerd", f"--config-file={home}/other.json"])
    write(f"{home}/pid", str(daemon.pid))
    wait_for(lambda: b"other.json" in pathlib.Path(f"/proc/{daemon.pid}/cmdline").read_bytes(), 30, "the process runs")
    expect_equal(states(f"{home}/daemon.json", node, "apply", "a.test")["a.test"], "skipped", "the insecure registry")
