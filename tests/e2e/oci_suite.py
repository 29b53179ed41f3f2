#!/usr/bin/env python3
"""The official conformance suite of the OCI distribution spec, reading through waggled.

`oci_suite.py CONFORMANCE OLAREG`: the suite's program and a registry that passes it alone. The suite runs twice:
against the registry, then with every GET and HEAD answered by a waggled before it. What passes alone has to pass so.
"""

import collections
import http.client
import http.server
import os
import sys
import threading
import xml.etree.ElementTree

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from harness.clients.basic import http_get, http_request  # noqa: E402
from harness.nodes.cluster import Cluster  # noqa: E402
from harness.runner.process import Scratch, free_port, wait_for  # noqa: E402

KNOWN = {}  # test: why waggled does not pass it
SUITE_SECONDS_MAX = 300
READS = ("GET", "HEAD")
TAG_SECONDS_MAX = 8  # a moved tag is seen after 5 s (docs/internals/origin-fetch.md)
ACCEPT = {"Accept": "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json"}


class Registry:
    """olareg, in memory."""

    def __init__(self, scratch, program, name):
        port = free_port()
        self.endpoint = f"http://127.0.0.1:{port}"
        place = ["--addr", "127.0.0.1", "--port", port, "--store-type", "mem"]
        self._process = scratch.start(name, [program, "serve", *place])
        wait_for(self._answers, 20, f"{name} answers")

    def _answers(self):
        if not self._process.running():
            raise AssertionError(f"the registry ended:\n{self._process.tail()}")
        try:
            return http_get(self.endpoint + "/v2/", timeout=2).status == 200
        except OSError:
            return False


def body_of(request):
    """What came with a request, by length or in chunks."""
    if "chunked" not in request.headers.get("Transfer-Encoding", ""):
        return request.rfile.read(int(request.headers.get("Content-Length") or 0))
    body = b""
    while size := int(request.rfile.readline().partition(b";")[0], 16):
        body += request.rfile.read(size)
        request.rfile.readline()
    request.rfile.readline()
    return body


def digest_at(host, path):
    return http_request("HEAD", f"http://{host}{path}", ACCEPT).headers.get("docker-content-digest")


def start_front(scratch, reads, writes):
    """host:port of a server that hands reading to one registry and all else to another; both as host:port.

    A tag that was read and then moved is pushed once `reads` has seen that, too.
    """
    read = set()

    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def _pass_on(self):
            to = reads if self.command in READS and "/blobs/uploads/" not in self.path else writes
            body = body_of(self)
            connection = http.client.HTTPConnection(to, timeout=60)
            connection.putrequest(self.command, self.path, skip_host=True, skip_accept_encoding=True)
            for name, value in self.headers.items():
                if name.lower() not in ("connection", "transfer-encoding", "content-length"):
                    connection.putheader(name, value)
            if self.command not in READS:
                connection.putheader("Content-Length", str(len(body)))
            connection.endheaders(body or None)
            answer = connection.getresponse()
            body = answer.read()
            if self.command in READS:
                read.add(self.path)
            elif self.command == "PUT" and self.path in read:
                wait_for(lambda: digest_at(reads, self.path) == digest_at(writes, self.path), TAG_SECONDS_MAX,
                         f"the mirror sees what was pushed to {self.path}", every=0.2)
            self.send_response_only(answer.status)
            for name, value in answer.getheaders():
                if name.lower() not in ("connection", "transfer-encoding"):
                    self.send_header(name, value)
            if not answer.getheader("Content-Length"):
                self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)
            connection.close()

        do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = _pass_on

        def log_message(self, *_):
            pass

    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    scratch.defer(server.shutdown)
    return f"127.0.0.1:{server.server_address[1]}"


def run_suite(scratch, program, registry, name):
    """{test: [(status, what it says), ...]}; nothing is deleted: a mirror keeps what it has."""
    results = scratch.dir("results", name)
    no = dict.fromkeys(["OCI_API_TAGS_DELETE", "OCI_API_MANIFESTS_DELETE", "OCI_API_BLOBS_DELETE"], "false")
    run = scratch.start("suite-" + name, [program], cwd=results, env={
        "OCI_REGISTRY": registry, "OCI_TLS": "disabled", "OCI_RESULTS_DIR": results, "OCI_VERSION": "1.1",
        "OCI_API_BLOBS_DIGEST_HEADER": "true", "OCI_API_MANIFESTS_DIGEST_HEADER": "true", **no})
    run.wait(SUITE_SECONDS_MAX)
    path = os.path.join(results, "junit.xml")
    if not os.path.exists(path):
        raise AssertionError(f"the suite left no results:\n{run.tail()}")
    found = collections.defaultdict(list)
    for test in xml.etree.ElementTree.parse(path).iter("testcase"):
        found[test.get("name").partition("/")[2]].append((test.get("status"), test.findtext("system-out") or ""))
    return found


def compare(alone, mirrored):
    """(passed, [what is wrong]): names that pass alone, and how they went through the mirror."""
    passed, wrong = 0, []
    for name, runs in alone.items():
        if any(status != "passed" for status, _ in runs):
            continue
        bad = [text or status for status, text in mirrored.get(name, [("did not run", "")]) if status != "passed"]
        if bool(bad) == (name in KNOWN):
            passed += 1
        else:
            said = bad[0].partition("\n")[0][:400] if bad else "passes, but stands in KNOWN"
            wrong.append(f"{name}: {said}")
    return passed, wrong


def main():
    suite, olareg = map(os.path.abspath, sys.argv[1:3])
    with Scratch("waggle-oci-") as scratch:
        registry = Registry(scratch, olareg, "registry-alone")
        alone = run_suite(scratch, suite, registry.endpoint.removeprefix("http://"), "alone")
        registry = Registry(scratch, olareg, "registry-mirrored")
        node = Cluster(scratch, registry, 1).start().nodes[0]
        front = start_front(scratch, node.mirror.removeprefix("http://"), registry.endpoint.removeprefix("http://"))
        passed, wrong = compare(alone, run_suite(scratch, suite, front, "mirrored"))
    for line in wrong:
        print("FAIL " + line)
    for name, reason in KNOWN.items():
        print(f"known: {name}: {reason}")
    print(f"{passed} passed, {len(wrong)} failed")
    return 1 if wrong or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
