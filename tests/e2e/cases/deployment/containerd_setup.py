"""`waggle containerd` and `waggle doctor` on configurations where waggle would be unused or out of date."""

import json
import os
import stat

from harness.deployment.trees import snapshot
from harness.network.site import Site, copy, waggle_json, write
from harness.runner.cases import case, expect, expect_equal

IMAGES = '[plugins."io.containerd.cri.v1.images"]\n'


def containerd_findings(node, config_file):
    """What the doctor says about containerd, unless it is "ok"."""
    report = json.loads(node.waggle("--json", "doctor", "--containerd-config", config_file).stdout)
    return [f"{finding['what']}; {finding['to_do']}" for finding in report["findings"]
            if finding["check"] == "containerd" and finding["level"] != "ok"]


@case("apply and doctor say when containerd 2.x will read config_path as one directory, and their advice works")
def _(context):
    site = Site(context.scratch)
    node = site.node().start().wait_ready()
    image = site.image()
    site.registry("a.test", image)
    both = f"{site.first}:{site.second}"
    for name, config_path, more, asks in (("colon", both, "", False), ("single", site.first, "", True),
                                          ("local", both, IMAGES + "use_local_image_pull = true\n", True),
                                          ("implied", both, IMAGES + "discard_unpacked_layers = true\n", True)):
        client = site.containerd(2, config_path, name, more)
        needs = waggle_json("containerd", "--config", client.config_file, "--mirror", node.mirror, "apply")["containerd_needs"]
        before = node.metrics().total("waggle_requests_total")
        client.pull_by_cri(image, ":v1", host="a.test")
        expect_equal(node.metrics().total("waggle_requests_total") > before, asks, f"{name}: containerd asked waggle")
        for said in (needs, containerd_findings(node, client.config_file)):
            expect_equal(len(said), 0 if asks else 1, f"{name}: complaints {said}")
            for words in ("never ask waggle", f'config_path = "{site.first}"', "use_local_image_pull = true"):
                expect(asks or words in said[0], f"{words!r} in {said}")


@case("a config_path with a colon is reported for containerd 2.x only, also from an imported file")
def _(context):
    node = context.cluster(context.registry(), 1).nodes[0]
    etc = context.scratch.dir("etc")
    write(f"{etc}/config.toml", f'version = 2\nstate = "{etc}/state"\nimports = ["{etc}/conf.d/*.toml"]\n')
    write(f"{etc}/conf.d/registry.toml",
          f'version = 2\n[plugins."io.containerd.grpc.v1.cri".registry]\nconfig_path = "{etc}/a:{etc}/b"\n')
    verb = ("containerd", "--config", f"{etc}/config.toml", "--mirror", node.mirror)
    write(f"{etc}/three.toml", f'version = 3\nimports = ["conf.d/*.toml"]\n{IMAGES}')
    expect("transfer service" in " ".join(containerd_findings(node, f"{etc}/three.toml")), "doctor on version 3")
    for release, count in (("1.7", 0), ("2.0.5", 0), ("2.1", 1)):
        needs = waggle_json(*verb, "--containerd-version", release, "apply")["containerd_needs"]
        expect_equal(len(needs), count, f"containerd {release}: {needs}")
    expect_equal(os.listdir(f"{etc}/a"), ["_default"], "the imported config_path is used")


@case("a CA that is added to the second directory later is reported by doctor and picked up by apply --refresh")
def _(context):
    site = Site(context.scratch)
    client = site.containerd(1, f"{site.first}:{site.second}")
    node = site.node().start().wait_ready()
    image = site.image()
    site.registry("a.test", image, "private")
    verb = ("containerd", "--config", client.config_file, "--mirror", node.mirror)
    waggle_json(*verb, "apply", "--refresh")
    expect_equal(snapshot(site.etc), {}, "--refresh without an earlier apply")
    waggle_json(*verb, "apply")
    expect_equal(containerd_findings(node, client.config_file), [], "findings after apply")
    copy(site.private_ca.certificate, f"{site.second}/a.test/ca.crt")
    expect("a.test" in " ".join(containerd_findings(node, client.config_file)), "the hidden directory is named")
    waggle_json(*verb, "apply", "--refresh")
    expect_equal(containerd_findings(node, client.config_file), [], "findings after the refresh")
    node.stop()
    client.pull_by_cri(image, ":v1", host="a.test")
    client.forget_all()
    waggle_json(*verb, "revert", "a.test")
    client.pull_by_cri(image, ":v1", host="a.test")
    waggle_json(*verb, "revert")
    expect_equal(os.listdir(site.etc), ["docker"], "after revert")


@case("a copy of a hosts.toml that only root can read is as private as the original")
def _(context):
    hosts = context.scratch.dir("certs.d")
    write(f"{hosts}/_default/hosts.toml", '[host."https://mirror.test".header]\nauthorization = "Basic abc"\n', 0o600)
    waggle_json("containerd", "--hosts-dir", hosts, "apply", "a.test")
    with open(f"{hosts}/a.test/hosts.toml") as file:
        expect("Basic abc" in file.read(), "the header is copied")
    expect_equal(stat.S_IMODE(os.stat(f"{hosts}/a.test/hosts.toml").st_mode), 0o600, "mode")
