"""The Helm chart and the manifests made from it, without a cluster; with one: tests/kube."""

import json
import os
import re
import subprocess
import textwrap

from harness.deployment.chart import BAD, CHART, GOOD, configurations, helm, install_notes, render
from harness.nodes.cluster import ROOT, make_key, program
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import clean_environment
from harness.servers.objects import write_private

MODELS = {
    "huggingface": {"service": {"enabled": True, "allow": ["10.244.0.0/16"]},
                    "token": {"existingSecret": "hf", "key": "HF_TOKEN"}},
    "preload": ["hf:org/small"],
    "warmDirectories": ["/mnt/models"],
    "roles": {"gpu": {"preload": ["hf:org/gated@v1", {"name": "hf:org/big", "include": ["*.json", "it's `a` $HOME/"],
                                                      "exclude": ["-old/*"]}]},
              "plain": {"preload": []}}}
OBJECTS = {
    "objects": {"service": {"enabled": True, "port": 443}, "accessKeys": {"existingSecret": "s3-keys"}, "replicas": 3,
                "tls": {"existingSecret": "s3-tls"}, "uploadExpiry": "1d12h",
                "grants": {"trainer": {"read": ["data"], "write": ["data/team-a/"]}, "locked": {}},
                "buckets": {"weights.v2": {"endpoint": "https://s3.example", "bucket": "team-weights", "region": "eu-west-1",
                                           "revalidate": "never", "existingSecret": "store", "key": "aws"},
                            "data": {"endpoint": "https://s3.example", "instanceRole": True, "keepUploads": False}}},
    "serviceAccount": {"annotations": {"eks.amazonaws.com/role-arn": "arn:aws:iam::111122223333:role/waggle"}}}
TENANTS = {
    "multiTenant": True, "hostNames": ["waggle.example"], "roles": {"gpu": {"config": {"mirror": {"tags": "off"}}}},
    "huggingface": {**MODELS["huggingface"], "tls": {"existingSecret": "hub-tls"}},
    "objects": {"buckets": {"data": {"endpoint": "https://s3.example", "readOnly": True}}}}
DEPLOYMENTS = {
    "objects": OBJECTS, "several tenants": TENANTS,
    "GCS and Azure": {"objects": {"buckets": {"weights": {"provider": "gcs"},
                                              "models": {"provider": "azure", "endpoint": "https://account.blob.example",
                                                         "anonymous": True}}}},
    **GOOD, "models": MODELS, "another port for models": {"ports": {"huggingface": 31002}},
    "models on the pod network": {**GOOD["pod network with policies"], "huggingface": {"service": {"enabled": True}}}}
REFUSED = [
    *BAD, ({"huggingface": {"service": {"enabled": True}}}, "huggingface.service.allow"),
    ({"preload": [{"include": ["*.json"]}]}, "name"), ({"preload": "hf:org/model"}, "preload"),
    ({"objects": {"service": {"enabled": True}}}, "objects.accessKeys"), ({"objects": {"buckets": {"data": {}}}}, "endpoint"),
    ({"multiTenant": True, "roles": {"gpu": {"config": {"objects": {"access": "open"}}}}}, "config.objects.access"),
    ({"multiTenant": True, "extraEnv": [{"name": "WAGGLE_MIRROR_ACCESS", "value": "open"}]}, "WAGGLE_MIRROR_ACCESS"),
    ({"objects": {"grants": {"trainer": {"read": ["data/*"]}}}}, "trainer"),
    ({"objects": {"uploadExpiry": "a week"}}, "uploadExpiry"), ({"cleanUpObjects": "false"}, "cleanUpObjects")]


@case("the chart renders every kind of deployment without a privileged container, and names what is wrong with values")
def _(context):
    lint = subprocess.run([helm(), "lint", "--strict", CHART], capture_output=True, text=True, timeout=60)
    expect_equal(lint.returncode, 0, f"helm lint: {lint.stdout}{lint.stderr}")
    for name, values in DEPLOYMENTS.items():
        code, manifests, complaint = render(values)
        expect_equal(code, 0, f"{name}: {complaint}")
        restarts_services = values.get("overlaybd", {}).get("enabled") and values["overlaybd"].get("restart", True)
        expect_equal(manifests.count("privileged: true"), 1 if restarts_services else 0, f"{name}: privileged containers")
        containers = len(re.findall(r"^ +image: ", manifests, re.M))
        expect_equal(manifests.count("readOnlyRootFilesystem: true"), containers, f"{name}: read-only roots")
    for values, word in REFUSED:
        code, _, complaint = render(values)
        expect(code != 0 and word in complaint, f"{values} gave {code}: {complaint}")


@case("waggled takes the configuration that the chart writes for each kind of deployment")
def _(context):
    home = context.scratch.dir("checked")
    make_key(f"{home}/cluster.key")
    environment = {**clean_environment(), "WAGGLE_CLUSTER_KEY_FILES": f"{home}/cluster.key", "WAGGLE_NODE_DATA_DIR": f"{home}/data",
                   "WAGGLE_UPSTREAM_DOCKER_CONFIG": "", "WAGGLE_NODE_NAME": "n1", "WAGGLE_KUBERNETES_NODE": "n1",
                   "WAGGLE_KUBERNETES_NAMESPACE": "waggle", "WAGGLE_KUBERNETES_POD": "waggle-abcde"}
    context.scratch.dir("checked", "buckets")
    write_private(f"{home}/buckets/weights.v2", "access:secret\n")
    count = 0
    for name, values in DEPLOYMENTS.items():
        for text in configurations(render(values)[1]):
            with open(f"{home}/waggle.yaml", "w") as file:
                file.write(text.replace("/etc/waggle/objects", home))
            done = subprocess.run([program("waggled"), "--config", f"{home}/waggle.yaml", "--check"], capture_output=True,
                                  text=True, timeout=20, env=environment)
            expect_equal(done.returncode, 0, f"{name}: {done.stdout}{done.stderr}\n{text}")
            count += 1
    expect(count >= len(DEPLOYMENTS) + 2, f"only {count} configurations were found")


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


@case("the chart leads pods to their node's Hugging Face mirror only when asked, and mounts the token")
def _(_context):
    fixed_key = {"key": {"existingSecret": "mine"}}
    plain = render(fixed_key)[1]
    expect("kind: DaemonSet" in plain and "huggingface" not in plain and "preload" not in plain, "the defaults add nothing")
    # `helm upgrade --reuse-values` from chart 0.1 has none of these values.
    reused = render({**fixed_key, "huggingface": None, "preload": None, "warmDirectories": None,
                     "ports": {"huggingface": None}})
    expect_equal(reused[1], plain, f"values of chart 0.1 {reused[2]}")

    manifests = render(MODELS)[1]
    expect("huggingface:\n  allow:\n  - 10.244.0.0/16\n  bind:\n  - 0.0.0.0:30002\n"
           "  token_file: /etc/waggle/huggingface/token\n" in configurations(manifests)[0], configurations(manifests)[0])
    expect("  warm_directories:\n  - /mnt/models\n" in configurations(manifests)[0], "cluster.warm_directories")
    service = next(text for text in manifests.split("\n---\n") if "name: waggle-huggingface\n" in text)
    expect("targetPort: huggingface" in service, service)
    for text in ("name: huggingface, containerPort: 30002", "mountPath: /etc/waggle/huggingface, readOnly: true",
                 'mountPath: "/mnt/models" }', 'hostPath: { path: "/mnt/models",',
                 'secretName: "hf", defaultMode: 0400, items: [{ key: "HF_TOKEN", path: token }]'):
        expect_equal(manifests.count(text), 3, f"DaemonSets with {text}")
    expect("- 127.0.0.1:31002\n" in configurations(render(DEPLOYMENTS["another port for models"])[1])[0], "another port")
    expect("{ port: huggingface }" in render(DEPLOYMENTS["models on the pod network"])[1], "the network policy")


@case("the chart leads pods to their node's S3 API only when asked, and mounts each file that it names")
def _(_context):
    fixed_key = {"key": {"existingSecret": "mine"}}
    plain = render(fixed_key)[1]
    expect("kind: DaemonSet" in plain and "objects" not in plain, "the defaults add nothing")
    expect_equal(render({**fixed_key, "objects": None, "ports": {"objects": None}})[1], plain, "values of chart 0.1")

    manifests = render({**OBJECTS, **GOOD["pod network with policies"], "ports": {"objects": 31006}})[1]
    expect(textwrap.dedent("""
        objects:
          access_keys_file: /etc/waggle/objects/access-keys
          bind:
          - 0.0.0.0:31006
          buckets:
            data:
              endpoint: https://s3.example
              instance_role: true
              keep_uploads: false
            weights.v2:
              bucket: team-weights
              credentials_file: /etc/waggle/objects/buckets/weights.v2
              endpoint: https://s3.example
              region: eu-west-1
              revalidate: never
          grants:
            locked: {}
            trainer:
              read:
              - data
              write:
              - data/team-a/
          replicas: 3
          tls_cert: /etc/waggle/objects/tls.crt
          tls_key: /etc/waggle/objects/tls.key
          upload_expiry: 1d12h
        """) in configurations(manifests)[0], configurations(manifests)[0])
    service = next(text for text in manifests.split("\n---\n") if "name: waggle-objects\n" in text)
    expect("port: 443, targetPort: objects" in service, service)
    for text in ("name: objects, containerPort: 31006", "mountPath: /etc/waggle/objects, readOnly: true",
                 "ports: [{ port: mirror }, { port: objects }]", "eks.amazonaws.com/role-arn: arn:aws:iam::",
                 'name: "s3-keys", items: [{ key: "access-keys", path: access-keys }]',
                 'name: "s3-tls", items: [{ key: tls.crt, path: tls.crt }, { key: tls.key, path: tls.key }]',
                 'name: "store", items: [{ key: "aws", path: "buckets/weights.v2" }]'):
        expect_equal(manifests.count(text), 1, f"places with {text}")
    private = render({"objects": {"buckets": OBJECTS["objects"]["buckets"]}})[1]
    expect("30006" not in private and "waggle-objects" not in private, "buckets alone open no port")


@case("pods are told the zone label and may get Nodes, unless the values say otherwise")
def _(context):
    standard = ["topology.kubernetes.io/zone"]
    for values, labels, has_right in (
            ({}, standard, True),
            ({"zoneLabel": None, "rbac": {"readNodes": None}}, standard, True),  # as with --reuse-values
            ({"zoneLabel": "rack"}, ["rack"], True),
            ({"zoneLabel": ""}, [], False),
            ({"config": {"kubernetes": {"zone_label": "rack"}}}, [], True),
            ({"rbac": {"readNodes": False}}, standard, False),
            ({"rbac": {"create": False}}, standard, False)):
        code, manifests, complaint = render(values)
        expect_equal(code, 0, complaint)
        expect_equal(re.findall(r'WAGGLE_KUBERNETES_ZONE_LABEL, value: "(.*)"', manifests), labels, f"labels with {values}")
        expect_equal("kind: ClusterRole" in manifests, has_right, f"a ClusterRole with {values}")


@case("multiTenant sets challenge for every protocol and role, and the notes say what is exposed")
def _(context):
    manifests = render(TENANTS)[1]
    expect_equal([text.count("\n  access: challenge\n") for text in configurations(manifests)], [3, 3], "protocols")
    for text in ("- waggle.example\n", "read_only: true", "tls_key: /etc/waggle/huggingface-tls/tls.key",
                 "mountPath: /etc/waggle/huggingface-tls,", 'secretName: "hub-tls"'):
        expect_equal(manifests.count(text), 2, f"roles with {text}")
    for values, said, unsaid in (
            ({}, ["without a pull secret", "Hub token", "every bucket", "multiTenant=true"], "separated"),
            ({"config": {"mirror": {"access": "challenge"}, "ops": {"expose": "all"}}}, ["names of all content"], "pull secret"),
            ({"multiTenant": True, "roles": {"gpu": {"config": {"ops": {"expose": "all"}}}}}, ["names of all content"], "is open"),
            ({"multiTenant": True, "extraEnv": [{"name": "WAGGLE_OPS_EXPOSE", "value": "all"}]}, ["names of all content"], "is open"),
            ({"config": {protocol: {"access": "challenge"} for protocol in ("mirror", "huggingface", "objects")},
              "roles": {"gpu": {"config": {"mirror": {"access": "open"}}}}}, ["without a pull secret"], "separated"),
            (TENANTS, ["separated", "HF_ENDPOINT=https://", "objects.accessKeys"], "is open")):
        notes = install_notes(context.scratch.dir("chart"), values)
        expect(all(words in notes for words in said) and unsaid not in notes, notes)


@case("the chart passes each role's preload on unchanged, and installs the resource Pin only when asked")
def _(_context):
    # In a variable's value, Kubernetes takes `$$` for `$`.
    lists = [json.loads(json.loads(text).replace("$$", "$"))
             for text in re.findall(r"name: WAGGLE_KUBERNETES_PRELOAD, value: (.*) }", render(MODELS)[1])]
    expect_equal(lists, [MODELS["preload"], MODELS["preload"] + MODELS["roles"]["gpu"]["preload"]], "the lists")
    kinds = {"CustomResourceDefinition", "ValidatingAdmissionPolicy"}
    for pins, version, wanted in ((None, "1.34.0", set()), ({"enabled": True}, "1.34.0", kinds),
                                  ({"enabled": True}, "1.29.0", {"CustomResourceDefinition"}),
                                  ({"enabled": True, "installCRD": False, "labelNodes": False}, "1.34.0", set())):
        manifests = render({"pins": pins}, "--kube-version", version)[1]
        expect_equal(kinds & set(re.findall(r"^kind: (\w+)", manifests, re.M)), wanted, f"{pins} on {version}")
        expect_equal("WAGGLE_KUBERNETES_PINS," in manifests, bool(pins), f"{pins}: waggled follows Pins")


@case("the plain manifests are those of the chart as it is")
def _(_context):
    done = subprocess.run([os.path.join(ROOT, "dev.d/release/manifests.sh"), "--check"], capture_output=True, text=True, timeout=60)
    expect_equal(done.returncode, 0, done.stdout[-2000:] + done.stderr)
