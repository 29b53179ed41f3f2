"""log.modules, the two log formats, and control characters in messages."""

import json
import os
import re

from harness.clients.basic import http_get
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_pulls import log_lines
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for


def json_lines(node, text):
    """(module, level) of the lines that contain `text`."""
    return [(line["module"], line["level"]) for line in map(json.loads, log_lines(node, text))]


def request_both(node, name):
    """One request to the registry mirror and one to the Hugging Face mirror. Each logs its path at debug level."""
    for url in (f"{node.mirror}/v2/{name}/manifests/v1", f"{node.huggingface}/org/{name}/resolve/main/file"):
        http_get(url)


@case("each module logs at its own level, a reload changes it, and no message can forge a line")
def _(context):
    hub = MockHub(context.scratch)
    forged = os.path.join(context.scratch.path, "none\n2030-01-01T00:00:00.000 error forged \x1b[2J\x9b")
    os.symlink(forged, forged)  # a loop, which not even root can read
    escaped = r"none\x0a2030-01-01T00:00:00.000 error forged \x1b[2J\xc2\x9b"
    cluster = context.idle_cluster(hub, 2, {**hub.config(), "cache": {"containerd": {"content_store": forged}}})
    node, text_node = cluster.nodes
    modules = {"mirror": "debug", "cache": "off", "swim": "info"}
    node.change_config({"log": {"format": "json", "level": "warn", "modules": modules}})
    cluster.start()

    expect_equal(json_lines(node, "module 'swim' is not one of node | config"), [("config", "warning")], "an unknown module")
    request_both(node, "before")
    wait_for(lambda: ("mirror", "debug") in json_lines(node, "/v2/before/"), 10, "the mirror logs its request")
    node.change_config({"log": {"modules": {"mirror": "warn", "huggingface": "debug"}}})
    expect_equal(node.waggle("reload").returncode, 0, "reload")
    request_both(node, "after")
    wait_for(lambda: ("huggingface", "debug") in json_lines(node, "/org/after/"), 10, "the Hub's mirror logs its request")
    lines = [json.loads(line) for line in node.log().splitlines()]
    expect_equal({tuple(line) for line in lines}, {("time", "level", "message", "module")}, "the fields of JSON lines")
    for line in lines:
        has_own_level = {"mirror": "before", "huggingface": "after"}.get(line["module"], "\0") in line["message"]
        expect(line["module"] != "cache" and (has_own_level or line["level"] in ("warning", "error")), f"logged: {line}")

    wait_for(lambda: any(escaped in event["message"] for event in node.api("recent")["events"]), 10,
             "the warning of a module that is off is an event")
    wait_for(lambda: log_lines(text_node, " warning ", escaped), 10, "the escaped warning in the text log")
    for line in text_node.log().splitlines():
        expect(re.fullmatch(r"\d{4}-\d\d-\d\dT[\d:.]{12} (info|warning) [ -~]+", line), f"a text line: {line!r}")
