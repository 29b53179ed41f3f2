"""Configuration, variables, key and password files as people write them: the value that takes effect, or the message."""

import json
import os
import subprocess
import time

from harness.clients.basic import HOST, http_get, http_pull
from harness.mocks.mock_pulls import ask, log_lines, mock_with_image
from harness.mocks.mock_registry import Authority, BasicAuth
from harness.nodes.cluster import ROOT, make_key, merged, program, to_yaml
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import clean_environment, free_port

BOM = b"\xef\xbb\xbf"


def save(path, content):
    with open(path, "wb") as file:
        file.write(content if isinstance(content, bytes) else content.encode())
    return path


def idle_node(context, registry):
    """A node whose configuration gives no warning."""
    node = context.idle_cluster(registry, 1).nodes[0]
    node.write_config({name: keys for name, keys in node.config.items() if name not in ("huggingface", "objects")})
    return node


def waggled(path, *flags, env=None):
    ran = subprocess.run([program("waggled"), "--config", path, *flags], capture_output=True, text=True, timeout=20,
                         env={**clean_environment(), **(env or {})})
    return ran.returncode, ran.stderr


def place_of(node, word):
    """FILE:LINE of the last line of the node's configuration that holds `word`."""
    with open(node.config_path) as file:
        return f"{node.config_path}:{max(number for number, line in enumerate(file, 1) if word in line)}"


def doctor_warnings(node):
    return "\n".join(finding["what"] for finding in node.api("doctor")["findings"] if finding["level"] != "ok")


@case("a quantity, a Go duration, True, :port, URLs as registry names and a password with a BOM take effect")
def _(context):
    registry, image = mock_with_image(context, tls=Authority(context.scratch).issue("registry", "other.test"))
    registry.filters.append(BasicAuth({"ann": "example-password"}))
    password = save(os.path.join(context.scratch.path, "password"), BOM + b"example-password\r\n")
    entry = {"endpoint": registry.endpoint, "insecure": "True", "username": "ann", "password_file": password}
    node, port = idle_node(context, registry), free_port()
    node.config["upstream"] = {"idle_timeout": "1m30s", "registries": {f"https://{HOST}": entry, "other.test/": entry}}
    node.change_config({"cache": {"max_bytes": "10Gi"}, "log": {"format": "JSON"},
                        "mirror": {"bind": [f":{port}", f"0.0.0.0:{port}"], "default_registry": f"https://{HOST}/"}})
    expect_equal(waggled(node.config_path, "--check"), (0, ""), "--check")
    node.start().wait_ready()
    expect_equal(node.api("status")["cache"]["max_bytes"], 10 << 30, "quota")
    expect_equal(json.loads(log_lines(node, "is up")[0])["level"], "info", "a line of the JSON log")
    node.mirror = f"http://{node.address}:{port}"
    expect_equal(http_get(f"http://127.0.0.1:{port}/v2/{image.repo}/manifests/v1").status, 200, "the default registry")
    http_pull(node.mirror, image, "other.test")

    registry.filters.insert(0, lambda request, proceed: time.sleep(0.3) or proceed(request))
    registry.push(image, "slow")
    registry.push(image, "slower")
    expect_equal(ask(node, image, "manifests/slow").status, 200, "a slow answer within 1m30s")
    registry.filters[0] = lambda request, proceed: registry.stopped.wait(3) or proceed(request)
    node.change_config({"upstream": {"idle_timeout": "0m0.05s"}})
    expect_equal(node.waggle("reload").returncode, 0, "reload")
    expect_equal(ask(node, image, "manifests/slower").status, 404, "an answer later than 0m0.05s")


@case("nodes join through hosts without ports and comma-separated lists, with a key file saved on Windows")
def _(context):
    registry, _image = mock_with_image(context)
    cluster = context.idle_cluster(registry, 3)
    first, second, third = cluster.nodes
    with open(cluster.key_file) as file:
        key = file.read().strip() + "\r\n"
    first.change_config({"cluster": {"join": [], "bind": first.address}})
    second.change_config({"cluster": {"join": [first.address],
                                      "key_files": save(f"{second.home}/key", BOM + key.encode())}})
    third.change_config({"cluster": {"join": f"{first.address}:7947,{second.address}:7947",
                                     "key_files": save(f"{third.home}/key", key.encode("utf-16"))}})
    cluster.start()
    expect_equal([node.alive_members() for node in cluster.nodes], [3, 3, 3], "members")
    expect("base64" not in doctor_warnings(second), "the doctor reads the key too")


@case("what cannot start fails --check, the start and a reload with the same file, line, key and cause")
def _(context):
    registry, _image = mock_with_image(context)
    node = idle_node(context, registry).start().wait_ready()
    good, pipe = node.config, f"{node.home}/pipe"
    os.mkfifo(pipe)
    user = {"username": "puller", "password_file": "/nope"}
    for changes, key, cause in (
            ({"mirror": {"bind": "banana"}}, "mirror.bind", "banana"),
            ({"mirror": {"allow": "10.0.0.0/33"}}, "mirror.allow", "10.0.0.0/33"),
            ({"ops": {"bind": ":30000"}}, "ops.bind", "30000"),
            ({"ops": {"socket": pipe}}, "ops.socket", pipe),
            ({"cluster": {"advertise": "banana"}}, "cluster.advertise", "banana"),
            ({"cluster": {"key_files": node.home + "/."}}, "cluster.key_files", node.home + "/."),
            ({"node": {"data_dir": "/nope/data"}}, "node.data_dir", "/nope"),
            ({"upstream": {"registries": {HOST: user}}}, f"upstream.registries.{HOST}.password_file", "/nope")):
        node.write_config(merged(good, changes))
        code, said = waggled(node.config_path, "--check")
        expect(code == 2 and f"{place_of(node, cause)}: {key}: " in said and cause in said, f"{changes}: {code} {said}")
        expect_equal(waggled(node.config_path), (2, said), "the start")
        reloaded = node.waggle("reload")
        expect(reloaded.returncode != 0 and said.removeprefix("waggled: ").strip() in reloaded.stderr, reloaded.stderr)


@case("a configuration that is huge, a directory, a pipe without a writer or indented with tabs is refused with the cause")
def _(context):
    home = context.scratch.dir("files")
    os.truncate(save(f"{home}/huge.yaml", ""), 100_000_000)
    os.mkfifo(f"{home}/pipe")
    tabs = save(f"{home}/tabs.yaml", "cache:\n\tmax_bytes: 1GB\n")
    for path, cause in ((f"{home}/huge.yaml", "limit of 1 MiB"), (home, "directory"), (f"{home}/pipe", "nothing writes"),
                        (tabs, ":2: max_bytes: the line is indented with a tab")):
        code, said = waggled(path, "--check")
        expect(code == 2 and path in said and cause in said, f"{path}: {code} {said}")


@case("what starts but is wrong is named by --check, the log and doctor, and pulls work")
def _(context):
    registry, image = mock_with_image(context)
    node = idle_node(context, registry)
    docker = save(f"{node.home}/config.json", '{\n  "auths": {},\n}\n')
    node.change_config({"upstream": {"idle_timeout": 0, "docker_config": docker,
                                     "registries": {HOST: {"ca_file": "/nope.pem"}}}})
    with open(node.config_path, "a") as file:
        file.write("---\ncache:\n  max_bytes: 1GB\n")
    variables = {"WAGGLE_SERVICE_HOST": "10.96.0.5", "WAGGLE_PORT": "tcp://10.96.0.5:30004",
                 "WAGGLE_PEERS_PORT": "udp://10.96.0.5:7947", "WAGGLE_JOBS": "1"}
    code, checked = waggled(node.config_path, "--check", env=variables)
    expect_equal(code, 0, checked)
    node.start(variables).wait_ready()
    http_pull(node.mirror, image)
    expect_equal(node.api("status")["cache"]["max_bytes"], 8 << 30, "the quota of the first document")
    for where, said in (("--check", checked), ("the log", node.log()), ("doctor", doctor_warnings(node))):
        for words in (f"{place_of(node, 'idle_timeout')}: upstream.idle_timeout: ", f"{docker}: line 2",
                      f"{place_of(node, 'cache:')}: (document): a second document", "env WAGGLE_JOBS: unknown",
                      f"{place_of(node, 'ca_file')}: upstream.registries.{HOST}.ca_file: /nope.pem"):
            expect_equal(said.count(words), 1, f"{words!r} in {where}: {said}")
        expect("_PORT" not in said and "_SERVICE" not in said, f"a service link in {where}: {said}")

    node.change_config({"upstream": {"idle_timeout": "5s", "docker_config": "/nope.json"}})
    reloaded = node.waggle("reload")
    for said in (reloaded.stderr, doctor_warnings(node), waggled(node.config_path, "--check")[1]):
        expect("/nope.json" in said and "idle_timeout" not in said, f"after the reload: {said}")


@case("one configuration saved with other line ends, encodings, letter case, spacing and quoting has the same effect")
def _(context):
    registry, image = mock_with_image(context)
    node = idle_node(context, registry)
    node.change_config({"node": {"zone": "rack-1"}, "mirror": {"tags": "off"}})
    text = "# A node.\n" + to_yaml(node.config) + "\n"
    lines = [line.partition(":") for line in text.splitlines(keepends=True)]
    variants = {
        "as it is": text,
        "CRLF and a BOM": BOM + text.replace("\n", "\r\n").encode(),
        "CR": text.replace("\n", "\r"),
        "UTF-16": text.replace("\n", "\r\n").encode("utf-16"),
        "letter case": "".join(key.upper().replace("_", "-") + colon + value for key, colon, value in lines)
        .replace('"off"', '"OFF"').replace("8GiB", "8gib"),
        "spacing": "---\n" + text.replace("  ", "    ").replace(": ", " :   ").replace("\n", " \n\n")
        .replace("8GiB", " 8 GiB ") + "...\n",
        "single quotes": text.replace('"', "'"),
        "no quotes": text.replace('"', ""),
        "pasted from a web page": text.replace(" ", "\u00a0").replace('"rack-1"', "\u201crack-1\u201d"),
    }
    for name, content in variants.items():
        expect_equal(waggled(save(node.config_path, content), "--check"), (0, ""), name)
        status = node.start().wait_ready().api("status")
        expect_equal((status["name"], status["zone"], status["cluster"], status["cache"]["max_bytes"]),
                     ("n1", "rack-1", "e2e", 8 << 30), name)
        expect_equal([http_get(f"{node.mirror}/v2/{image.repo}/manifests/{reference}").status
                      for reference in ("v1", image.manifest.digest)], [404, 200], f"{name}: by tag and by digest")
        node.stop()


@case("the shipped configuration files give no warning")
def _(context):
    key = os.path.join(context.scratch.path, "cluster.key")
    make_key(key)
    for name in ("waggle.yaml", "etc/waggle.yaml"):
        path = os.path.join(ROOT, "deploy", name)
        expect_equal(waggled(path, "--check", env={"WAGGLE_CLUSTER_KEY_FILES": key}), (0, ""), name)
