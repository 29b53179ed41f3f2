"""`waggle containerd` and `waggle overlaybd`: other programs' configuration, changed and given back."""

import json
import os
import subprocess

from harness.clients.basic import HOST, Containerd
from harness.deployment.trees import snapshot
from harness.nodes.cluster import program
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import clean_environment, free_port, wait_for


def waggle(*words, status=0):
    run = subprocess.run([program("waggle"), *words], capture_output=True, text=True, timeout=30, env=clean_environment())
    expect_equal(run.returncode, status, f"waggle {' '.join(words)}: {run.stdout}{run.stderr}")
    return run.stdout


def write(path, text, mode=0o644):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w") as file:
        file.write(text)
    os.chmod(path, mode)


@case("containerd asks waggle after apply, keeps what it had, and has nothing left of it after revert")
def _(context):
    registry = context.registry()
    image = context.image(registry, 4 * MIB)
    node = context.cluster(registry, 1).nodes[0]
    client = Containerd(context.scratch, "applied").start()
    hosts = client.hosts_dir
    write(f"{hosts}/{HOST}/hosts.toml", f'# ours, ask ops\nserver = "{registry.endpoint}"\n\n'
          '# gone since May\n[host."http://127.0.0.1:9"]\n  capabilities = ["pull"]\n  [host."http://127.0.0.1:9".header]\n'
          '    x-team = ["bees"]\n', 0o640)
    write(f"{hosts}/other.test:5000/ca.crt", "no certificate\n")
    write(f"{hosts}/bare.test/hosts.toml", 'server = "https://bare.test"')
    before = snapshot(hosts)
    apply = ("containerd", "apply", "--hosts-dir", hosts, "--mirror", node.mirror)
    first = waggle(*apply)
    for name in (HOST, "other.test:5000", "bare.test", "_default"):
        expect(f"{hosts}/{name}/hosts.toml" in first, f"{name} in {first}")
    applied = snapshot(hosts)
    again = json.loads(waggle("--json", *apply))
    expect_equal({entry["state"] for entry in again["registries"]}, {"unchanged"}, "states of a second apply")
    expect(snapshot(hosts) == applied, "a second apply changes nothing")
    shown = json.loads(waggle("--json", "containerd", "show", "--hosts-dir", hosts, "--mirror", node.mirror))
    expect_equal({entry["state"] for entry in shown["registries"]}, {"first"}, "show")
    client.pull(None, image, reference=":v1")
    client.verify(image)
    expect(node.source_bytes()["upstream"] >= image.blob_bytes, "the pull went through waggle")
    waggle("containerd", "revert", "--hosts-dir", hosts)
    after = snapshot(hosts)
    expect(after == before, f"after revert: {sorted(set(after) ^ set(before)) or 'other bytes or modes'}")

    bare = context.scratch.dir("bare")
    nowhere = os.path.join(bare, "containerd", "certs.d")
    waggle("containerd", "apply", "--hosts-dir", nowhere, "docker.io", "_default")
    expect_equal(sorted(os.listdir(nowhere)), ["_default", "docker.io"], "made where there was nothing")
    waggle("containerd", "revert", "--hosts-dir", nowhere)
    expect_equal(os.listdir(bare), [], "what apply had to make")


@case("a registry whose certificates containerd found by itself is still trusted behind waggle")
def _(context):
    registry = context.registry()
    image = context.image(registry, 2 * MIB)
    home, port = context.scratch.dir("tls"), free_port()
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=private.test",
                    "-addext", "subjectAltName=DNS:private.test", "-keyout", f"{home}/key.pem", "-out", f"{home}/cert.pem"],
                   check=True, capture_output=True, timeout=30)
    write(f"{home}/config.yml", f"version: 0.1\nstorage: {{ filesystem: {{ rootdirectory: {registry.home}/storage }} }}\n"
          f'http: {{ addr: "127.0.0.1:{port}", tls: {{ certificate: {home}/cert.pem, key: {home}/key.pem }} }}\n')
    tls = context.scratch.start("tls-registry", ["docker-registry", "serve", f"{home}/config.yml"])
    wait_for(lambda: "listening on" in tls.tail(), 20, "the registry listens")
    client = Containerd(context.scratch, "tls").start()
    write(f"{home}/hosts", "127.0.0.1 private.test\n")
    name = f"private.test:{port}/{image.repo}:v1"
    expect(not client.try_pull(name, f"{home}/hosts"), "nobody trusts that certificate yet")
    with open(f"{home}/cert.pem") as certificate:
        write(f"{client.hosts_dir}/private.test:{port}/ca.crt", certificate.read())
    expect(client.try_pull(name, f"{home}/hosts"), "a pull without waggle")
    client.forget_name(name)
    # Nobody listens there: each request falls through to the registry.
    waggle("containerd", "apply", "--hosts-dir", client.hosts_dir, "--mirror", "http://127.0.0.1:9")
    expect(client.try_pull(name, f"{home}/hosts"), "a pull past a waggle that is down")


@case("overlaybd.json gets waggle's address, keeps the rest, and is the same file after revert")
def _(context):
    file = os.path.join(context.scratch.dir("overlaybd"), "overlaybd.json")
    write(file, '{\n    "logConfig": {\n        "logLevel": 1\n    },\n    "p2pConfig": {\n        "enable": false,\n'
          '        "address": "localhost:9731/accelerator"\n    },\n    "ioEngine": 0\n}\n', 0o600)
    before = snapshot(os.path.dirname(file))
    for _ in range(2):
        waggle("overlaybd", "--file", file, "apply")
        with open(file) as text:
            applied = json.load(text)
        expect_equal(applied["p2pConfig"], {"enable": True, "address": "http://localhost:30000/blobs"}, "p2pConfig")
        expect_equal((applied["ioEngine"], applied["logConfig"]), (0, {"logLevel": 1}), "the rest")
    expect("waggle" in waggle("overlaybd", "--file", file, "show"), "show")
    waggle("overlaybd", "--file", file, "revert")
    expect(snapshot(os.path.dirname(file)) == before, "after revert")
    missing = waggle("overlaybd", "--file", file + ".none", "apply", status=1)
    expect_equal(missing, "", "nothing on standard output")


@case("waggle bench compares upstream with waggle in peerd's words")
def _(context):
    registry = context.registry()
    image = context.image(registry, 3 * MIB, MIB)
    node = context.cluster(registry, 1, {"upstream": {"allow_local": ["127.0.0.1"]}}).nodes[0]
    common = ("--mirror", node.mirror, "--endpoint", registry.endpoint)
    for verb in ("random", "scan", "pull"):
        lines = [json.loads(line) for line in
                 waggle("--json", "bench", *common, verb, f"{HOST}/{image.repo}:v1").splitlines()]
        errors = next(line for line in lines if line["message"] == "error rates")
        expect_equal((errors["p2p.error_rate"], errors["upstream.error_rate"]), (0, 0), f"{verb}: error rates")
        speeds = {name: value for line in lines for name, value in line.items() if ".p" in name}
        for side in ("p2p", "upstream"):
            found = [speeds[f"{side}.p{percent}"] for percent in (50, 75, 90, 95, 100)]
            expect(found == sorted(found, reverse=True) and found[-1] > 0, f"{verb}: {side} speeds {found}")
        downloads = [line for line in lines if line["message"] == "downloading blob"]
        expect_equal({line["mode"] for line in downloads}, {"upstream", "p2p"}, "modes")
        expect(all(line["size"] and line["node"] and line["version"] for line in downloads), f"{verb}: {downloads}")
        expect_equal(len(downloads), 2 * len(image.blobs), f"{verb}: downloads")
    table = waggle("bench", *common, "pull", f"{HOST}/{image.repo}:v1")
    expect("p50" in table and "upstream" in table, table)
    waggle("bench", *common, "pull", f"{HOST}/{image.repo}:nothing", status=1)
