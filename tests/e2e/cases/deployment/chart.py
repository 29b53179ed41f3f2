"""The Helm chart and the manifests made from it, without a cluster; with one: tests/kube."""

import os
import re
import subprocess

from harness.cases import case, expect, expect_equal
from harness.chart import BAD, CHART, GOOD, configurations, helm, render
from harness.cluster import ROOT, make_key, program
from harness.process import clean_environment


@case("the chart renders every kind of deployment without a privileged container, and names what is wrong with values")
def _(context):
    lint = subprocess.run([helm(), "lint", "--strict", CHART], capture_output=True, text=True, timeout=60)
    expect_equal(lint.returncode, 0, f"helm lint: {lint.stdout}{lint.stderr}")
    for name, values in GOOD.items():
        code, manifests, complaint = render(values)
        expect_equal(code, 0, f"{name}: {complaint}")
        restarts_services = values.get("overlaybd", {}).get("enabled") and values["overlaybd"].get("restart", True)
        expect_equal(manifests.count("privileged: true"), 1 if restarts_services else 0, f"{name}: privileged containers")
        containers = len(re.findall(r"^ +image: ", manifests, re.M))
        expect_equal(manifests.count("readOnlyRootFilesystem: true"), containers, f"{name}: read-only roots")
    for values, word in BAD:
        code, _, complaint = render(values)
        expect(code != 0 and word in complaint, f"{values} gave {code}: {complaint}")


@case("waggled takes the configuration that the chart writes for each kind of deployment")
def _(context):
    home = context.scratch.dir("checked")
    make_key(f"{home}/cluster.key")
    environment = {**clean_environment(), "WAGGLE_CLUSTER_KEY_FILES": f"{home}/cluster.key", "WAGGLE_NODE_DATA_DIR": f"{home}/data",
                   "WAGGLE_UPSTREAM_DOCKER_CONFIG": "", "WAGGLE_NODE_NAME": "n1", "WAGGLE_KUBERNETES_NODE": "n1",
                   "WAGGLE_KUBERNETES_NAMESPACE": "waggle", "WAGGLE_KUBERNETES_POD": "waggle-abcde"}
    count = 0
    for name, values in GOOD.items():
        for text in configurations(render(values)[1]):
            with open(f"{home}/waggle.yaml", "w") as file:
                file.write(text)
            done = subprocess.run([program("waggled"), "--config", f"{home}/waggle.yaml", "--check"], capture_output=True,
                                  text=True, timeout=20, env=environment)
            expect_equal(done.returncode, 0, f"{name}: {done.stdout}{done.stderr}\n{text}")
            count += 1
    expect(count >= len(GOOD) + 2, f"only {count} configurations were found")


@case("the chart mounts containerd's configuration and certificates read-only, and only where the node has that layout")
def _(_context):
    def mounts(containerd):
        """{path: how many of its mounts are writable}"""
        code, manifests, complaint = render({"containerd": {"contentStore": "", **containerd}})
        expect_equal(code, 0, complaint)
        found = re.findall(r"name: (?:containerd-|certs-)\w+, mountPath: ([^ ,]+)(, readOnly: true)?", manifests)
        for path in {path for path, _ in found if not path.endswith("/containerd")}:
            expect(f"- {path}\n" in configurations(manifests)[0], f"{path} in upstream.certs_dirs")
        return {path: found.count((path, "")) for path, _ in found}

    expect_equal(mounts({}), {"/etc/containerd": 0, "/etc/containerd/certs.d": 2, "/etc/docker/certs.d": 0}, "defaults")
    k3s = "/var/lib/rancher/k3s/agent/etc/containerd"
    expect_equal(mounts({"hostsDir": k3s + "/certs.d"}), {k3s: 0, k3s + "/certs.d": 2}, "k3s")
    expect_equal(mounts({"hostsDir": "/etc/hosts.d", "otherCertsDirs": ["/opt/certs"]}),
                 {"/etc/hosts.d": 2, "/opt/certs": 0}, "directories of the user's own")
    expect_equal(mounts({"configure": False}), {}, "without configuration")


@case("the plain manifests are those of the chart as it is", needs_daemon=False)
def _(_context):
    done = subprocess.run([os.path.join(ROOT, "dev.d", "manifests.sh"), "--check"], capture_output=True, text=True, timeout=60)
    expect_equal(done.returncode, 0, done.stdout[-2000:] + done.stderr)
