#!/usr/bin/env python3
"""What is here already, given out to clients: waggled's mirror beside nginx with sendfile, in turns, each as often first.

`hits.py [--size GIB] [--seconds N] [--runs N]`. The same file, a client (wrk) that throws bodies away: the whole blob
and random ranges, over 1, 64 and 1,000 connections. One JSON line per row: medians of requests/s, GB/s and the
server's CPU s/GiB, and the ratio waggle to nginx of requests/s within each run."""

import argparse
import hashlib
import json
import os
import platform
import re
import statistics
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "tests", "e2e"))

from harness.mocks.mock_registry import MockRegistry  # noqa: E402
from harness.network.namespace import enter_private_network  # noqa: E402
from harness.nodes.cluster import Cluster  # noqa: E402
from harness.runner.process import Scratch  # noqa: E402

GiB = 1 << 30
NGINX = """user root; worker_processes auto; daemon off; pid {home}/pid; error_log {home}/error.log warn; worker_rlimit_nofile 8192;
events {{ worker_connections 4096; }}
http {{
  access_log off; sendfile on; keepalive_requests 1000000;
  client_body_temp_path {home}/body; proxy_temp_path {home}/proxy; fastcgi_temp_path {home}/f; uwsgi_temp_path {home}/u;
  scgi_temp_path {home}/s;
  server {{ listen {address}:8080 backlog=4096; root {root}; }}
}}
"""
SOCKET_BUFFER_MAX = 512 << 10  # 1,000 clients' buffers fill 1 GiB; the kernel's own maximum takes all TCP memory of the machine
ROWS = [(None, 1), (None, 64), *((size, count) for size in (4 << 10, 64 << 10, 1 << 20) for count in (1, 64, 1000))]


def bound_socket_buffers():
    """Of the network that this process is in: else other connections of the machine, a remote shell's too, fail."""
    for name, usual in (("tcp_rmem", 128 << 10), ("tcp_wmem", 16 << 10)):
        with open(f"/proc/sys/net/ipv4/{name}", "w") as file:
            file.write(f"4096 {usual} {SOCKET_BUFFER_MAX}")


def rounded(value):
    return float(f"{value:.4g}")


def make_blob(path, size):
    """Writes random bytes, and returns their SHA-256."""
    hashed = hashlib.sha256()
    with open(path, "wb") as file:
        for offset in range(0, size, 1 << 20):
            piece = os.urandom(min(1 << 20, size - offset))
            hashed.update(piece)
            file.write(piece)
    return hashed.hexdigest()


def cpu_of_tree(pid):
    """User and system time of a process and its children [s]."""
    pids = [pid, *map(int, open(f"/proc/{pid}/task/{pid}/children").read().split())]
    ticks = 0
    for one in pids:
        fields = open(f"/proc/{one}/stat").read().rpartition(")")[2].split()
        ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


class Bench:
    def __init__(self, scratch, options):
        config = {"cache": {"max_bytes": "100%", "min_free": "64MiB"}, "log": {"level": "warn"}, "transfer": {"threads": 0}}
        cluster = Cluster(scratch, MockRegistry(scratch), 1, config=config)
        self.options, net, self.node = options, cluster.net, cluster.nodes[0]
        made = os.path.join(scratch.dir("node"), "made")
        digest = make_blob(made, options.size)
        place = os.path.join(self.node.config["node"]["data_dir"], "blobs", "sha256", digest[:2])
        os.makedirs(place)
        os.chmod(made, 0o444)
        os.replace(made, os.path.join(place, digest))
        cluster.start()
        home = scratch.dir("nginx")
        with open(os.path.join(home, "conf"), "w") as file:
            file.write(NGINX.format(home=home, address=f"{net}.2", root=place))
        self.nginx = scratch.start("nginx", ["nginx", "-c", os.path.join(home, "conf")])
        self.servers = {"waggle": (self.node.process, f"{self.node.mirror}/v2/bench/app/blobs/sha256:{digest}"),
                        "nginx": (self.nginx, f"http://{net}.2:8080/{digest}")}
        for _, url in self.servers.values():  # the file is in memory, and waggled has checked it
            subprocess.run(["curl", "--retry", "20", "--retry-connrefused", "-sSfo", "/dev/null", url], check=True)

    def run(self):
        for size, connections in ROWS:
            runs = [{name: self._load(name, size, connections) for name in list(self.servers)[::1 if run % 2 else -1]}
                    for run in range(self.options.runs)]
            ratios = [run["waggle"]["requests_s"] / run["nginx"]["requests_s"] for run in runs]
            line = {"name": "serving_hits", "params": {"size": self.options.size, "read": size or "whole",
                                                       "connections": connections, "runs": self.options.runs},
                    "ratio": rounded(statistics.median(ratios)), "spread": [rounded(min(ratios)), rounded(max(ratios))],
                    "goal": 1.0, "met": statistics.median(ratios) >= 1.0}
            for name in self.servers:
                line[name] = {key: rounded(statistics.median(run[name][key] for run in runs)) for key in runs[0][name]}
            line |= {"machine": f"{platform.machine()} {os.cpu_count()} CPUs", "date": time.strftime("%F"),
                     "commit": subprocess.run(["git", "-C", ROOT, "rev-parse", "--short", "HEAD"], capture_output=True,
                                              text=True).stdout.strip()}
            print(json.dumps(line), flush=True)

    def _load(self, name, size, connections):
        process, url = self.servers[name]
        command = ["wrk", "-t1", f"-c{connections}", f"-d{self.options.seconds}s", "--timeout", "60s"]
        environment = dict(os.environ)
        if size:
            command += ["-s", os.path.join(HERE, "range.lua")]
            environment |= {"BLOB_BYTES": str(self.options.size), "RANGE_BYTES": str(size)}
        before = cpu_of_tree(process.pid)
        ran = subprocess.run([*command, url], env=environment, capture_output=True, text=True, check=True).stdout
        cpu = cpu_of_tree(process.pid) - before
        if "Non-2xx" in ran:
            raise AssertionError(f"{name}: {ran}")
        rate, unit = re.search(r"Transfer/sec:\s+([\d.]+)([KMG]?B)", ran).groups()
        rate = float(rate) * {"B": 1, "KB": 1 << 10, "MB": 1 << 20, "GB": 1 << 30}[unit]
        seconds = self.options.seconds
        requests = rate / self.options.size if size is None else float(re.search(r"Requests/sec:\s+([\d.]+)", ran)[1])
        return {"requests_s": requests, "GB_s": rate / 1e9, "cpu_s_per_GiB": cpu / (rate * seconds / GiB)}


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--size", type=lambda text: int(float(text) * GiB), default=GiB, metavar="GIB")
    parser.add_argument("--seconds", type=int, default=3, help="of each measurement")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--directory", default="/dev/shm")
    options = parser.parse_args()
    tempfile.tempdir = options.directory
    with Scratch(prefix="waggle-hits-") as scratch:
        enter_private_network(scratch)
        bound_socket_buffers()
        Bench(scratch, options).run()


if __name__ == "__main__":
    main()
