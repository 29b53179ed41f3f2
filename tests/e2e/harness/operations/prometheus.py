"""A real Prometheus that scrapes nodes, its promtool, and the dashboard and alert rules that ship with the chart."""

import contextlib
import json
import pathlib
import re
import shutil
import subprocess
import urllib.parse

from ..clients.basic import http_get
from ..deployment.chart import CHART
from ..runner import process
from ..runner.cases import Skip, expect_equal

DASHBOARD = pathlib.Path(CHART, "files", "grafana-dashboard.json")
ALERTS = pathlib.Path(CHART, "files", "prometheus-alerts.yaml")


def _program(name):
    if not shutil.which(name):
        raise Skip("run dev.d/build/setup.sh rules")
    return name


def promtool(*words, text=None):
    done = subprocess.run([_program("promtool"), *words], input=text, capture_output=True, text=True, timeout=60)
    expect_equal(done.returncode, 0, f"promtool {words[0]} {words[1]}: {done.stdout}{done.stderr}")


def selectors(text):
    """The series selectors of waggle's metrics in `text`."""
    return set(re.findall(r"\bwaggle_[a-z_]+(?:\{[^}]*\})?", text))


class Prometheus:
    """Scrapes `nodes` as the job `waggle` and evaluates the alert rules, both several times a second."""

    def __init__(self, scratch, nodes):
        home, host = pathlib.Path(scratch.dir("prometheus")), f"{process.private_net()}.251"
        self._address = f"{host}:{process.free_port(host)}"
        targets = [node.ops.removeprefix("http://") for node in nodes]
        (home / "config.yml").write_text(json.dumps({
            "global": {"evaluation_interval": "500ms"}, "rule_files": [str(ALERTS)],
            "scrape_configs": [{"job_name": "waggle", "scrape_interval": "500ms", "static_configs": [{"targets": targets}]}]}))
        self._process = scratch.start("prometheus", [
            _program("prometheus"), f"--config.file={home}/config.yml", f"--storage.tsdb.path={home}/data",
            f"--web.listen-address={self._address}", "--scrape.discovery-reload-interval=100ms"])
        process.wait_for(self._is_ready, 60, "Prometheus is ready")

    def _is_ready(self):
        if not self._process.running():
            raise AssertionError(f"prometheus ended:\n{self._process.tail()}")
        with contextlib.suppress(OSError):
            return http_get(f"http://{self._address}/-/ready", timeout=2).status == 200

    def api(self, path, **parameters):
        answer = http_get(f"http://{self._address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}")
        expect_equal(answer.status, 200, f"{path} {parameters}: {answer.body[:300]!r}")
        return json.loads(answer.body)["data"]

    def query(self, expression):
        """[(labels, value)] at this moment."""
        return [(series["metric"], float(series["value"][1])) for series in self.api("query", query=expression)["result"]]
