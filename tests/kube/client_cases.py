"""waggled's Kubernetes client against a real API server, with the rights that the chart gives."""

import json
import time

from control_plane import ControlPlane
from harness.clients.basic import http_get
from harness.deployment.chart import CHART
from harness.network.lan import MIRROR
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for
from lab import CONTROL, Lab
from pod import Pod

SERVICE = "k8s:waggle/waggle-peers"
REFUSED = "the service account lacks permission"


def start_lab(context, nodes):
    """The API with the chart installed, and a host per node."""
    lab = Lab(context, nodes)
    control = ControlPlane(lab.control_host, CONTROL).start()
    control.namespace("waggle")
    control.helm("install", "waggle", CHART, "-n", "waggle")
    return lab, control, [lab.host(name, address) for name, address in lab.addresses.items()]


def slice_of(addresses):
    return json.dumps({
        "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
        "metadata": {"name": "waggle-peers-1", "namespace": "waggle",
                     "labels": {"kubernetes.io/service-name": "waggle-peers"}},
        "ports": [{"name": "cluster-udp", "port": 7947, "protocol": "UDP"}, {"name": "cluster", "port": 7947}],
        "endpoints": [{"addresses": [address], "conditions": {"ready": False}} for address in addresses]})


def joined(*pods):
    for pod in pods:
        wait_for(lambda pod=pod: len(pod.members()) == len(pods) - 1, 30, f"{pod.name} sees the others", every=0.2)


def wait_event(pod, reason, deadline=30, count=1):
    def found():
        event = pod.events().get(reason)
        return event if event and event["count"] >= count else None
    return wait_for(found, deadline, f"{pod.pod} has {reason} {count} times", every=0.5)


@case("a pod's events tell when it is connected, active and cut off; a repetition raises the count of the first")
def _(context):
    lab, control, hosts = start_lab(context, 2)
    addresses = list(lab.addresses.values())
    join = [f"{address}:7947" for address in addresses]
    one, two = (Pod(control, lab.lan.node(host, join)).start() for host in hosts)
    joined(one, two)

    event = wait_event(one, "P2PConnected")
    expect_equal(event["involvedObject"], {
        "apiVersion": "v1", "kind": "Pod", "namespace": "waggle", "name": one.pod, "uid": one.uid},
                 "what the event is about")
    expect_equal((event["type"], event["source"]), ("Normal", {"component": "waggled", "host": "n1"}),
                 "its type and source")
    expect("P2PConnected" in control.kubectl("describe", "pod", one.pod, "-n", "waggle"),
           "`kubectl describe pod` shows it")

    digest = one.announce(b"from a peer" * 1000)
    two.host.blobs()
    with two.host.inside():
        expect_equal(http_get(f"{MIRROR}/v2/team/app/blobs/{digest}").status, 200, "a read through the second node")
    expect_equal(wait_event(two, "P2PActive")["type"], "Normal", "P2PActive")
    expect("P2PActive" not in one.events(), "what only gives content is not active")

    for host, other in zip(hosts, reversed(addresses)):
        host.drop_from([other])
    for pod in (one, two):
        expect_equal(wait_event(pod, "P2PDisconnected", 60)["type"], "Warning", "P2PDisconnected")
    # The API forgets events after an hour: the second node's is gone before it is said again.
    control.kubectl("delete", "event", "-n", "waggle", two.events()["P2PConnected"]["metadata"]["name"])
    for host in hosts:
        host.drop_nothing()
    joined(one, two)
    for pod in (one, two):
        wait_event(pod, "P2PConnected", 90, count=2)
        expect_equal(pod.events()["P2PDisconnected"]["count"], 1, "P2PDisconnected after the cut")


@case("a node that is alone joins by an EndpointSlice as soon as the API has it; one that goes away does no harm")
def _(context):
    lab, control, hosts = start_lab(context, 2)
    alone = Pod(control, lab.lan.node(hosts[0], [SERVICE])).start()
    other = Pod(control, lab.lan.node(hosts[1], [])).start().wait_ready()

    def lists():
        return len(control.asked(resource="endpointslices", verb="list", code=200))

    # It asks after 1, 2, 4, 8, 16 s: once it has done so five times only the watch can be quick.
    wait_for(lambda: lists() >= 5, 60, "it asks ever more rarely", every=0.2)
    expect(control.asked(resource="endpointslices", verb="watch", stage="ResponseStarted"), "the API is watched")
    expect_equal(alone.members(), set(), "members while no slice is there")
    control.kubectl("create", "-f", "-", input=slice_of([lab.addresses["n2"], lab.addresses["n1"]]))
    wait_for(lambda: alone.members() == {"n2"}, 8, "the slice leads to the other node", every=0.1)

    control.kubectl("delete", "endpointslice", "waggle-peers-1", "-n", "waggle")
    before = lists()
    wait_for(lambda: lists() > before, 60, "the node has seen that the slice is gone", every=0.5)
    expect_equal((alone.members(), other.members()), ({"n2"}, {"n1"}), "members without any slice")
    expect(alone.ready(), "the node is ready without any slice")


@case("without its rights waggled goes on and says so once; a token and rights that come later are used")
def _(context):
    lab, control, hosts = start_lab(context, 2)
    binding = control.kubectl("get", "rolebinding", "waggle", "-n", "waggle", "-o", "json")
    control.kubectl("delete", "rolebinding", "waggle", "-n", "waggle")
    one, two = (Pod(control, lab.lan.node(host, [SERVICE, f"{lab.addresses['n1']}:7947"])) for host in hosts)
    two.give_token("--audience=somebody-else")
    one.start()
    two.start()
    joined(one, two)
    wait_for(lambda: len(control.asked(resource="events", verb="create", code=403)) >= 3, 60,
             "the first node tries again", every=0.5)
    expect_equal(one.log().count(f"events on waggled's pod: {REFUSED}"), 1, "lines about events")
    expect_equal(one.log().count(f"{SERVICE} does not resolve: {REFUSED}"), 1, "lines about the service")
    expect_equal(two.log().count("events on waggled's pod: the Kubernetes API rejected"), 1,
                 "lines about a wrong token")
    expect(one.ready() and two.ready(), "both are ready")

    control.kubectl("create", "-f", "-", input=binding)
    wait_event(one, "P2PConnected", 60)
    expect_equal(two.events(), {}, "events with a wrong token")
    two.give_token()
    wait_event(two, "P2PConnected", 90)


@case("a lone node reads EndpointSlices that change all the time once a second, not with each change")
def _(context):
    lab, control, hosts = start_lab(context, 1)
    Pod(control, lab.lan.node(hosts[0], [SERVICE])).start()

    def asked(verb, stage):
        return len(control.asked(resource="endpointslices", verb=verb, stage=stage))

    control.kubectl("create", "-f", "-", input=slice_of([]))
    wait_for(lambda: asked("watch", "ResponseStarted"), 30, "the API is watched", every=0.2)
    before, began, changes = asked("list", "ResponseComplete"), time.monotonic(), 0
    while time.monotonic() < began + 8:
        control.kubectl("annotate", "endpointslice", "waggle-peers-1", "-n", "waggle", "--overwrite",
                        f"round={changes}")
        changes += 1
    lists, seconds = asked("list", "ResponseComplete") - before, time.monotonic() - began
    expect(2 <= lists <= seconds + 2 < changes, f"{lists} lists for {changes} changes in {seconds:.1f} s")
