"""A tour of all that a release offers to scripts: verbs, routes and metrics."""

import json
import os
import re
from xml.etree import ElementTree

from harness.clients.basic import HOST, http_get, http_pull, http_request
from harness.clients.s3_client import error_code, texts
from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import MockRegistry, digest_of
from harness.nodes.cluster import merged
from harness.origins.image import MIB
from harness.runner.cases import Context
from harness.runner.process import wait_for
from harness.servers.objects import BACKED, Store, s3

from .release_builds import is_first_release, release_version, wait_complete, write
from .release_objects import completion

UNKNOWN = digest_of(b"nobody has this")


def json_facts(where, value):
    """The path and type of every field. The order and length of lists do not count."""
    if value is not None:
        yield f"{where} is {'number' if type(value) in (int, float) else type(value).__name__}"
    if isinstance(value, dict):
        for key, item in value.items():
            # The keys of this map are the members' version ranges: data, not fields.
            yield from json_facts(f"{where}.{'RANGE' if where.endswith('.protocol.members') else key}", item)
    elif isinstance(value, list):
        for item in value:
            yield from json_facts(where + "[]", item)


class Tour:
    """Uses two nodes of one build as scripts do, and collects facts about the answers."""

    def __init__(self, scratch, daemons, client):
        context = Context(scratch)
        self.facts, self.verbs = set(), set()
        self._scratch, self._client, self._registry = scratch, client, MockRegistry(scratch)
        self._image = context.image(self._registry, 3 * MIB)
        hub = MockHub(scratch)
        hub.add("org/model", {"config.json": b"{}", "model.safetensors": Lfs(os.urandom(MIB))})
        config = hub.config()
        if not is_first_release():
            store = Store(scratch)
            store.put("key", os.urandom(MIB))
            # With one replica, the node that drains can hand its objects over to the other.
            config = merged(config, {"objects": {"replicas": 1, "buckets": {BACKED: store.bucket_config()}}})
        cluster = context.idle_cluster(self._registry, 2, config)
        self._node, self._other = (daemons.start(scratch, node) for node in cluster.nodes)
        cluster.wait_joined()
        self._names = {"IMAGE": f"{HOST}/team/app:v1", "LAYER": self._image.biggest.digest, "UNKNOWN": UNKNOWN,
                       "MANIFEST": self._image.manifest.digest, "HOME": scratch.dir("files"), "MIRROR": self._node.mirror,
                       "ORIGIN": self._registry.endpoint, "CONFIG": self._node.config_path, "OPS": self._node.ops,
                       "HUB": self._node.huggingface}

    def _filled(self, text):
        return re.sub("|".join(self._names), lambda found: self._names[found[0]], text)

    def _note_json(self, where, text):
        try:
            documents = [json.loads(text)]
        except ValueError:
            documents = [json.loads(line) for line in text.splitlines() if line.startswith('{"')]
        for document in documents:
            self.facts.update(json_facts(where + ": $", document))
        return documents

    def command(self, line):
        done = self._client.run(self._node, *map(self._filled, line.split()))
        self.facts.add(f"waggle {line}: exit {done.returncode}")
        self.verbs.add(tuple(word for word in line.split() if re.fullmatch("[a-z][a-z-]*", word)))
        return self._note_json(f"waggle {line}", done.stdout) if "--json" in line else []

    def commands(self, lines):
        for prefix in ("--json ", ""):
            for line in lines:
                self.command(prefix + line)

    def request(self, method, url, **headers):
        self._note_answer(f"{method} {url} {headers or ''}", http_request(method, self._filled(url), headers))

    def s3_request(self, method, path, query=None, body=None, **headers):
        answer = s3(self._node, keys=None).request(method, path, query, headers, body)
        where = f"S3 {method} {path} {sorted(query or ())} {headers or ''}"
        self._note_answer(where, answer)
        if answer.body and "xml" in answer.headers.get("content-type", ""):
            self.facts.add(f"{where}: error {error_code(answer)}")
            self.facts.update(f"{where}: element {element.tag}" for element in ElementTree.fromstring(answer.body).iter())
        return answer

    def _note_answer(self, where, answer):
        self.facts.add(f"{where}: status {answer.status}")
        self.facts.add(f"{where}: type {answer.headers.get('content-type')}")
        self.facts.update(f"{where}: header {name}" for name in answer.headers)
        if "json" in answer.headers.get("content-type", ""):
            self._note_json(where, answer.body.decode())

    def fill_cache(self):
        http_pull(self._other.mirror, self._image)
        wait_for(lambda: all(self._node.holders(digest) for digest in self._image.digests), 20, "it is announced")
        for line in ("--json warm IMAGE", "warm --pin IMAGE", f"warm {HOST}/no/such:v1"):
            self.command(line)
        wait_complete(self._node, self._image.digests)

    def ask_routes(self, openapi):
        for path, method in re.findall(r"^  (/\S+):\n    (get|post):", openapi, re.MULTILINE):
            if path == "/api/v1/events":  # its body does not end
                self.request("HEAD", "OPS" + path)
            else:
                self.request(method.upper(), "OPS" + path.replace("{digest}", "LAYER").replace("{file}", "page.css"))
        for path in ("blobs/UNKNOWN", "blobs/nonsense", "nonsense"):
            self.request("GET", "OPS/api/v1/" + path)
        for path in ("/v2/", "/v2/team/app/manifests/v1", "/v2/team/app/manifests/MANIFEST", "/v2/team/app/blobs/LAYER",
                     "/v2/team/app/blobs/UNKNOWN", "/v2/team/app/manifests/missing", "/v2/team/app/blobs/nonsense"):
            for method in ("GET", "HEAD"):
                self.request(method, f"MIRROR{path}?ns={HOST}")
                self.request(method, f"MIRROR{path}")
        self.request("PUT", "MIRROR/v2/team/app/manifests/v1")
        for base in ("MIRROR", "MIRROR/blobs/ORIGIN"):
            for wanted in ("bytes=5-9", "bytes=99999999-"):
                self.request("GET", base + "/v2/team/app/blobs/LAYER", Range=wanted)
        self.request("GET", "MIRROR/blobs/nonsense")

    def run_verbs(self):
        home = self._names["HOME"]
        write(f"{home}/config.toml", 'version = 2\n[plugins."io.containerd.grpc.v1.cri".registry]\n'
                                     f'  config_path = "{self._scratch.dir("files", "certs.d")}"\n')
        write(f"{home}/overlaybd.json", "{}\n")
        bench = "bench --mirror MIRROR --endpoint ORIGIN"
        lines = ["status", "members", "ls", "who-has LAYER", "who-has UNKNOWN", "who-has not-a-digest", "verify",
                 "verify LAYER", "gc", "reload", "reload --force", "unpin IMAGE", "rm UNKNOWN", "keygen", "no-such-verb",
                 f"{bench} pull IMAGE", f"{bench} scan IMAGE", f"{bench} random IMAGE",
                 *(f"containerd --config HOME/config.toml {verb}" for verb in ("show", "apply", "show", "revert")),
                 *(f"overlaybd --file HOME/overlaybd.json {verb}" for verb in ("show", "apply", "show", "revert"))]
        if release_version() >= (0, 4, 0):
            write(f"{self._scratch.dir('files', 'docker')}/daemon.json", json.dumps({"pidfile": f"{home}/none"}))
            lines += [f"docker --config HOME/docker/daemon.json {verb}" for verb in ("show", "apply", "show", "revert")]
            lines.append("jobs cancel 12345")
        self.commands(lines)
        doctor = "--json doctor --config CONFIG --containerd-config HOME/config.toml --containerd-root HOME"
        self.facts.update(f"doctor checks {finding['check']}" for finding in self.command(doctor)[0]["findings"])
        for line in ("keygen HOME/key", "keygen -o HOME/key", "--json rm LAYER"):
            self.command(line)

    def use_buckets(self):
        self.s3_request("PUT", "/local")
        for key, size in (("small", 10), ("large", MIB), ("deleted", 5000)):
            self.s3_request("PUT", f"/local/{key}", body=os.urandom(size))
        self.s3_request("PUT", "/local/copy", **{"x-amz-copy-source": "/local/large"})
        self.s3_request("DELETE", "/local/deleted")
        upload = {"uploadId": texts(self.s3_request("POST", "/local/parts", {"uploads": ""}).body, "UploadId")[0]}
        etag = self.s3_request("PUT", "/local/parts", {**upload, "partNumber": 1}, os.urandom(5000)).headers["etag"]
        self.s3_request("GET", "/local", {"uploads": ""})
        self.s3_request("GET", "/local/parts", upload)
        self.s3_request("POST", "/local/parts", upload, completion([etag]))
        for path in ("/", "/local", "/local/small", "/local/large", "/local/parts", "/local/deleted", "/missing/key",
                     "/backed/key", "/backed/missing"):
            for method in ("GET", "HEAD"):
                self.s3_request(method, path)
        for path in ("/local", "/backed"):
            self.s3_request("GET", path, {"list-type": 2})
        for wanted in ("bytes=5-9", "bytes=99999999-"):
            self.s3_request("GET", "/local/large", Range=wanted)
        self.s3_request("DELETE", "/local")
        write(self._filled("HOME/upload"), "text" * 1000)
        self.commands(["objects status", "put HOME/upload s3://local/put", "put HOME/upload s3://missing/put",
                       "get s3://local/put -o HOME/got", "get s3://local/missing -o HOME/got", "warm s3://backed/key",
                       "explain s3://local/large", "bench objects --size 1KiB --objects 4 --put-percent 50 --duration 200ms"])

    def use_models(self):
        for path in ("/api/models/org/model", "/api/models/org/model/tree/main", "/org/model/resolve/main/config.json",
                     "/org/model/resolve/main/model.safetensors", "/org/model/resolve/main/missing", "/api/models/org/missing"):
            for method in ("GET", "HEAD"):
                self.request(method, "HUB" + path)
        self.commands(["warm --pin hf:org/model", "get hf:org/model -o HOME/model", "get hf:org/missing -o HOME/model",
                       "explain hf:org/model", "unpin hf:org/model", "rm hf:org/model"])

    def operate(self):
        write(self._filled("HOME/registries.conf"), 'unqualified-search-registries = ["a.test"]\n')
        self.request("GET", "OPS/api/v1/explain?what=IMAGE")
        self.commands(["top --once", "events --recent", "explain IMAGE", "explain UNKNOWN", "pause --for 10m", "resume",
                       "pause --all", "resume --all", "warm --all IMAGE", "warm --nodes nobody IMAGE",
                       "bench net --size 1MiB", "completion bash", "completion no-such-shell",
                       *(f"registries --config HOME/registries.conf {verb}" for verb in ("show", "apply", "show", "revert"))])

    def use_names(self):
        self.commands(["mount hf:org/model HOME/mounted", "mount hf:org/missing HOME/missing", "mount", "ls --names",
                       "ls --names --all", "status --all", "who-has hf:org/model", "who-has hf:org/missing"])
        for path in ("mounts", "names?nodes=*", "cluster?nodes=*"):
            self.request("GET", "OPS/api/v1/" + path)
        self.commands(["umount HOME/mounted"])

    def use_publications(self):
        write(self._filled("HOME/weights"), "weights")
        self.commands(["publish HOME/weights waggle://a", "publish HOME/weights waggle://a --all --keep 1",
                       "publish HOME/missing waggle://b", "warm waggle://a", "warm waggle://missing", "who-has waggle://a",
                       "get waggle://a -o HOME/copy", "mount waggle://a HOME/published"])
        self.commands(["umount HOME/published"])

    def scrape(self):
        for node in (self._node, self._other):
            self.facts.update(re.findall(r"^# TYPE .*", http_get(node.ops + "/metrics").body.decode(), re.MULTILINE))
            for name, labels, _ in node.metrics().samples:
                shown = {key: "*" if key == "version" else value for key, value in sorted(labels.items())}
                self.facts.add(f"metric {name}{shown}")

    def run(self, openapi):
        self.fill_cache()
        if not is_first_release():
            self.use_buckets()
            self.use_models()
            self.operate()
        if release_version() >= (0, 3, 0):
            self.use_names()
        if release_version() >= (0, 4, 0):
            self.use_publications()
        self.ask_routes(openapi)
        self.run_verbs()
        self.scrape()
        self.command("--json drain")
        self.facts.add(f"waggled after drain: exit {self._node.process.wait(15)}")
        self.command("status --")  # without a daemon; "--" keeps this fact apart from the earlier one
        self.facts.add(f"waggled after SIGTERM: exit {self._other.terminate(15)}")
        return self
