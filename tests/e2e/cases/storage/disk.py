"""What killing waggled and filling its disk do to the cache: nothing wrong, nothing lost, nothing left over."""

import glob
import hashlib
import os
import random
import subprocess
import threading

from harness.clients.basic import HOST, http_get, http_pull
from harness.nodes.cluster import program
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_mounts
from harness.runner.process import wait_for

KILLS = int(os.environ.get("WAGGLE_KILLS", "40"))
QUOTA = 20 * MIB
READERS = 6  # of 36 MiB in all, so that at nearly any moment something is written


def fetch(node, image, blob, timeout=30):
    """The status, and whether the bytes are the blob's."""
    answer = http_get(f"{node.mirror}/v2/{image.repo}/blobs/{blob.digest}?ns={HOST}", timeout=timeout)
    return answer.status, "sha256:" + hashlib.sha256(answer.body).hexdigest() == blob.digest


class Readers:
    """Clients that read one blob after the other, whatever becomes of waggled. Whole bodies must be right."""

    def __init__(self, node, image, count):
        self.wrong, self.right, self._stopped = [], 0, threading.Event()
        self._threads = [threading.Thread(target=self._read, args=(node, image, random.Random(seed))) for seed in range(count)]
        for thread in self._threads:
            thread.start()

    def _read(self, node, image, choice):
        while not self._stopped.is_set():
            blob = choice.choice(image.layers)
            try:
                status, is_right = fetch(node, image, blob, timeout=10)
            except Exception:  # waggled was killed: http.client has many words for it
                self._stopped.wait(0.005)
                continue
            if status == 200 and is_right:
                self.right += 1
            elif status == 200:
                self.wrong.append(blob.digest)

    def stop(self):
        self._stopped.set()
        for thread in self._threads:
            thread.join()


def stored(data_dir):
    """{digest: its file} of docs/internals/cache-format.md's complete blobs."""
    return {"sha256:" + os.path.basename(path): path for path in glob.glob(f"{data_dir}/blobs/sha256/*/*")}


def rotten(data_dir):
    wrong = []
    for digest, path in stored(data_dir).items():
        with open(path, "rb") as file:
            if "sha256:" + hashlib.file_digest(file, "sha256").hexdigest() != digest:
                wrong.append(digest)
    return wrong


def is_writing(data_dir):
    """A journal says that a download was under way, or that a commit was being tidied up."""
    return any(os.path.getsize(journal) > 0 for journal in glob.glob(f"{data_dir}/partial/*/journal"))


@case("a disk that is slow to sync holds up no client, and what is not on it yet comes from this node, too")
def _(context):
    registry = context.registry()
    image = context.image(registry, 12 * MIB, 3 * MIB)
    node = context.idle_cluster(registry, 1).nodes[0]
    node.start(env={"LD_PRELOAD": program("tests/slow_sync/slow_sync.so")}).wait_ready(60)
    http_pull(node.mirror, image)
    registry.settle()
    egress, before = registry.log.body_bytes(), node.source_bytes()
    http_pull(node.mirror, image)
    expect_equal(stored(node.config["node"]["data_dir"]), {}, "blobs on the disk after the second pull")
    expect_equal(registry.log.body_bytes(), egress, "egress after the second pull")
    now = node.source_bytes()
    expect(now["local"] - before["local"] >= image.blob_bytes, f"{before} -> {now}")
    node.kill9()  # it would wait for the disk


def kill_while_writing(context, disk_count):
    registry = context.registry(rate=60 * MIB)
    image = context.image(registry, *[(2 + number % 3) * MIB for number in range(12)])
    cluster = context.idle_cluster(registry, 1, {"cache": {"max_bytes": QUOTA, "min_free": 0}})
    node = cluster.nodes[0]
    if disk_count > 1:
        node.use_disks(disk_count)
    cluster.start()
    places = node.directories()
    moments, busy = random.Random(8), 0
    readers = Readers(node, image, READERS)
    try:
        for _ in range(KILLS):
            before = readers.right
            wait_for(lambda before=before: readers.right > before, 30, "a client has a blob", every=0.002)
            threading.Event().wait(moments.uniform(0, 0.05))
            node.kill9()
            busy += any(map(is_writing, places))
            expect_equal([blob for place in places for blob in rotten(place)], [], "complete blobs with wrong bytes")
            node.start().wait_ready()
    finally:
        readers.stop()
    expect_equal(readers.wrong, [], "wrong bodies")
    expect(busy >= 0.8 * KILLS, f"{busy} of {KILLS} kills met a download or commit")
    node.kill9()
    node.start().wait_ready()
    wait_for(lambda: not any(glob.glob(f"{place}/midstates/*.tmp*") for place in places), 5, "temporary files are gone")
    paths = [path for place in places for path in glob.glob(f"{place}/**", recursive=True) if os.path.isfile(path)]
    on_disk = sum(os.stat(path).st_blocks * 512 for path in paths)
    expect(on_disk <= QUOTA + 4 * MIB, f"{on_disk} bytes on disk with a quota of {QUOTA}")


@case(f"killed {KILLS} times while it writes, commits and evicts: what is complete is right, and nothing piles up")
def _(context):
    kill_while_writing(context, 1)


@case(f"killed {KILLS} times with three disks: what is complete is right, and nothing piles up")
def _(context):
    kill_while_writing(context, 3)


@case("a disk that fills up while ten clients pull: all have the right bytes, and the cache works again once there is room")
def _(context):
    registry = context.registry(rate=80 * MIB)
    image = context.image(registry, *[6 * MIB] * 10)
    cluster = context.idle_cluster(registry, 1, {"cache": {"max_bytes": "100%", "min_free": 0}})
    node = cluster.nodes[0]
    data_dir = node.config["node"]["data_dir"]
    needs_mounts()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", data_dir], check=True)
    context.scratch.defer(lambda: subprocess.run(["umount", "--lazy", data_dir], check=False))
    cluster.start()
    answers = []
    clients = [threading.Thread(target=lambda blob=blob: answers.append(fetch(node, image, blob))) for blob in image.layers]
    for client in clients:
        client.start()
    wait_for(lambda: glob.glob(f"{data_dir}/partial/*/journal"), 10, "chunks are written", every=0.002)
    filler = os.path.join(data_dir, "filler")
    with open(filler, "wb", buffering=0) as file:
        try:
            while True:
                file.write(bytes(MIB))
        except OSError:
            pass
        for client in clients:
            client.join()
    expect_equal(answers, [(200, True)] * 10, "what the clients have")
    expect_equal(fetch(node, image, image.layers[0]), (200, True), "a new client while the disk is full")

    os.remove(filler)
    last = image.layers[-1]
    wait_for(lambda: fetch(node, image, last) == (200, True) and (node.api(f"blobs/{last.digest}") or {}).get("complete"),
             30, "blobs are kept again")
    registry.stop()
    expect_equal(fetch(node, image, last), (200, True), "from the cache")
