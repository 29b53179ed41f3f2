"""Aborted and abandoned uploads are freed, and operations that race end as if one had come first."""

import concurrent.futures
import os
import time

from harness.buckets.machine_faults import DAY, FaultyMachine
from harness.buckets.replicas import (
    TIMEOUT,
    Upload,
    blob_files,
    client,
    collect_garbage,
    create_bucket,
    expect_readable,
    expect_success,
    held,
    insist,
    open_uploads,
    start_bucket,
    succeeded,
    wait_agreed,
    wait_replicated,
    with_good_copy,
)
from harness.clients.s3_client import path_of
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal, long_case
from harness.runner.process import wait_for
from harness.servers.objects import LOCAL, idle_nodes

SLOW_COPIES = {"transfer": {"max_download": "1MiB"}}
PUT_OR_DELETE_FIRST = ((200, 409), (404, 204))


def expect_one_of(answers, allowed, what):
    statuses = tuple(answer.status for answer in answers)
    expect(statuses in allowed, f"the statuses of {what}: {statuses}, with {[answer.body[:300] for answer in answers]}")


def wait_only_stored(nodes, contents):
    """Waits until nothing else is protected, and gc has freed the rest."""
    wait_for(lambda: held(nodes) == 2 * len(contents), TIMEOUT, f"the nodes protect only {len(contents)} objects", every=0.1)

    def is_freed():
        collect_garbage(nodes)
        return all(len(blob_files(node)) == len(contents) for node in nodes)

    wait_for(is_freed, TIMEOUT, "gc frees all other files", every=0.2)
    wait_replicated(nodes, contents)


def wait_received(node, content):
    """From then on the write waits for the copy on the other node."""
    wait_for(lambda: with_good_copy([node], content), TIMEOUT, f"{node.name} has received the body", every=0.005)


@case("parts that are being copied while their upload is aborted are freed")
def _(context):
    nodes = start_bucket(context, 2, SLOW_COPIES).nodes
    uploads = {node: Upload(nodes[0], f"aborted-through-{node.name}") for node in nodes}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for node, upload in uploads.items():
            expect_success(upload.put_part(nodes[0], 1, os.urandom(5000)), "the first part")
            part = os.urandom(MIB)
            pool.submit(upload.put_part, nodes[0], 2, part)
            wait_received(nodes[0], part)
            expect_success(upload.abort(node), "the abort")
    expect_equal([open_uploads(node) for node in nodes], [[], []], "the unfinished uploads")
    wait_only_stored(nodes, {})


@long_case("an upload without a new part for a week is aborted, and an older one with a recent part is not")
def _(context):
    nodes = idle_nodes(context, 2).nodes
    machines = [FaultyMachine(node) for node in nodes]
    create_bucket([machine.start() for machine in machines])
    abandoned, active, part = Upload(nodes[0], "abandoned"), Upload(nodes[0], "active"), os.urandom(5000)
    expect_success(abandoned.put_part(nodes[0], 1, os.urandom(MIB)), "the part of the abandoned upload")
    for machine in machines:
        machine.set_clock(5 * DAY)
    expect_success(active.put_part(nodes[1], 1, part), "the part of the active upload")
    for machine in machines:
        machine.set_clock(8 * DAY)
    wait_for(lambda: all("abandoned" not in open_uploads(node) for node in nodes), TIMEOUT, "the upload expires", every=0.1)
    expect_equal(abandoned.put_part(nodes[1], 2, b"late").status, 404, "the status of a late part")
    expect_success(active.complete(nodes[0]), "completing the active upload")
    wait_only_stored(nodes, {"active": part})


@long_case("objects.upload_expiry counts from the last part")
def _(context):
    nodes = start_bucket(context, 2, {"objects": {"upload_expiry": "8s"}}).nodes
    upload = Upload(nodes[0], "key")
    for number in range(1, 26):
        expect_success(upload.put_part(nodes[number % 2], number, os.urandom(5000)), f"part {number}")
        time.sleep(1)
    wait_for(lambda: not any(map(open_uploads, nodes)), TIMEOUT, "the upload expires", every=0.1)
    wait_only_stored(nodes, {})


@case("of a Complete and an Abort that race exactly one succeeds, and the object is whole or absent accordingly")
def _(context):
    nodes = start_bucket(context, 2).nodes
    completed = {}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for number in range(12):
            upload, part = Upload(nodes[0], f"key-{number}"), os.urandom(5000)
            expect_success(upload.put_part(nodes[0], 1, part), "the part")
            steps = [(upload.complete, nodes[0]), (upload.abort, nodes[number % 3 > 0])]
            racing = {step: pool.submit(step, node) for step, node in (steps if number % 2 else reversed(steps))}
            complete, abort = racing[upload.complete].result(), racing[upload.abort].result()
            expect_one_of((complete, abort), ((200, 404), (404, 204)), "Complete and Abort")
            if succeeded(complete):
                completed[upload.key] = part
    expect_equal(sorted(wait_agreed(nodes)), sorted(completed), "the objects")
    wait_for(lambda: not any(map(open_uploads, nodes)), TIMEOUT, "no upload is left")
    wait_only_stored(nodes, completed)
    expect_readable(nodes[1], completed)


@case("of a PUT that is being copied and a DeleteBucket on another node only one succeeds")
def _(context):
    nodes = start_bucket(context, 2, SLOW_COPIES).nodes
    content = os.urandom(2 * MIB)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writing = pool.submit(client(nodes[0]).request, "PUT", path_of(LOCAL, "key"), body=content)
        wait_received(nodes[0], content)
        deleted = client(nodes[1]).request("DELETE", path_of(LOCAL))
    expect_one_of((writing.result(), deleted), PUT_OR_DELETE_FIRST, "PUT and DeleteBucket")
    contents = {} if succeeded(deleted) else {"key": content}
    create_bucket(nodes)
    expect_equal(sorted(wait_agreed(nodes)), sorted(contents), "the objects after the bucket was created again")
    wait_only_stored(nodes, contents)


@case("a PUT that races DeleteBucket on another node can be read if it succeeded, and leaves nothing otherwise")
def _(context):
    nodes = start_bucket(context, 2).nodes
    stored = {}
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for number in range(12):
            bucket, content = f"bucket-{number}", os.urandom(5000)
            create_bucket(nodes, bucket)
            writing = pool.submit(client(nodes[0]).request, "PUT", path_of(bucket, "key"), body=content)
            time.sleep(1.5**number / 2000)  # the deletion meets each phase of the PUT
            deleted = client(nodes[1]).request("DELETE", path_of(bucket))
            expect_one_of((writing.result(), deleted), PUT_OR_DELETE_FIRST, "PUT and DeleteBucket")
            if succeeded(writing.result()):
                stored[bucket] = content
    for bucket, content in stored.items():
        for node in nodes:
            wait_for(lambda node=node, bucket=bucket: client(node).head(bucket, "key").status == 200, TIMEOUT,
                     f"{node.name} has the acknowledged object in {bucket}", every=0.1)
            expect(insist(node, "GET", "key", bucket=bucket).body == content, f"{bucket} has other content")
    wait_only_stored(nodes, stored)
