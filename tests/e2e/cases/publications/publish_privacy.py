"""What other users can read after a version was made private, removed, or followed by one with fewer files."""

import concurrent.futures
import os
import pathlib

from harness.clients.basic import HOST, http_get
from harness.operations.commands import cached, restart, run
from harness.operations.trees import change_values, describe_tree, write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

from ..volumes.mount_jobs import jobs
from .publish_names import step, wait_members
from .publish_users import NAME, start_with_users

TOKEN = b"the-secret-token"


def by_digest(node, digest):
    """What a caller on the mirror port gets, or None."""
    answer = http_get(f"{node.mirror}/v2/any/blobs/sha256:{digest}?ns={HOST}")
    return answer.body if answer.status == 200 else None


def stream_of(user, node, name=NAME):
    return user.execute("curl", "-s", "--unix-socket", f"{node.home}/user.sock",
                        f"http://localhost/api/v1/publications?what={name}").stdout.encode()


def expect_no_token(user, node):
    expect(TOKEN not in stream_of(user, node), f"{node.name}: the stream of get has the token")
    expect(all(TOKEN not in (by_digest(node, digest) or b"") for digest in cached(node)), f"{node.name}: a port serves the token")
    expect_equal(user.execute("grep", "-rls", TOKEN.decode(), node.config["node"]["data_dir"]).stdout, "", "open files")


def withdraw(user, node, source):
    """Publishes the same files as private. With other times they get another manifest."""
    os.utime(f"{source}/weights", (10**9, 10**9))
    return user.json(node, "publish", source, NAME)["version"]


for sequel in ("rm", "20 further versions"):
    for is_away in (False, True):
        @case(f"a version that was made private stays closed after {sequel}{', on a node that was away' * is_away}")
        def _(context, sequel=sequel, is_away=is_away):
            _, nodes, alice, bob = start_with_users(context, 2)
            (first, second), source = nodes, step(context)
            digest = describe_tree(source)["weights"][0]
            alice.run(first, "publish", source, NAME, "--public")
            bob.run(second, "mount", NAME, "mount")
            if is_away:
                second.stop()
                wait_members([first])
            version = withdraw(alice, first, source)
            if sequel == "rm":
                alice.run(first, "rm", f"{NAME}@{version}")
            for _ in range(20 * (sequel != "rm")):
                alice.run(first, "publish", step(context, 9), NAME)
            for _ in range(2):
                restart(nodes)
                run(second, "warm", f"{NAME}@{version}")  # which waits for the records
                wait_for(lambda: bob.execute("test", "-r", "mount/weights").returncode != 0, 20, "the mount is closed", 0.2)
                bob.run(second, "get", f"{NAME}@{version}", status=1)
                expect_equal([by_digest(node, digest) for node in nodes], [None, None], "the file by its digest")


@case("a file that only a removed version had is in no stream, blob or open file, although its bundle lives on")
def _(context):
    _, nodes, alice, bob = start_with_users(context, 2)
    source = write_tree(context.scratch.dir("source"), {".env": TOKEN, "config": os.urandom(3000)})
    first = alice.json(nodes[0], "publish", source, NAME, "--public")["version"]
    expect(TOKEN in stream_of(bob, nodes[0]), "the first version lacks the token")
    alice.run(nodes[0], "publish", source, NAME, "--public", "--exclude", ".env")
    alice.run(nodes[0], "rm", "--all", f"{NAME}@{first}")
    os.remove(f"{source}/.env")
    for node in nodes:
        bob.run(node, "get", NAME, "-o", node.name)
        expect_equal(describe_tree(f"{bob.home}/{node.name}"), describe_tree(source), "the files")
        expect_no_token(bob, node)


@case("a large file closes with its last public version, also where it was only read by its digest; a delta is never open")
def _(context):
    _, nodes, alice, _ = start_with_users(context, 2)
    source = write_tree(context.scratch.dir("source"), {"weights": os.urandom(4 * MIB)})
    alice.run(nodes[0], "publish", source, NAME, "--public")
    old_blobs, before = cached(nodes[0]), pathlib.Path(source, "weights").read_bytes()
    change_values(f"{source}/weights", 0.001)
    public = alice.json(nodes[0], "publish", source, NAME, "--public")["version"]
    digest, content = describe_tree(source)["weights"][0], pathlib.Path(source, "weights").read_bytes()
    served = [by_digest(nodes[0], blob) for blob in cached(nodes[0]) - old_blobs]
    expect_equal((len(served), served.count(None)), (3, 1), "of the file, the manifest and the delta, the closed ones")
    expect(content != before and wait_for(lambda: by_digest(nodes[1], digest), 20, "the file") == content, "the file")
    alice.run(nodes[0], "publish", write_tree(source, {"notes": b"private"}), NAME)
    alice.run(nodes[0], "rm", "--all", f"{NAME}@{public}")
    wait_for(lambda: all(by_digest(node, digest) is None for node in nodes), 20, "the file is closed", 0.3)


for sequel in ("made private", "removed"):
    @case(f"a running get ends when its version is {sequel}")
    def _(context, sequel=sequel):
        _, (first, second), alice, bob = start_with_users(context, 2, {"transfer": {"max_upload": MIB}})
        source = step(context, 64 * MIB)
        alice.run(first, "publish", source, NAME, "--public")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            get = pool.submit(bob.run, second, "get", NAME, "-o", "copy", status=1)
            wait_for(lambda: any(job["have_bytes"] > 0 for job in jobs(second)), 20, "the copy has begun")
            if sequel == "removed":
                alice.run(first, "rm", "--all", NAME)
            else:
                withdraw(alice, first, source)
            problem = get.result().stderr
        expect(("removed" if sequel == "removed" else "not public") in problem, problem)
