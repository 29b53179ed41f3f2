"""Machines with two networks, interfaces that appear late, and paths that go silent."""

import concurrent.futures
import json
import os
import signal
import time

from harness.clients.basic import http_get
from harness.mocks.mock_registry import MockRegistry
from harness.network.lan import GOSSIP_PORT, MIRROR, Dns, Lan
from harness.network.outside import run
from harness.nodes.cluster import program
from harness.origins.image import MIB
from harness.runner.cases import alone, case, expect, expect_copies, expect_equal, long_case
from harness.runner.process import wait_for

BOTH = ["if:eth0:7947", "if:eth1:7947"]
WILDCARD = ["[::]:7947"]


class TwoNetworks:
    """Nodes n1, n2, ... on a management network (eth0, with the default route and the registry) and a data network
    (eth1). n1-data is the name of n1 on the latter."""

    def __init__(self, context, count, data="10.9.2.", config=None):
        self.lan, self.dns, self.data = Lan(context.scratch), Dns(), data
        management, fast = self.lan.switch("management"), self.lan.switch("data")
        with self.lan.host("origin", (management, ["10.9.1.99/24"])).inside():
            self.registry = MockRegistry(context.scratch, "10.9.1.99")
        self.config = {"upstream": {"allow_local": [self.registry.host],
                                    "registries": {"registry.test": {"endpoint": self.registry.endpoint}}},
                       "huggingface": {"endpoint": self.registry.endpoint}, **(config or {})}
        bits = 64 if ":" in data else 24
        self.hosts = [self.lan.host(f"n{i}", (management, [f"10.9.1.{i}/24"]), (fast, [f"{data}{i}/{bits}"]))
                      for i in range(1, count + 1)]
        for host in self.hosts:
            host.ip("route", "add", "default", "via", "10.9.1.99")
            host.use_names(self.dns)
            host.count(**{f"{network}_{end}": f"input iifname {device} tcp {end} {GOSSIP_PORT}" for end in ("sport", "dport")
                          for network, device in (("management", "eth0"), ("data", "eth1"))})
        self.dns.zone["n1-data"] = [f"{data}1"]
        self.nodes = []

    def start(self, join, bind):
        self.nodes = [self.lan.node(host, join, self.config, bind).start() for host in self.hosts]
        for node in self.nodes:
            wait_for(lambda node=node: node.ready() and node.api("status")["sessions"] == len(self.nodes) - 1, 30,
                     f"{node.name} has a session with each member")
        return self.nodes

    def blob(self, size, holder=None):
        """(digest, content) of a new blob at the registry, which `holder` has fetched and all nodes know to be there."""
        content = os.urandom(size)
        blob = self.registry.add_blob("team/app", content), content
        if holder:
            fetch(holder, blob)
            wait_for(lambda: all(node.knows(blob[0], holder.name) for node in self.nodes), 30, "all know the holder")
        return blob

    def pull(self, nodes, blob, meanwhile=lambda: None):
        """All at once. Returns the copies that the registry has sent for it."""
        before = self.registry.blob_bytes()
        with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
            pulls = [pool.submit(fetch, node, blob) for node in nodes]
            meanwhile()
            for pull in pulls:
                pull.result()
        return (self.registry.blob_bytes() - before) / len(blob[1])

    def peer_bytes(self):
        """{network: bytes} that all machines have received on transfer connections since the last call."""
        counts = [host.counted("bytes") for host in self.hosts]
        return {network: sum(each[f"{network}_sport"] + each[f"{network}_dport"] for each in counts)
                for network in ("management", "data")}

    def expect_traffic_on(self, network):
        blob = self.blob(4 * MIB, self.nodes[0])
        self.peer_bytes()
        copies = self.pull(self.nodes[1:], blob)
        counted = self.peer_bytes()
        other = counted["data" if network == "management" else "management"]
        expect(other < 20_000, f"peer bytes belong on the {network} network: {counted}")
        expect_copies(1 + copies, "a pull from a holder")
        expect(counted[network] >= len(blob[1]), f"peer bytes: {counted}")

    def set_data_switch(self, state):
        """The links stay up."""
        run("ip", "-n", self.lan.switches, "link", "set", "data", state)

    def wait_for_paths(self, network):
        prefix = self.data if network == "data" else "10.9.1."
        for node in self.nodes:
            wait_for(lambda node=node: all(prefix in (member.get("path") or "") for member in others(node)), 40,
                     f"all sessions of {node.name} are on the {network} network", every=0.1)


def fetch(node, blob):
    with node.host.inside():
        answer = http_get(f"{MIRROR}/v2/team/app/blobs/{blob[0]}", timeout=60)
    expect_equal((answer.status, answer.body == blob[1]), (200, True), f"the blob at {node.name}")


def others(node):
    return [member for member in node.api("members")["members"] if not member["self"]]


def finding(node, check):
    """The doctor's level and its findings as text."""
    done = node.host.run("sh", "-c", '"$@" || true', "-", program("waggle"), "--api", node.socket, "--json", "doctor")
    found = [each for each in json.loads(done)["findings"] if each["check"] == check]
    return found[0]["level"], json.dumps(found)


def drop(host, match):
    """Drops arriving packets; drop_nothing() ends that."""
    host.run("nft", "-f", "-", input=f"table inet cut {{\n chain arriving {{\n type filter hook input priority -10;\n"
                                     f" {match} drop\n }}\n}}\n")


def connections(host):
    """(own port, other port) of the open transfer connections."""
    lines = host.run("ss", "-Htn", "state", "established", f"( sport = :{GOSSIP_PORT} or dport = :{GOSSIP_PORT} )")
    return [tuple(end.rpartition(":")[2] for end in line.split()[2:4]) for line in lines.splitlines()]


def sole_connection(first, second):
    """The session's first connection. The link tests after the start may add others for a few seconds."""
    wait_for(lambda: all(node.api("status").get("link_rate") for node in (first, second)), 30, "the links are tested")
    return wait_for(lambda: len(found := connections(second.host)) == 1 and found[0], 30, "a single connection")


@case("a seed's name selects its network, although it also has a loopback and a foreign address")
def _(context):
    site = TwoNetworks(context, 2)
    site.dns.zone["n1-data"] += ["127.0.1.1", "10.0.0.1"]
    site.start(["n1-data"], WILDCARD)
    site.expect_traffic_on("data")


@case("a seed's name that resolves late, to IPv6, moves the sessions to its network")
def _(context):
    site = TwoNetworks(context, 2, data="fd09::")
    late = site.dns.zone.pop("n1-data")
    site.start(["n1-data", "10.9.1.1"], BOTH)
    site.dns.zone["n1-data"] = late
    site.wait_for_paths("data")
    site.expect_traffic_on("data")


def fail_over_and_back(site, fail, mend):
    first, *rest = site.nodes
    held = site.blob(8 * MIB, first)
    fail()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        before, fresh = site.registry.blob_bytes(), site.blob(8 * MIB)
        crowd = pool.submit(site.pull, site.nodes, fresh)
        site.pull(rest, held)
        crowd.result()
    expect_copies((site.registry.blob_bytes() - before) / len(fresh[1]), "a held and a new blob during the failure")
    site.wait_for_paths("management")
    mend()
    mended_at = time.monotonic()
    site.wait_for_paths("data")
    print(f"  back on the data network after {time.monotonic() - mended_at:.1f} s")
    site.expect_traffic_on("data")


@case("traffic fails over and back with the data switch, and members and the doctor show the path")
@alone
def _(context):
    site = TwoNetworks(context, 3)
    _, second, _ = site.start(["10.9.2.1"], BOTH[::-1])

    def mend():
        expect(all(member["fallback_path"] for member in others(second)), others(second))
        expect("10.9.1.1:7947 (fallback)" in second.waggle("members").stdout, "the path in `waggle members`")
        level, text = finding(second, "paths")
        expect(level == "warn" and "n1 at 10.9.1.1:7947 instead of 10.9.2.1:7947" in text, text)
        site.set_data_switch("up")

    fail_over_and_back(site, lambda: site.set_data_switch("down"), mend)
    level, text = finding(second, "paths")
    expect(level == "ok" and "n1 at 10.9.2.1:7947" in text, text)


@long_case("with the default bind and a name as seed, traffic fails over and back when one data link goes down")
@alone
def _(context):
    site = TwoNetworks(context, 2)
    site.start(["n1-data"], WILDCARD)
    fail_over_and_back(site, *(lambda state=state: site.hosts[0].ip("link", "set", "eth1", state) for state in ("down", "up")))


@long_case("traffic fails over and back when an IPv6 data address vanishes and returns")
@alone
def _(context):
    site = TwoNetworks(context, 2, data="fd09::")
    site.start(["n1-data"], BOTH)
    fail_over_and_back(site, *(lambda verb=verb: site.hosts[0].ip("address", verb, "fd09::1/64", "dev", "eth1")
                               for verb in ("del", "add")))


@long_case("a pull that is under way survives the data switch without the registry")
@alone
def _(context):
    site = TwoNetworks(context, 2, config={"transfer": {"max_upload": 32 * MIB}})
    first, second = site.start(["n1-data"], BOTH)
    blob = site.blob(64 * MIB, first)

    def fail():
        wait_for(lambda: second.have_bytes(blob[0]) > 8 * MIB, 20, "the pull is under way")
        site.set_data_switch("down")

    expect_copies(1 + site.pull([second], blob, fail), "the pull")


@case("every bind key waits for its interface, also when that vanishes and returns")
def _(context):
    ports = {"mirror": 30000, "huggingface": 30002, "ops": 30004, "objects": 30006}
    site = TwoNetworks(context, 2)
    host = site.hosts[1]
    host.ip("address", "del", "10.9.2.2/24", "dev", "eth1")
    seed = site.lan.node(site.hosts[0], [], site.config, ["10.9.2.1:7947"]).start()
    node = site.lan.node(host, ["10.9.2.1"], site.config, ["10.9.2.0/24:7947"])
    node.change_config({key: {"bind": [f"if:docker0:{port}"]} for key, port in ports.items()})
    node.change_config({"ops": {"bind": ["172.17.0.1:30004", "if:docker0:30004"]}})
    node.start()
    wait_for(lambda: node.ready() or "is up" in node.log(), 30, "the node runs")
    level, text = finding(node, "bind")
    for entry in ["cluster.bind: '10.9.2.0/24:7947'", *(f"{key}.bind: 'if:docker0:{port}'" for key, port in ports.items())]:
        expect(level == "warn" and entry in text and entry in node.log(), f"{entry} in the log and in {text}")

    def answers(address):
        try:
            with host.inside():
                return all(http_get(f"http://{address}:{port}/", timeout=1).status for port in ports.values())
        except OSError:
            return False

    host.ip("address", "add", "10.9.2.2/24", "dev", "eth1")
    for address, plain in (("172.17.0.1", "172.17.0.1/16"), ("[fd17::1]", "fd17::1/64"), ("172.17.0.1", "172.17.0.1/16")):
        host.ip("link", "add", "docker0", "up", "type", "veth", "peer", "name", "container")
        host.ip("link", "set", "container", "up")
        host.ip("address", "add", plain, "dev", "docker0")
        wait_for(lambda address=address: answers(address), 30, f"all listeners answer at {address}")
        host.ip("link", "del", "docker0")
    wait_for(lambda: [member["path"] for member in others(seed)] == ["10.9.2.2:7947"], 30, "a session with the node")
    wait_for(lambda: node.log().count("mirror.bind: 'if:docker0:30000'") > 1, 30, "the log names the interface again")


def one_network(context, config=None):
    site = TwoNetworks(context, 2, config=config)
    return site, *site.start(["10.9.1.1"], ["if:eth0:7947"])


@case("a session with one silent connection is replaced, and its pull ends without the registry")
@alone
def _(context):
    site, first, second = one_network(context)
    blob = site.blob(64 * MIB, first)
    site.registry.stop()
    # Each connection carries 4 MB/s, so the session adds more.
    first.host.run("tc", "-batch", "-", input="qdisc add dev eth0 root handle 1: htb\n" + "".join(
        f"class add dev eth0 parent 1: classid 1:{number + 1:x} htb rate 32mbit burst 128k cburst 128k quantum 65536\n" + "".join(
            f"filter add dev eth0 parent 1: prio 1 protocol ip u32 match ip {end} {GOSSIP_PORT} 0xffff "
            f"match ip {client} {2 * number} 0x7e flowid 1:{number + 1:x}\n"
            for end, client in (("sport", "dport"), ("dport", "sport"))) for number in range(64)))
    control = sole_connection(first, second)

    silenced = {}  # connection: since when

    def is_replaced():
        """Silences one of the further connections, and another if the session had no more use for that one."""
        present = set(connections(second.host))
        if control in present and len(present) > 1 and not present & set(silenced):
            own, other = victim = min(present - {control})
            drop(second.host, f"tcp sport {other} tcp dport {own}")
            silenced[victim] = time.monotonic()
        return control not in present

    def silence():
        wait_for(lambda: len(connections(second.host)) > 1, 20, "further connections")
        wait_for(is_replaced, 15, "the session is replaced", every=0.05)
        print(f"  replaced after {time.monotonic() - max(silenced.values()):.1f} s")

    site.pull([second], blob, silence)


def drop_large_packets(sender, receiver, segments_max=1):
    """A firewall sees up to `segments_max` TCP segments as one packet; with several, small ones vanish too."""
    sender.host.ip("link", "set", "eth0", "gso_max_segs", str(segments_max))
    drop(receiver.host, "ip saddr 10.9.1.1 meta length > 1200")


@case("a peer stays in use when packets above 1,200 bytes vanish")
@alone
def _(context):
    site, first, second = one_network(context)
    blobs = [site.blob(4 * MIB, first) for _ in range(2)]
    before = sole_connection(first, second)
    drop_large_packets(first, second)
    site.pull([second], blobs[0])
    wait_for(lambda: before not in connections(second.host), 15, "the session is replaced")
    expect_copies(1 + site.pull([second], blobs[1]), "the next pull")


def pull_through_black_hole(context, segments_max):
    """Five blobs in a row, as the layers of an image."""
    site, first, second = one_network(context)
    blobs = [site.blob(size, first) for size in (5000, 600_000, 8 * MIB, 100_000, 4 * MIB)]
    drop_large_packets(first, second, segments_max)
    began = time.monotonic()
    copies = [site.pull([second], blob) for blob in blobs]
    took = time.monotonic() - began
    print(f"  {took:.1f} s; copies from the registry: {copies}")
    expect(took < 3, f"the pull took {took:.1f} s")


@long_case("vanishing large packets delay a pull by about 2 s at most")
@alone
def _(context):
    pull_through_black_hole(context, 1)


@long_case("other sources take over within about 2 s when small segments vanish too")
@alone
def _(context):
    pull_through_black_hole(context, 64)


@long_case("idle sessions fail over and back by themselves")
def _(context):
    site = TwoNetworks(context, 4)
    site.start(["n1-data"], BOTH)
    for state, network in (("down", "management"), ("up", "data")):
        site.set_data_switch(state)
        site.wait_for_paths(network)
        site.expect_traffic_on(network)


@long_case("a full, slow link and a stopped peer keep their session")
@alone
def _(context):
    site = TwoNetworks(context, 4)
    site.dns.zone["n1-data"] = ["10.9.1.1"]
    *holders, reader = site.start(["n1-data"], BOTH)
    blobs = [site.blob(4 * MIB, holder) for holder in holders]
    site.registry.stop()
    before = wait_for(lambda: len(found := connections(reader.host)) == len(holders) and set(found), 30,
                      "one connection for each session")
    reader.host.shape(8, 200)
    with concurrent.futures.ThreadPoolExecutor(len(blobs)) as pool:
        pulls = [pool.submit(fetch, reader, blob) for blob in blobs]
        wait_for(lambda: reader.have_bytes(blobs[0][0]) > 0, 30, "the pulls are under way")
        os.kill(reader.process.pid, signal.SIGSTOP)
        time.sleep(2.5)
        os.kill(reader.process.pid, signal.SIGCONT)
        for pull in pulls:
            pull.result()
    expect(before <= set(connections(reader.host)), f"sessions were replaced:\n{reader.log()}")
