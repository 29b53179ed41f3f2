"""What `apply` refuses or warns of, because a runtime could not work with it."""

import os
import subprocess
import unittest.mock

from harness.mocks.mock_registry import MockRegistry
from harness.network.site import Site, copy, waggle_json, write
from harness.nodes.cluster import program
from harness.operations.doctor import doctor, expect_diagnosis
from harness.runner.cases import case, expect, expect_equal


def add_address_case(generation, version, refused):
    @case(f"containerd {version} pulls after every apply, through waggle unless its URL was refused")
    def _(context):
        site = Site(context.scratch)
        client = site.containerd(generation, site.first)
        image = site.image()
        registry = site.registry("a.test", image, "private")
        copy(site.private_ca.certificate, f"{site.first}/a.test/ca.crt")
        node = site.node()
        node.change_config({"mirror": {"bind": ["[::]:30000"]}})
        node.start().wait_ready()
        verb = ("containerd", "--config", client.config_file, "--containerd-version", version)
        for url in ("http://[::1]:30000", "http://%6cocalhost:30000", "HTTP://LocalHost:30000/v2/"):
            code = subprocess.run([program("waggle"), *verb, "--mirror", url, "apply"], capture_output=True,
                                  timeout=30).returncode
            registry.requests.clear()
            client.pull_by_cri(image, ":v1", host="a.test")
            expect_equal({request.agent for request in registry.requests}, {"containerd" if code else "waggle"},
                         f"clients with {url}")
            expect_equal(code, 2 if set(refused) & set(url) else 0, f"exit code for {url}")
            client.forget_all()
            waggle_json(*verb, "revert")


add_address_case(1, "1.6", refused="[%")
add_address_case(2, "2.4", refused="%")


@case("apply writes no IPv6 header for containerd 1.x, and show names one that is there")
def _(context):
    home = context.scratch.dir("certs.d")
    write(f"{home}/a.test/hosts.toml", '[host."http://[::1]:30000"]\n')
    write(f"{home}/[::1]:5000/hosts.toml", 'server = "https://[::1]:5000"\n')
    verb = ("containerd", "--config", f"{home}/none.toml", "--hosts-dir", home, "--containerd-version", "1.7")
    entries = waggle_json(*verb, "apply", "a.test", "[::1]:5000")["registries"]
    entries += waggle_json(*verb, "show", "a.test")["registries"]
    expect_equal([entry["state"] for entry in entries if "IPv6" in entry["message"]],
                 ["skipped", "skipped", "not read"], str(entries))


@case("registries apply refuses a mirror that cannot be part of an image's name")
def _(context):
    home = context.scratch.dir("containers")
    for url in ("http://[::1]:30000", "http://gpu_01:30000", "http://gpu01", "http://127.0.0.1:30000/path"):
        waggle_json("registries", "--config", f"{home}/registries.conf", "--mirror", url, "apply", status=2)
    expect_equal(os.listdir(home), [], "files")


@case("registries apply, show and doctor warn that Apptainer does not fall back")
def _(context):
    node = context.cluster(MockRegistry(context.scratch), 1).nodes[0]
    home = context.scratch.dir("containers")
    config = f"{home}/registries.conf"
    write(config, "")
    write(f"{home}/singularity", "", 0o755)

    def problems():
        return doctor(context, node, "--registries-config", config)[1]

    with unittest.mock.patch.dict(os.environ, PATH=f"{home}:{os.environ['PATH']}"):
        expect("registries" not in problems(), "a warning without the drop-in")
        for action in ("apply", "show"):
            expect("Apptainer" in str(waggle_json("registries", "--config", config, action)["notes"]), f"{action} does not warn")
        expect_diagnosis(problems(), "registries", "warn", ["Apptainer", "stopped"], ["registries revert"])
    node.stop()
    expect_diagnosis(problems(), "registries", "warn", ["Apptainer"], ["start waggled"])
