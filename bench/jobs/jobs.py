"""Whole jobs on shaped links, through waggle and directly. Needs root.

A row's value is the time from the last node's start until all have finished, over the bound: the content's size divided by
the rate of a node's link, or of the origin's if that is slower. `seconds` is the time itself, and the fields `direct_*` are
measured without waggle. Where the starts are apart, `slowest` is the longest time of any node from its own start."""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import glob
import hashlib
import json
import os
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any

from lab import ROOT, Scratch, program, programs_of, report, warm_memory
from peers.swarm.lab import Blob
from publications import publish_tree, publish_versions
from rack import BUCKET, MODEL, Rack

from harness.objects import STORE_KEYS, tool
from harness.process import clean_environment
from harness.s3_client import S3Client

MIB = 1 << 20
MIRROR, HUB_PORT, S3_PORT = (f"http://127.0.0.1:{port}" for port in (30000, 30002, 30006))
TIME_GOAL, COPIES_GOAL, BESIDE_PREFETCH_GOAL = 1.15, 1.05, 2
ENVIRONMENT = {"AWS_ACCESS_KEY_ID": STORE_KEYS.access, "AWS_SECRET_ACCESS_KEY": STORE_KEYS.secret, "no_proxy": "*",
               "AWS_EC2_METADATA_DISABLED": "true", "HF_HUB_DISABLE_XET": "1", "HF_HUB_DISABLE_PROGRESS_BARS": "1",
               "HF_HUB_DISABLE_TELEMETRY": "1"}
# A bind mount would end with the mount namespace of `ip netns exec`.
WITHOUT_RIGHT_TO_MOUNT = ("setpriv", "--bounding-set=-sys_admin", "--inh-caps=-sys_admin")
Figures = dict[str, float]


@dataclasses.dataclass(frozen=True)
class Row:
    source: str  # registry, url, hub or s3
    files: int
    client: str  # of job_client.py; with `warm`, for the direct download only
    start_gap: float = 0  # seconds from one node's start to the next one's
    warm: str = ""  # `warm --all` of content that is "new", "held" by the first node, or "put" there into a local bucket


ROWS = {
    "blob": Row("registry", 1, "curl"),
    "image": Row("registry", 12, "curl"),
    "image-staggered": Row("registry", 12, "curl", start_gap=1),
    "model": Row("hub", 9, "hub"),
    "model-warm": Row("hub", 9, "hub", warm="new"),
    "model-held": Row("hub", 9, "hub", warm="held"),
    "s3": Row("s3", 3, "boto3"),
    "s3-staggered": Row("s3", 3, "boto3", start_gap=1),
    "s3-ranges": Row("s3", 1, "ranges"),
    "s3-warm": Row("s3", 3, "boto3", warm="new"),
    "url": Row("url", 1, "curl"),
    "url-staggered": Row("url", 1, "curl", start_gap=1),
    "put": Row("s3", 1, "boto3", warm="put"),
}
BESIDE_PREFETCH = "beside-prefetch"
PUBLISHED_FILES, PUBLISH_TREE, PUBLISH_GOAL = {"publish": 9, "publish-file": 1}, "publish-tree", 1.2


def waggle(node: Any, *words: str) -> float:
    began = time.monotonic()
    done = subprocess.run(["ip", "netns", "exec", node.host.namespace, *WITHOUT_RIGHT_TO_MOUNT,
                           program("waggle"), "--api", node.socket, *words],
                          env={**clean_environment(), **ENVIRONMENT}, capture_output=True, text=True, timeout=600)
    if done.returncode:
        raise RuntimeError(f"waggle {' '.join(words)}: {done.stdout}{done.stderr}")
    return time.monotonic() - began


def check_and_remove(directory: str, files: list[Blob]) -> None:
    digests = []
    for path in sorted(glob.glob(f"{directory}/*"), key=lambda name: (len(name), name)):
        with open(path, "rb") as file:
            digests.append("sha256:" + hashlib.file_digest(file, "sha256").hexdigest())
    if digests != [file.digest for file in files]:
        raise RuntimeError(f"{directory} has wrong bytes")
    shutil.rmtree(directory)


class Job:
    def __init__(self, rack: Rack, row: Row, size: int) -> None:
        self._rack, self._row, self._size = rack, row, size
        self._files = rack.make_files(row.source, [size // row.files] * row.files)
        {"hub": rack.serve_model, "s3": rack.serve_objects}.get(row.source, rack.serve_blobs)(self._files)

    def _client_words(self, directory: str, is_direct: bool) -> list[str]:
        rack, numbers = self._rack, range(len(self._files))
        python, direct, local, names = {
            "registry": (sys.executable, rack.web, MIRROR, [file.url_path for file in self._files]),
            "url": (sys.executable, rack.web, f"{MIRROR}/blobs/{rack.web}", [f"/files/{number}" for number in numbers]),
            "hub": (f"{ROOT}/.deps/hub/2/bin/python", rack.hub, HUB_PORT, [MODEL]),
            "s3": (tool("python"), rack.store, S3_PORT, [f"{BUCKET}/model/{number}" for number in numbers]),
        }[self._row.source]
        return [python, f"{ROOT}/bench/jobs/job_client.py", self._row.client, direct if is_direct else local, directory, *names]

    @contextlib.contextmanager
    def clients(self, hosts: list[Any], is_direct: bool = False) -> Iterator[Callable[[], list[float]]]:
        """Gives a function that runs a client on each host, and returns their times. The files are checked afterwards."""
        directories = [self._rack.scratch.dir("out", host.name) for host in hosts]
        with contextlib.ExitStack() as stack:
            running: list[Any] = [stack.enter_context(subprocess.Popen(
                ["ip", "netns", "exec", host.namespace, *self._client_words(directory, is_direct)], stdin=subprocess.PIPE,
                stdout=subprocess.PIPE, bufsize=0, env={**clean_environment(), **ENVIRONMENT, "HF_HOME": f"{directory}/.home"}))
                for host, directory in zip(hosts, directories, strict=True)]
            for client in running:
                client.stdout.readline()

            def run() -> list[float]:
                for client in running:
                    client.stdin.write(b"\n")
                    time.sleep(self._row.start_gap)
                return [float(client.stdout.readline()) for client in running]

            yield run
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda directory: check_and_remove(directory, self._files), directories))

    def _measure(self, run: Callable[[], list[float]]) -> Figures:
        with self._rack.metered(self._size) as figures:
            times = run()
        bound, gap = self._size / self._rack.rate, self._row.start_gap
        figures["seconds"] = max(seconds - later * gap for later, seconds in enumerate(reversed(times)))
        figures["time"] = figures["seconds"] / bound
        return {**figures, "slowest": max(times) / bound} if gap else figures

    def direct(self) -> Figures:
        with self.clients(self._rack.hosts, is_direct=True) as run:
            return self._measure(run)

    def prepare(self, nodes: list[Any]) -> None:
        if self._row.warm == "held":
            waggle(nodes[0], "warm", f"hf:{MODEL}")
        if self._row.warm == "put":
            with nodes[0].host.inside():
                S3Client(S3_PORT, STORE_KEYS).create_bucket("local")

    def through(self, nodes: list[Any]) -> Figures:
        self.prepare(nodes)
        if not self._row.warm:
            with self.clients(self._rack.hosts) as run:
                return self._measure(run)
        first, name = nodes[0], f"hf:{MODEL}" if self._row.source == "hub" else f"s3://{BUCKET}/model/"
        if self._row.warm == "put":
            return self._measure(lambda: [waggle(first, "put", self._files[0].path, "s3://local/file") +
                                 waggle(first, "warm", "--all", "s3://local/file")])
        return self._measure(lambda: [waggle(first, "warm", "--all", name)])


def beside_prefetch(rack: Rack, model: Job, image: Job, options: argparse.Namespace) -> Figures:
    """Two nodes hold an image. One more pulls it on idle links, and another one while all warm a model."""
    with rack.daemons(options.config) as nodes:
        warm_alone = model.through(nodes)["time"]
    with rack.daemons(options.config) as nodes, concurrent.futures.ThreadPoolExecutor() as pool:
        with image.clients(rack.hosts[:2]) as pull:
            pull()
        with image.clients(rack.hosts[2:3]) as pull:
            model.prepare(nodes)
            warming = pool.submit(model.through, nodes)
            time.sleep(options.mib * MIB / rack.rate / 4)
            [beside] = pull()
            figures = warming.result()
        with image.clients(rack.hosts[3:4]) as pull:
            [alone] = pull()
    return {**figures, "seconds": beside, "time": beside / alone,
            "prefetch_loss": (figures["time"] - warm_alone) * options.mib / options.image_mib}


def medians_of(runs: list[Figures]) -> Figures:
    return {key: round(statistics.median(run[key] for run in runs), 3) for key in runs[0]}


def summarise(name: str, runs: list[Figures], options: argparse.Namespace, goal: float | None, unit: str, **more: float) -> None:
    medians = medians_of(runs)
    times, value = sorted(round(run["time"], 3) for run in runs), medians.pop("time")
    params = {key: value for key, value in vars(options).items() if key != "rows" and value}
    if "copies" in medians:
        more["copies_max"] = round(max(run["copies"] for run in runs), 3)
    if goal:
        more.update(goal=goal, met=value <= goal and more.get("copies_max", 0) <= COPIES_GOAL)
    report(f"jobs/{name}", params, value=value, unit=unit, spread=[times[0], times[-1]], **medians, **more)


def run_publish_row(name: str, scratch: Scratch, options: argparse.Namespace) -> None:
    count, runs = PUBLISHED_FILES.get(name), []
    rack = Rack(scratch, 1 + (options.nodes or 7) if count else 2, options.mbit, options.queue_ms)
    for _ in range(options.runs):
        with rack.daemons(options.config) as nodes:
            runs.append(publish_versions(rack, nodes, [options.mib * MIB // count // 2 * 2] * count, waggle) if count
                        else publish_tree(rack, nodes, options.tree, waggle))
    summarise(name, runs, options, PUBLISH_GOAL if count else None, "of the bound" if count else "of tar's time")


def run_row(name: str, options: argparse.Namespace) -> None:
    with Scratch(keep_logs_in="build/bench-logs") as scratch:
        if name in (*PUBLISHED_FILES, PUBLISH_TREE):
            return run_publish_row(name, scratch, options)
        rack = Rack(scratch, options.nodes or (5 if name == BESIDE_PREFETCH else 7), options.mbit, options.queue_ms,
                    options.origin_mbit)
        if name == BESIDE_PREFETCH:
            model = Job(rack, ROWS[options.prefetch], options.mib * MIB)
            image = Job(rack, Row("registry", 3, "curl"), options.image_mib * MIB)
            runs = [beside_prefetch(rack, model, image, options) for _ in range(options.runs)]
            return summarise(name, runs, options, BESIDE_PREFETCH_GOAL, "of the image's time alone")
        job, runs = Job(rack, ROWS[name], options.mib * MIB), []
        for _ in range(options.runs):
            with rack.daemons(options.config) as nodes:
                runs.append(job.through(nodes))
        direct_runs = [] if options.no_direct else [job.direct() for _ in range(options.direct_runs)]
        direct = {f"direct_{key}": value for key, value in medians_of(direct_runs).items()} if direct_runs else {}
        return summarise(name, runs, options, TIME_GOAL, "of the bound", **direct)


def rates(text: str) -> list[int]:
    values = [int(word) for word in text.split(",")]
    if min(values) < 0:
        raise argparse.ArgumentTypeError("a rate cannot be negative")
    return values


def main() -> None:
    names = [*ROWS, BESIDE_PREFETCH, *PUBLISHED_FILES, PUBLISH_TREE]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("rows", nargs="*", metavar="ROW", help=f"of {', '.join(names)}; default: all")
    parser.add_argument("--nodes", type=int, help=f"default: 7, and 5 for {BESIDE_PREFETCH}")
    parser.add_argument("--mbit", type=int, default=160, help="of each node's link, each way")
    parser.add_argument("--origin-mbit", type=rates, default=[0], metavar="MBIT,...",
                        help="of the origin's link; each row runs at each rate. Default: 0, which is unlimited")
    parser.add_argument("--queue-ms", type=int, default=100)
    parser.add_argument("--mib", type=int, default=288, help="of all files together")
    parser.add_argument("--image-mib", type=int, default=24, help=f"for {BESIDE_PREFETCH}")
    parser.add_argument("--prefetch", choices=("model-warm", "model-held", "s3-warm"), default="model-warm",
                        help=f"for {BESIDE_PREFETCH}")
    parser.add_argument("--tree", default=".deps/s3", metavar="DIR", help=f"for {PUBLISH_TREE}")
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--direct-runs", type=int, default=1, help="of the direct download")
    parser.add_argument("--no-direct", action="store_true", help="leave the direct download out")
    parser.add_argument("--build", metavar="DIR", help="the programs of another build")
    parser.add_argument("--config", type=json.loads, default={}, help="further settings of waggled, as JSON")
    options = parser.parse_args()
    if unknown := set(options.rows) - set(names):
        parser.error(f"no row is called {', '.join(unknown)}")
    if os.geteuid() != 0:
        parser.error("network namespaces need root")
    with programs_of(options.build), warm_memory((2 * (options.nodes or 7) + 4) * options.mib * MIB):
        for name in options.rows or names:
            for origin_mbit in options.origin_mbit:
                run_row(name, argparse.Namespace(**{**vars(options), "origin_mbit": origin_mbit}))


if __name__ == "__main__":
    main()
