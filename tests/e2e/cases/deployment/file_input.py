"""Other programs' files and the `waggle` command's arguments, as people save and type them."""

import base64
import json
import os
import pathlib
import ssl
import subprocess
import tomllib

from harness.clients.basic import HOST
from harness.deployment.trees import snapshot
from harness.mocks.mock_pulls import ask, log_lines, mock_with_image, new_image, resolved
from harness.mocks.mock_registry import Authority, BasicAuth, Response
from harness.nodes.cluster import program
from harness.origins.image import MANIFEST_TYPE, MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import clean_environment, wait_for

BOM = b"\xef\xbb\xbf"
MIRROR = "http://127.0.0.1:30000"
CRI = '[plugins."io.containerd.grpc.v1.cri".registry]'


def waggle(*words, status=0):
    """Standard output and standard error."""
    run = subprocess.run([program("waggle"), *map(str, words)], capture_output=True, text=True, errors="replace",
                         timeout=30, env=clean_environment(), check=False)
    expect_equal(run.returncode, status, f"waggle {words}: {run.stdout}{run.stderr}")
    return run.stdout, run.stderr


def folder(context, name):
    return pathlib.Path(context.scratch.dir(name))


def save(path, content):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return path


def save_huge(path):
    os.truncate(save(path, ""), 100 * MIB)
    return path


def expect_words(text, *words):
    expect(all(str(word) in text for word in words), f"{words} in {text!r}")


def advice(config, *more, release="1.7"):
    """What `apply` says about containerd's own configuration."""
    out, _ = waggle("--json", "containerd", "--config", config, "--containerd-version", release, *more, "apply", "reg.test")
    return " ".join(json.loads(out)["containerd_needs"])


@case("a broken Docker config.json is named with its position, and one from Windows logs in")
def _(context):
    registry, image = mock_with_image(context)
    registry.filters.append(BasicAuth({"puller": "hunter2"}))
    file = save(folder(context, "docker") / "config.json",
                '{"auths":{"registry.test":{"username":"puller","password":"hunter2"}},}')
    node = context.cluster(registry, 1, {"upstream": {"docker_config": str(file)}}).nodes[0]
    cause = (str(file), "line 1, column 70", "trailing comma")
    _, warm = waggle("--api", node.socket, "warm", f"{HOST}/team/app:v1", status=1)
    for said in (warm, ask(node, image, "manifests/v1").body.decode()):
        expect_words(said, *cause)
        expect("hunter2" not in said, said)
    wait_for(lambda: log_lines(node, "team/app", *cause), 5, "the log names the cause of the failed pull")
    expect("hunter2" not in node.log(), "the password in the log")

    auth = base64.b64encode(b"puller:hunter2\n").decode().rstrip("=")
    save(file, json.dumps({"Auths": {"HTTPS://Registry.Test/v2/": {"Auth": auth}}}, indent=2).encode("utf-16"))
    other = new_image(context, registry, repo="team/other")
    expect_equal(resolved(node, other), other.top.digest, "the tag of a private image")


@case("a CA file is trusted in every form, and one without a certificate is named")
def _(context):
    authority = Authority(context.scratch)
    registry, _ = mock_with_image(context, 1000, tls=authority.issue("registry", "127.0.0.1"))
    pem = pathlib.Path(authority.certificate).read_text()
    file = folder(context, "ca") / "ca.crt"
    bench = ("bench", "--only", "upstream", "--endpoint", registry.endpoint, "--ca-file", file, "pull", f"{HOST}/team/app:v1")
    for form in (BOM + pem.replace("\n", "\r\n").encode(), pem.replace("\n", "\r"), pem.encode("utf-16"),
                 "  " + pem.replace("\n", "\n  "), pem.strip() + pem, ssl.PEM_cert_to_DER_cert(pem)):
        save(file, form)
        before = registry.blob_bytes()
        waggle(*bench)
        wait_for(lambda before=before: registry.blob_bytes() > before, 5, "a download over TLS")
    save(file, "<html>")
    expect_words(waggle(*bench, status=1)[1], file, "no certificate")


@case("overlaybd.json with a BOM or in UTF-16 becomes a file that overlaybd reads, and comes back as it was")
def _(context):
    file = folder(context, "overlaybd") / "overlaybd.json"
    for form in (BOM + b'{"a": 1}\n', '{\r\n  "a": 1\r\n}\r\n'.encode("utf-16")):
        save(file, form)
        waggle("overlaybd", "--file", file, "--address", "localhost:30000/blobs/", "apply")
        expect_equal(json.loads(file.read_bytes().decode("ascii")),
                     {"a": 1, "p2pConfig": {"enable": True, "address": "http://localhost:30000/blobs"}}, "the edited file")
        waggle("overlaybd", "--file", file, "revert")
        expect_equal({path.name: path.read_bytes() for path in file.parent.iterdir()}, {file.name: form}, "after revert")
    save(file, '{\n  // off\n  "a": 1\n}')
    before = snapshot(file.parent)
    expect_words(waggle("overlaybd", "--file", file, "apply", status=1)[1], file, "line 2, column 3", "comments")
    expect(snapshot(file.parent) == before, "a refused file is left alone")


@case("config_path counts wherever and however containerd reads it")
def _(context):
    forms = {
        "glob": 'version = 2\nimports = ["{home}/conf.d/*.toml"]\n',
        "relative": 'version = 2\nimports = ["./conf.d/.cri.toml", "config.toml"]\n',
        "slash": 'version = 2\n{cri}\n  config_path = "{home}//certs/"\n',
        "list": 'version = 2\n{cri}\n  config_path = "{home}/certs/:{home}/docker"\n',
        "v1": '[plugins.cri.registry]\n  config_path = "{home}/certs"\n',
        "v3": "version = 3\n[plugins.'io.containerd.cri.v1.images'.registry]\n  config_path = '{home}/certs'\n",
        "windows": '\ufeffversion = 2\r\n{cri}\r\n  config_path = "{home}/certs"\r\n',
    }
    for name, form in forms.items():
        home = folder(context, name)
        save(home / "conf.d/.cri.toml", f'{CRI}\nconfig_path = "{home}/certs"\n')
        config = save(home / "config.toml", form.format(home=home, cri=CRI))
        expect_equal(advice(config, "--hosts-dir", home / "certs"), "", f"{name}: advice")
        (home / "certs/reg.test/hosts.toml").unlink()
        expect_equal(advice(config), "", f"{name}: advice without --hosts-dir")
        expect_words((home / "certs/reg.test/hosts.toml").read_text(), MIRROR)
    (home / "link").symlink_to("certs")
    expect_equal(advice(config, "--hosts-dir", home / "link"), "", "advice for a link to config_path")


@case("advice on config.toml names the real obstacle")
def _(context):
    home = folder(context, "containerd")
    config, hosts = home / "config.toml", ("--hosts-dir", home / "certs")
    empty = f'version = 2\n{CRI}\n  config_path = ""\n  {CRI[:-1]}.mirrors]\n'
    said = advice(save(config, empty), *hosts)
    expect("set config_path" in said and "mirrors" not in said, said)
    expect_words(advice(save(config, empty + '"docker.io".endpoint = ["https://m.test"]'), *hosts), "move its `mirrors`")
    broken = save(home / "more.toml", f"{CRI}\nconfig_path = ['{home}/certs']\n")
    said = advice(save(config, 'version = 2\nimports = ["more.toml"]'), *hosts)
    expect_words(said, broken, "line 2: config_path is not a string")
    expect("set config_path" not in said, said)


@case("a registry's name may be pasted as a URL, and what is no name creates nothing")
def _(context):
    home = folder(context, "runtimes")
    containerd = ("containerd", "--config", home / "none", "--hosts-dir", home / "certs.d", "--mirror", "127.0.0.1:30000/")
    registries = ("registries", "--config", home / "registries.conf")
    typed = ("https://reg.test", "docker://Other.Test:5000/v2/\r", " https://index.docker.io/v1/")
    names = ["docker.io", "other.test:5000", "reg.test"]
    expect_words(waggle(*containerd, "apply", *typed)[0], *names)
    expect_equal(sorted(os.listdir(home / "certs.d")), names, "directories")
    expect_equal(list(tomllib.loads((home / "certs.d/reg.test/hosts.toml").read_text())["host"]), [MIRROR], "hosts")
    expect_words(waggle(*registries, "apply", *typed)[0], *names)
    drop_in = tomllib.loads((home / "registries.conf.d/zz-waggle.conf").read_text())
    expect_equal([entry["prefix"] for entry in drop_in["registry"]], names, "prefixes")
    for verb in (containerd, registries):
        shown = json.loads(waggle("--json", *verb, "show", *typed)[0])["registries"]
        expect_equal({entry["registry"]: entry["state"] for entry in shown}, dict.fromkeys(names, "first"), "show")
        waggle(*verb, "revert", *typed)
        for wrong in ("../up", "https://me:hunter2@reg.test", "\r"):
            expect("hunter2" not in waggle(*verb, "apply", "reg.test", wrong, status=2)[1], "the password in the message")
    expect_equal(os.listdir(home), [], "what is left")


@case("a hosts.toml from Windows gets waggle first and comes back byte for byte")
def _(context):
    hosts = folder(context, "certs.d")
    original = BOM + b'[host."https://m.test"]\r\n  capabilities = ["pull"]\r\n'
    file = save(hosts / "reg.test/hosts.toml", original)
    verb = ("containerd", "--config", hosts / "none", "--hosts-dir", hosts, "--containerd-version")
    waggle(*verb, "1.7", "apply", "reg.test")
    expect_equal(list(tomllib.loads(file.read_bytes().decode("utf-8-sig"))["host"]), [MIRROR, "https://m.test"], "hosts")
    waggle(*verb, "1.7", "revert")
    expect_equal(file.read_bytes(), original, "after revert")
    expect_words(waggle(*verb, "2.1", "apply", "reg.test")[0], "skipped", "byte order mark")
    expect_equal(file.read_bytes(), original, "a file that containerd 2.x ignores")


@case("images and digests are taken as they are pasted, and what they mean is printed")
def _(context):
    registry, image = mock_with_image(context, 1000)
    node = context.cluster(registry, 1, {"upstream": {"registries": {"docker.io": {"endpoint": registry.endpoint}}}}).nodes[0]
    api = ("--api", node.socket)
    for index, form in enumerate(("docker://{host}/{repo}:v1", "oci://{host}/{repo}:v1/", " HTTPS://Registry.Test/v2/{repo}:v1\r",
                                  "{host}/{repo}:gone@{digest}", "index.docker.io/{repo}:v1", "{repo}:v1")):
        other = new_image(context, registry, 1000, repo=f"team/app{index}")
        _, said = waggle(*api, "warm", form.format(host=HOST, repo=other.repo, digest=other.top.digest.upper()))
        reference = "@" + other.top.digest if "@" in form else ":v1"
        expect_words(said, f"means {'docker.io' if index >= 4 else HOST}/{other.repo}{reference}\n")
        expect(all(node.api(f"blobs/{blob.digest}")["complete"] for blob in other.blobs), f"{form}: the blobs are here")

    out, said = waggle(*api, "--json", "warm", "--pin", "team/app:v1")
    job, layer = json.loads(out), image.blobs[-1].digest
    expect_equal((job["image"], job["resolved"], said), ("team/app:v1", "docker.io/team/app:v1", ""), "with --json")
    expect(node.api(f"blobs/{layer}")["pinned"], "pinned")
    released = json.loads(waggle(*api, "--json", "unpin", "docker://index.docker.io/team/app:v1")[0])
    expect(released["size"] == job["size"] > image.blob_bytes, f"unpin counts the image's bytes: {released}, {job}")
    expect(not node.api(f"blobs/{layer}")["pinned"], "unpinned")

    expect_equal(json.loads(waggle(*api, "--json", "who-has", layer.upper() + "\r")[0])["digest"], layer, "who-has")
    expect_words(waggle(*api, "verify", f" {layer}")[0], "1 blobs read")
    waggle(*api, "rm", layer.removeprefix("sha256:"))
    expect(not (node.api(f"blobs/{layer}") or {}).get("complete"), "removed")
    expect_words(waggle(*api, "warm", f"{HOST}/Team/app", status=1)[1], "lower case")
    out, _ = waggle("--json", "bench", "--only", "Upstream", "--endpoint", registry.endpoint, "scan", "--read-size", "0.25 Ki",
                    f"docker://{HOST}/team/app:v1")
    reads = {line["size"]: line["readsPerBlob"] for line in map(json.loads, out.splitlines()) if "size" in line}
    expect_equal(reads, {blob.size: -(-blob.size // 256) for blob in image.blobs}, "reads of 256 bytes")


@case("a manifest or a file that is too large is refused with the limit")
def _(context):
    registry, image = mock_with_image(context, 1000)
    digest = registry.add_manifest(image.repo, b" " * (4 * MIB + 1), MANIFEST_TYPE, "big")
    registry.filters.append(lambda request, proceed: Response(200, {}, b" " * (4 * MIB + 1))
                            if request.path.endswith("/no-digest") else proceed(request))
    home = folder(context, "huge")
    huge = save_huge(home / "certs.d/reg.test/hosts.toml")
    node = context.cluster(registry, 1, {"upstream": {"docker_config": str(huge)}}).nodes[0]
    limit = "larger than the limit of 4 MiB"
    for reference in ("big", "no-digest", digest):
        expect_words(ask(node, image, "manifests/" + reference).body.decode(), "manifest is " + limit)
    for verb in (("--api", node.socket, "warm"), ("bench", "--endpoint", registry.endpoint, "pull")):
        expect_words(waggle(*verb, f"{HOST}/{image.repo}:big", status=1)[1], "manifest is " + limit)
    expect(log_lines(node, str(huge), limit), "the log names the limit")
    expect_words(waggle("overlaybd", "--file", huge, "apply", status=1)[1], huge, limit)
    expect_words(waggle("registries", "--config", huge, "apply", status=1)[0], huge, limit)
    expect_words(waggle("containerd", "--hosts-dir", home / "certs.d", "apply", "reg.test", status=1)[0], huge, limit)
    expect_words(advice(huge, "--hosts-dir", home / "other"), huge, limit)
    expect_equal(huge.stat().st_size, 100 * MIB, "the refused file's size")


@case("bytes that are not UTF-8 and answers of another server end in a message")
def _(context):
    registry, _ = mock_with_image(context, 1000)
    registry.filters.append(lambda request, proceed: Response(200, {}, b"{}"))
    for verb in ("status", "members", "ls"):
        expect_words(waggle("--api", registry.host, verb, status=1)[1], "unexpected answer")
    file = save(folder(context, "latin") / os.fsdecode(b"caf\xe9.json"), "{}")
    expect_equal(json.loads(waggle("--json", "overlaybd", "--file", file, "show")[0])["state"], "off", "show")
    out, _ = waggle("--json", "--api", file, "doctor", "--config", file, status=1)
    expect_equal(json.loads(out)["ok"], False, "doctor")
