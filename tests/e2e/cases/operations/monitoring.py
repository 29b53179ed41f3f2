"""The metrics, the dashboard and the alert rules, with a real Prometheus."""

import json
import math
import pathlib
import re
import textwrap

from harness.clients.basic import http_get, http_pull
from harness.clients.hub_clients import expect_snapshot, model_files
from harness.deployment.chart import render
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_pulls import ask, mock_with_image
from harness.mocks.mock_registry import digest_of, error
from harness.mocks.store import Store, blobs_url
from harness.nodes.cluster import ROOT, merged
from harness.operations.prometheus import ALERTS, DASHBOARD, Prometheus, promtool, selectors
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from harness.servers.objects import LOCAL, create_local_bucket, s3

ALERT_TESTS = pathlib.Path(ROOT, "tests", "e2e", "prometheus_alerts_test.yaml")
PROTOCOLS = ("oci", "overlaybd", "huggingface", "object")


def series_of(node):
    return {(name, tuple(sorted(labels.items()))) for name, labels, _ in node.metrics().samples}


def use_every_protocol(nodes, registry, image, repo, store):
    """Each node reads the same content, so that the first takes it from upstream and the second from its peer."""
    path = store.add(f"/v2/other/blobs/{digest_of(b'x' * MIB)}", b"x" * MIB)
    create_local_bucket(nodes)
    s3(nodes[0]).put(LOCAL, "key", b"y" * MIB)
    for node in nodes:
        http_pull(node.mirror, image)
        expect_snapshot(node.huggingface, repo)
        expect_equal(http_get(blobs_url(node, store.url(path))).status, 200, "a URL")
        wait_for(lambda node=node: s3(node).request("GET", f"/{LOCAL}/key").status == 200, 30, "the object is known")
        wait_for(lambda: nodes[1].api(f"blobs/{image.biggest.digest}"), 30, "the layer is announced")
    registry.filters.append(lambda _request, _proceed: error(500, "UNKNOWN"))
    expect(ask(nodes[0], image, "blobs/sha256:" + "0" * 64).status != 200, "a blob of a failing registry")


def dashboard_queries(dashboard, **variables):
    """(title, expression) of each query, with the variables replaced as Grafana does it."""
    values = {variable["name"]: variable.get("allValue", variable["current"]["value"])
              for variable in dashboard["templating"]["list"] if variable["type"] != "datasource"}
    values |= {"__rate_interval": "1m", "__range": "1h", **variables}
    return [(panel["title"], re.sub(r"\$(\w+)", lambda name: values[name[1]], target["expr"]))
            for panel in dashboard["panels"] for target in panel.get("targets", [])]


def expect_dashboard_has_data(prometheus, instances):
    dashboard = json.loads(DASHBOARD.read_text())
    for variables in ({}, {"job": "waggle", "node": instances[0]}):
        queries = dashboard_queries(dashboard, **variables)
        expect_equal(len(queries), DASHBOARD.read_text().count('"expr"'), "queries")
        for title, expression in queries:
            found = prometheus.query(expression)
            expect(any(math.isfinite(value) for _, value in found), f"{title}: {expression} gives {found}")
            # A sum hides one selector that matches nothing.
            for selector in selectors(expression):
                expect(prometheus.query(selector), f"{title}: no series matches {selector}")
    listed = {}
    for variable in dashboard["templating"]["list"]:
        if variable["type"] == "query":
            selector, label = re.fullmatch(r"label_values\((.+), (\w+)\)", variable["query"]).groups()
            listed[variable["name"]] = prometheus.api(f"label/{label}/values", **{"match[]": selector.replace("$job", ".*")})
    expect_equal(listed, {"job": ["waggle"], "node": instances}, "the values of the variables")


def expect_alerts_fit(prometheus):
    for selector in selectors(ALERTS.read_text()):
        expect(prometheus.query(selector), f"alerts: no series matches {selector}")
    for selector in selectors(ALERT_TESTS.read_text()):
        own_labels = re.sub(r'(job|instance|disk)="[\w/]+",? ?', "", selector)
        expect(prometheus.query(own_labels), f"the alert tests invent {selector}")
    [group] = prometheus.api("rules")["groups"]
    expect_equal({rule["health"] for rule in group["rules"]}, {"ok"}, "the health of the rules")
    expect_equal([rule["name"] for rule in group["rules"] if rule["state"] == "firing"], [], "alerts that fire")


@case("Prometheus scrapes two nodes: every protocol is counted, every dashboard query has data, and no alert fires")
def _(context):
    registry, image = mock_with_image(context, 2 * MIB)
    hub, store = MockHub(context.scratch), Store(context.scratch)
    repo = hub.add("org/model", model_files(MIB))
    config = merged(hub.config(), {"upstream": {"allow_local": [hub.cdn.removeprefix("http://"), store.host]}})
    cluster = context.idle_cluster(registry, 2, config)
    prometheus = Prometheus(context.scratch, cluster.nodes)
    nodes = cluster.start().nodes
    at_start = series_of(nodes[0])
    wait_for(lambda: len(prometheus.query("waggle_swarms")) == 2, 60, "both nodes are scraped", every=0.1)

    use_every_protocol(nodes, registry, image, repo, store)
    counted = ["sum(waggle_fallbacks_total)", 'sum(waggle_downloads_total{outcome="completed"})', "min(waggle_index_bytes)",
               'sum(waggle_bytes_total{source="peer"})', 'sum(waggle_upstream_requests_total{code="500"})',
               "min(waggle_objects_synced)", "min(waggle_replica_bytes)",
               "min(increase(waggle_announcement_lag_seconds_count[1m]))",
               *(f'min(sum by (instance) (waggle_{name}_total{{protocol="{protocol}"}}))'
                 for name in ("bytes", "requests") for protocol in PROTOCOLS)]
    for expression in counted:
        wait_for(lambda expression=expression: prometheus.query(f"{expression} > 0"), 30, expression, every=0.1)
    at_risk = "max(waggle_objects_lost + waggle_objects_under_replicated + waggle_objects_misplaced + waggle_replicas_damaged)"
    wait_for(lambda: prometheus.query(f"{at_risk} == 0"), 30, "no object is at risk", every=0.1)

    expect_equal(series_of(nodes[0]) - at_start, set(), "series that were missing at the start")
    promtool("check", "metrics", text=http_get(nodes[0].ops + "/metrics/prometheus").body.decode())
    expect_dashboard_has_data(prometheus, [node.ops.removeprefix("http://") for node in nodes])
    expect_alerts_fit(prometheus)


@case("promtool accepts the rules; each alert fires in a test, says what to do, and is documented")
def _(_context):
    promtool("check", "rules", "--lint=all", "--lint-fatal", ALERTS, f"{ROOT}/deploy/prometheus/coming-from.rules.yaml")
    promtool("test", "rules", ALERT_TESTS, ALERT_TESTS.with_name("prometheus_rules_test.yaml"))
    rules = dict(re.findall(r"- alert: (\w+)\n(.*?)(?=- alert: |\Z)", ALERTS.read_text(), re.S))
    expect(rules, "no alert was found")
    expect_equal(set(re.findall(r"labels: '\{alertname=\"(\w+)\"", ALERT_TESTS.read_text())), set(rules), "tested alerts")
    guide = pathlib.Path(ROOT, "docs", "reference", "alerts.md").read_text()
    expect_equal(set(re.findall(r"`(Waggle\w+)`", guide)), set(rules), "documented alerts")
    for name, rule in rules.items():
        expect(all(f"{key}: " in rule for key in ("severity", "summary", "description")), f"{name} is incomplete")


@case("the chart offers the dashboard, the alerts and both kinds of scraping only when asked")
def _(_context):
    def objects(monitoring, *options, **values):
        code, manifests, complaint = render({"key": {"existingSecret": "mine"}, "monitoring": monitoring, **values}, *options)
        expect_equal(code, 0, complaint)
        return [text + "\n" for text in manifests.split("\n---\n") if "/monitoring.yaml" in text or "prometheus.io/" in text]

    expect_equal(objects({}), [], "the defaults")
    # `helm upgrade --reuse-values` from chart 0.1 has neither of the two.
    [monitor] = objects({"enabled": True, "alerts": None, "dashboard": None})
    expect("kind: PodMonitor" in monitor, monitor)
    pods, azure = objects({}, "--api-versions=azmonitoring.coreos.com/v1", metrics={"aksAutoDiscovery": True})
    expect('prometheus.io/port: "30004"' in pods and "apiVersion: azmonitoring.coreos.com/v1" in azure, pods + azure)

    dashboard, rule = objects({"labels": {"release": "prometheus"}, "alerts": {"enabled": True}, "dashboard": {
        "enabled": True, "namespace": "grafana", "annotations": {"grafana_folder": "Infrastructure"}}})
    head, _, body = dashboard.partition("  waggle.json: |\n")
    expect_equal(json.loads(body), json.loads(DASHBOARD.read_text()), "the dashboard in the ConfigMap")
    for line in ("kind: ConfigMap", "namespace: grafana", 'grafana_dashboard: "1"', "grafana_folder: Infrastructure"):
        expect(line in head, f"{line} in {head}")
    head, _, body = rule.partition("\nspec:\n")
    expect("kind: PrometheusRule" in head and "release: prometheus" in head, head)
    expect_equal(textwrap.dedent(body).strip(), ALERTS.read_text().strip(), "the rules in the PrometheusRule")
