"""Random sequences of S3 calls get the same answers from MinIO directly and through two nodes.

WAGGLE_S3_SEEDS=FIRST-LAST chooses the seeds.
"""

import contextlib
import os
import random

from harness.buckets.calls import Script, Side
from harness.buckets.hosts import hosted
from harness.clients.s3_client import path_of
from harness.runner.cases import case, expect
from harness.servers.objects import IS_SOAK, Store, s3, start_nodes

FIRST_SEED, LAST_SEED = map(int, os.environ.get("WAGGLE_S3_SEEDS", "1-100" if IS_SOAK else "1-2").split("-"))
SEEDS_PER_CASE, STEPS = 10, 100


def differences(seed, reference, clients):
    route = random.Random(seed)

    def send_direct(method, key, query, headers, body):
        return reference.direct.request(method, path_of(reference.bucket, key or None), query, headers, body)

    def send_through_nodes(method, key, query, headers, body):
        client = route.choice(clients)
        if route.random() < 0.5:
            return hosted(client, f"seed-{seed}.localhost", method, key, query, headers, body)
        return client.request(method, path_of(f"seed-{seed}", key or None), query, headers, body)

    direct, nodes = Side(reference.bucket, send_direct), Side(f"seed-{seed}", send_through_nodes)
    calls, wanted = Script(seed).calls(STEPS), None
    with contextlib.suppress(StopIteration):
        while True:
            call = calls.send(wanted)
            wanted, found = direct.run(call), nodes.run(call)
            aspects = ["status"] if wanted["status"] != found["status"] else sorted({*wanted, *found})
            for aspect in aspects:
                # MinIO names the null version in a 304, but not in the 200 that a node has cached. The guide lists it.
                is_listed = wanted["status"] == 304 and aspect == "x-amz-version-id" and wanted.get(aspect) == "null"
                if wanted.get(aspect) != found.get(aspect) and not is_listed:
                    yield (f"seed {seed}: {call}: {aspect} is {found.get(aspect)}, "
                           f"but MinIO's {wanted['status']} has {wanted.get(aspect)}")


def add_case(seeds):
    @case(f"seeds {seeds[0]} to {seeds[-1]} get MinIO's answers through two nodes, in both addressing styles")
    def _(context):
        # A node reads its own writes at once, so every other seed stays on one node and lets it cache for long.
        buckets = {f"seed-{seed}": Store(context.scratch).bucket_config(revalidate="5m" if seed % 2 else 0) for seed in seeds}
        clients = [s3(node) for node in start_nodes(context, 2, config={"objects": {"buckets": buckets}}).nodes]
        found = [line for seed in seeds for line in differences(seed, Store(context.scratch), clients[seed % 2:])]
        expect(not found, "\n  ".join([f"{len(found)} differences:", *found[:40]]))


for first in range(FIRST_SEED, LAST_SEED + 1, SEEDS_PER_CASE):
    add_case(range(first, min(first + SEEDS_PER_CASE, LAST_SEED + 1)))
