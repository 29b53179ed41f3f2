"""Host names for virtual-hosted requests, and real S3 clients that use them."""

import os
import subprocess

from ..clients.s3_client import quote
from ..runner.cases import expect_equal
from ..runner.needs import needs_mounts
from ..servers.objects import NODE_KEYS, write_private


def use_hosts(scratch, hosts):
    """Programs that `scratch` or run_client() start from now on resolve `hosts` {name: address} and nothing else; needs root."""
    needs_mounts()
    lines = "".join(f"{address} {name}\n" for name, address in hosts.items())
    mounts = [f"mount --bind {write_private(os.path.join(scratch.dir('hosts'), name), text)} /etc/{name}"
              for name, text in (("hosts", lines), ("nsswitch.conf", "hosts: files\n"))]
    scratch.prefix = ["unshare", "--mount", "--propagation", "private", "sh", "-ec", "; ".join([*mounts, 'exec "$@"']), "sh"]


def run_client(scratch, *words):
    """The output of a client that has to succeed. It gets NODE_KEYS and a region, and no other setting."""
    done = subprocess.run([*scratch.prefix, *words], capture_output=True, text=True, timeout=200, check=False, env={
        "PATH": os.environ["PATH"], "HOME": scratch.dir("client-home"), "LC_ALL": "C.UTF-8", "AWS_REGION": "us-east-1",
        "AWS_EC2_METADATA_DISABLED": "true", "AWS_ACCESS_KEY_ID": NODE_KEYS.access, "AWS_SECRET_ACCESS_KEY": NODE_KEYS.secret})
    expect_equal(done.returncode, 0, f"{' '.join(words):.300}: {done.stderr[-2000:]}")
    return done.stdout


def hosted(client, host, method, key="", query=None, headers=None, body=None):
    """A request to the client's address with `host` as its Host, and only the key in its path."""
    return client.request(method, "/" + quote(key, "/"), query, {"Host": host, **(headers or {})}, body)
