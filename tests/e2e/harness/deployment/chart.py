"""The chart's values that are tested, each a deployment that somebody could want, and some that must be refused."""

import json
import os
import shutil
import subprocess

from ..nodes.cluster import ROOT
from ..runner.cases import Skip

CHART = os.path.join(ROOT, "deploy", "helm", "waggle")


def helm():
    """The path of the program."""
    path = os.path.join(ROOT, ".deps", "conda", "helm", "bin", "helm")
    if not os.access(path, os.X_OK):
        raise Skip("run dev.d/tools/helm.sh, which needs micromamba")
    return path


def render(values, *options):
    """(exit code, the manifests, what helm complained of)"""
    done = subprocess.run([helm(), "template", "waggle", CHART, "--namespace", "waggle", "--values", "-", *options],
                          input=json.dumps(values), capture_output=True, text=True, timeout=60)
    return done.returncode, done.stdout, done.stderr


def install_notes(directory, values):
    """`helm template` prints no notes, so a copy of the chart in `directory` renders them as a manifest."""
    shutil.copytree(CHART, directory, dirs_exist_ok=True)
    with open(os.path.join(directory, "templates", "notes.yaml"), "w") as file:
        file.write('notes: {{ include "waggle/templates/NOTES.txt" . | toJson }}')
    done = subprocess.run([helm(), "template", "waggle", directory, "--values", "-", "--show-only", "templates/notes.yaml"],
                          input=json.dumps(values), capture_output=True, text=True, timeout=60, check=True)
    return json.loads(done.stdout.partition("notes: ")[2])


def configurations(manifests):
    """Every waggle.yaml in ConfigMaps of `manifests`."""
    found, inside = [], False
    for line in manifests.splitlines():
        if line == "  waggle.yaml: |":
            found.append([])
            inside = True
        elif inside and line.startswith("    "):
            found[-1].append(line[4:])
        else:
            inside = False
    return ["\n".join(lines) + "\n" for lines in found]


GOOD = {
    "as it is": {},
    "two registries, a digest, pull secrets": {
        "registries": ["mcr.microsoft.com", "ghcr.io"], "imagePullSecrets": [{"name": "regcred"}],
        "image": {"repository": "registry.example/waggle", "digest": "sha256:" + "a" * 64},
        "containerd": {"pullOnly": True}},
    "secrets of the user's own, in the middle of a key change": {
        "key": {"existingSecret": "mine", "files": ["new.key", "old.key"]},
        "registryCredentials": {"existingSecret": "regcred"}},
    "pod network with policies": {
        "hostNetwork": False, "networkPolicy": {
            "enabled": True, "clients": [{"podSelector": {"matchLabels": {"app": "builder"}}}],
            "monitoring": [{"namespaceSelector": {}}]}},
    "storage nodes and small ones": {
        "roles": {"store": {"cache": {"hostPath": "/mnt/nvme/waggle", "maxBytes": "80%", "minFree": "5%"},
                            "resources": {"limits": {"memory": "8Gi"}}},
                  "cache-only": {"cache": {"maxBytes": "10GiB"}, "config": {"transfer": {"max_upload": "100MB"}}}},
        "affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [
            {"matchExpressions": [{"key": "gpu", "operator": "DoesNotExist"}]}]}}}},
    "Pins": {"pins": {"enabled": True, "quota": "30%", "startupWait": "10m"}, "startupTaint": "example.org/new"},
    "local disks": {"cache": {"disks": ["/mnt/nvme0/waggle", "/mnt/nvme1/waggle"]}},
    "cache on a claim": {"cache": {"type": "claim", "claim": {"size": "50Gi", "storageClassName": "fast"}}},
    "cache of the pod, nothing written to the node": {
        "cache": {"type": "emptyDir"}, "containerd": {"configure": False, "contentStore": ""}},
    "clients beside the nodes": {"clientService": {"enabled": True, "allow": ["10.244.0.0/16"]}},
    "a load balancer": {"clientService": {"enabled": True, "type": "LoadBalancer", "allow": ["10.0.0.0/8"],
                                          "loadBalancerSourceRanges": ["192.0.2.0/24"]}},
    "an ingress with TLS": {"clientService": {"enabled": True, "allow": ["10.0.0.0/8"], "ingress": {
        "enabled": True, "className": "nginx", "host": "images.example", "tlsSecret": "images-tls"}}},
    "an ingress for S3": {"objects": {"accessKeys": {"existingSecret": "s3-keys"}, "domains": ["s3.example"], "service": {
        "enabled": True, "ingress": {"enabled": True, "className": "nginx", "host": "s3.example", "tlsSecret": "s3-tls"}}}},
    "Services that lead to other nodes too": {
        "preferSameNode": True, "nativeSidecars": True, "clientService": {"enabled": True, "allow": ["10.244.0.0/16"]},
        "huggingface": {"service": {"enabled": True, "allow": ["10.244.0.0/16"]}, "token": {"existingSecret": "hf"}}},
    "metrics": {"monitoring": {"enabled": True, "labels": {"release": "prometheus"}}, "metrics": {"aksAutoDiscovery": True}},
    "artifact streaming": {"overlaybd": {"enabled": True}},
    "artifact streaming, services restarted by hand": {"overlaybd": {"enabled": True, "restart": False}},
    "a bench": {"bench": {"enabled": True, "image": "docker.io/library/nginx:latest", "verb": "random", "nodes": 2}},
    "the last step before going": {"cleanUp": True, "roles": {"store": {"cache": {"hostPath": "/mnt/nvme/waggle"}}}},
    "everything about the pod": {
        "nameOverride": "bees", "podLabels": {"team": "infra"}, "podAnnotations": {"note": "yes"},
        "podSecurityContext": {"seLinuxOptions": {"type": "spc_t"}}, "serviceAccount": {"create": False, "name": "other"},
        "extraEnv": [{"name": "HTTPS_PROXY", "value": "http://proxy.example:3128"}], "priorityClassName": "",
        "updateStrategy": {"maxUnavailable": 3}, "tolerations": [], "nodeSelector": {"pool": "gpu"}, "events": False,
        "ports": {"mirror": 31000, "ops": 31004, "cluster": 7950}},
}

# (values, a word of what helm says)
BAD = [
    ({"registry": ["ghcr.io"]}, "registry"),
    ({"registries": "ghcr.io"}, "registries"),
    ({"hostNetwork": "yes"}, "hostNetwork"),
    ({"cache": {"type": "nfs"}}, "type"),
    ({"cache": {"hostPath": "waggle"}}, "hostPath"),
    ({"image": {"digest": "latest"}}, "digest"),
    ({"ports": {"mirror": 0}}, "mirror"),
    ({"key": {"files": []}}, "files"),
    ({"roles": {"store": {"tolerations": []}}}, "tolerations"),
    ({"config": {"clutser": {"name": "x"}}}, "clutser"),
    ({"clientService": {"enabled": True}}, "clientService.allow"),
    ({"clientService": {"enabled": True, "allow": ["10.0.0.0/8"], "ingress": {"enabled": True}}}, "ingress.host"),
    ({"objects": {"service": {"enabled": True, "ingress": {"enabled": True, "host": "s3.example", "tlsSecret": "tls"}}}},
     "objects.accessKeys"),
    ({"objects": {"service": {"ingress": {"enabled": True, "host": "s3.example", "tlsSecret": "tls"}}}}, "objects.accessKeys"),
    ({"objects": {"accessKeys": {"existingSecret": "keys"}, "service": {
        "enabled": True, "ingress": {"enabled": True, "host": "s3.example"}}}}, "objects.service.ingress.tlsSecret"),
    ({"preferSameNode": "auto"}, "preferSameNode"),
    ({"bench": {"enabled": True}}, "bench.image"),
]
