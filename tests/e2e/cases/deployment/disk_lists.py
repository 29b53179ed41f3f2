"""How the chart and the Ansible role take cache.disks. Their real commands run in a scratch root; with a kubelet: tests/kube."""

import json
import os
import re
import subprocess
from typing import Any

from harness.deployment.chart import render
from harness.deployment.packages import package_case
from harness.runner.cases import Context, Skip, case, expect, expect_equal

from .managed_clusters import rendered
from .uninstall import CACHE, DATA, OBJECTS, POD_USER, Root, container, play

TWO = ["/mnt/a/waggle", "/mnt/b/waggle"]
DROP_IN = "/etc/systemd/system/waggled.service.d/disks.conf"


def pods(disks: list[str], **values: Any) -> str:
    [text] = rendered("DaemonSet", {"cache": {"disks": disks}, **values})
    return text


def listed(text: str) -> list[str]:
    return re.findall(r'WAGGLE_CACHE_DISKS, value: "(.*)"', text)


def mount_disk(context: Context, root: Root, place: str, options: str = "rw") -> None:
    path = root.path(place)
    path.mkdir(parents=True, exist_ok=True)
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"mode=755,{options}", "disk", path], check=True)
    context.scratch.defer(subprocess.run, ["umount", "--lazy", path])


def pod_root(context: Context, files: tuple[str, ...]) -> Root:
    """Has the image's busybox in place of the usual programs."""
    if not os.path.exists("/usr/bin/busybox"):
        raise Skip("needs busybox")
    root = Root(context.scratch, files, f"{DATA}/data")
    for name in ("sh", "cat", "chmod", "find", "grep", "id", "ls", "mkdir", "rm", "rmdir", "stat"):
        root.path(f"/opt/bin/{name}").symlink_to("/usr/bin/busybox")
    return root


def as_user(user: int) -> list[str]:
    return ["setpriv", f"--reuid={user}", f"--regid={POD_USER}", "--clear-groups", "--bounding-set=-all", "env"]


@case("the chart gives waggled and the CSI driver the directory above each disk, under the node's path")
def _(_context: Context) -> None:
    for disks, mounts in ((TWO, ["/mnt"]), (["/mnt/disks/0/waggle", "/mnt/waggle"], ["/mnt"]),
                          (["/data0/waggle", "/var/lib/d/waggle", "/var/mnt/a/waggle"], ["/data0", "/var/lib/d", "/var/mnt"])):
        text = pods(disks, csi={"enabled": True})
        expect_equal(listed(text), [",".join(disks)], "waggled's list")
        expect_equal(re.findall(r'name: disks-\d\n +hostPath: \{ path: "(.*)" \}', text), mounts, "the volumes")
        for name, rest in (("disks", ""), ("csi", ", readOnly: true"), ("waggled", "")):
            own = re.search(rf"^        - name: {name}\n(?: {{10}}.*\n)+", text, re.M)[0]
            expect_equal(re.findall(rf'mountPath: "(.*)", mountPropagation: HostToContainer{rest} \}}', own), mounts, name)
    expect_equal(pods(TWO, warmDirectories=["/mnt"]).count('mountPath: "/mnt" }'), 0, "second mounts at one path")
    text = pods([], cache={"hostPath": "/srv/state", "disks": ["/srv/state/data/"]})
    expect(listed(text) == [f"{DATA}/data"] and "name: disks" not in text, f"the data directory as a disk: {text}")
    roles = {"a": {"cache": {"disks": TWO[:1]}}, "b": {"cache": {"disks": []}}}
    expect_equal([listed(text) for text in rendered("DaemonSet", {"cache": {"disks": TWO}, "roles": roles})],
                 [[",".join(TWO)], TWO[:1], []], "the lists of the common nodes and of each role")
    for values in ({}, {"cleanUp": True}):
        # `helm upgrade --reuse-values` from an older chart has no cache.disks.
        text = pods([], **values)
        expect("disks" not in text.lower() and text == pods([], cache={"disks": None}, **values), f"without disks: {text}")


@case("the chart names what is wrong with a list of disks")
def _(_context: Context) -> None:
    for cache, words in (({"disks": "/mnt/a/waggle"}, "disks"), ({"disks": ["mnt/a"]}, "not an absolute path"),
                         ({"disks": ["/mnt/a/w", "/mnt//a/w/"]}, "listed twice"), ({"disks": ["/mnt/a/w", "/mnt/a"]}, "nested"),
                         ({"disks": ["/mnt/a", "/mnt/a/w"]}, "nested"), ({"disks": ["/mnt/a,b/w"]}, "only letters"),
                         ({"disks": ["/data0"]}, "/data0/waggle"), ({"disks": [DATA]}, f"list {DATA}/data"),
                         ({"disks": ["/usr/local/a/w"]}, "needs for itself"), ({"disks": TWO, "type": "claim"}, "hostPath")):
        for values in ({"cache": cache}, {"roles": {"a": {"cache": cache}}}):
            code, _, complaint = render(values)
            expect(code != 0 and words in complaint, f"{values} gave {code}: {complaint}")


@case("the chart's set-up gives waggled a directory on each working disk, and writes nothing where none is mounted")
def _(context: Context) -> None:
    root = pod_root(context, CACHE)
    good, bad = ["/mnt/a/waggle", "/mnt/whole", "/data0/waggle"], ["/mnt/ro/waggle", "/mnt/off/waggle", "/mnt/none/waggle"]
    for place, options in (("/mnt/a", "rw"), ("/mnt/whole", "rw"), ("/data0", "rw"), ("/mnt/ro", "ro"), ("/mnt/used", "rw")):
        mount_disk(context, root, place, options)
    root.write("/mnt/used/file", "")
    for place in ("/mnt/off", "/mnt/bare", "/mnt/whole/lost+found"):
        root.path(place).mkdir()
    for _ in range(2):
        root.run(*as_user(0), *container(pods([*bad, "/mnt/bare", "/mnt/used", *good]), "disks"))
        root.run(*as_user(POD_USER), "touch", *(f"{disk}/waggle-disk" for disk in good))
    expect_equal([disk for disk in bad if root.path(disk).exists()], [], "directories without a working disk")
    expect_equal([root.path(place).stat().st_gid for place in ("/mnt/bare", "/mnt/used")], [0, 0], "groups of other directories")


@case("the clean-up pod empties the disks with the data directory, and names one that is missing")
def _(context: Context) -> None:
    text = pods([*TWO, "/mnt/off/waggle"], cleanUp=True)
    for files in (CACHE, OBJECTS):
        root = pod_root(context, files)
        root.path("/parent").symlink_to("var/lib")
        root.path("/report").mkdir()
        for disk in TWO:
            for name in ("waggle-disk", "blobs/aa", "volumes/1/tree/file"):
                root.write(f"{disk}/{name}", "")
            root.path(f"{disk}/volumes/1/tree").chmod(0o555)
        root.run("chown", "-R", f"{POD_USER}:{POD_USER}", f"{DATA}/data", "/report", *TWO)
        root.write(f"{TWO[1]}/foreign", "")
        root.run(*as_user(POD_USER), *container(text, "cache"))
        root.run(*container(text, "directories"))
        if files == OBJECTS:
            expect(all(root.path(f"{disk}/blobs/aa").exists() for disk in TWO), "replicas were deleted")
        else:
            expect_equal((root.path(TWO[0]).exists(), os.listdir(root.path(TWO[1])), root.path(DATA).exists()),
                         (False, ["foreign"], False), "what is left")
            expect_equal(re.findall(r"kept ([\w/]+)", root.path("/report/kept").read_text()), ["/mnt/off/waggle"], "the report")


@package_case("Ansible prepares the working disks of a list, writes the key and the drop-in, and takes both back")
def _(context: Context) -> None:
    root = Root(context.scratch, CACHE)
    for place, options in (("/mnt/a", "rw"), ("/data0", "rw"), ("/mnt/ro", "ro")):
        mount_disk(context, root, place, options)
    root.path("/mnt/off").mkdir()
    root.write("/tmp/cluster.key", "the key")
    root.write("/opt/bin/waggled", "#!/bin/sh\n", 0o755)
    root.write("/opt/bin/systemctl", '#!/bin/sh\nprintf "LoadState=loaded\\nActiveState=active\\n"\n', 0o755)
    root.write("/tmp/ansible/configure.yml", json.dumps([{"hosts": "waggle", "gather_facts": False, "tasks": [
        {"ansible.builtin.include_role": {"name": "waggle", "tasks_from": "configure"}}]}]))
    disks = ["/mnt/a/waggle", "/data0/waggle/", "/mnt/ro/waggle", "/mnt/off/waggle", DATA]
    settings = {"waggle_cache_disks": disks, "waggle_settings": {"cache": {"max_bytes": "80%"}}}
    expect("/mnt/off/waggle was not prepared" in play(root, "configure.yml", **settings), "the report")
    expect_equal([root.path(disk).exists() and root.path(disk).stat().st_uid for disk in disks[:4]], [990, 990, False, False],
                 "the owners")
    config = root.path("/etc/waggle/waggle.yaml")
    expect("cache:\n  disks:\n" + "".join(f"  - {disk}\n" for disk in disks) + "  max_bytes: 80%\n" in config.read_text(),
           config.read_text())
    expect_equal(root.path(DROP_IN).read_text().partition("[Service]\n")[2], "ReadWritePaths=-/mnt\nReadWritePaths=-/data0\n",
                 "the drop-in")
    expect("changed=0" in play(root, "configure.yml", **settings), "the second run changed something")
    expect("absolute paths" in play(root, "configure.yml", code=2, waggle_cache_disks=["mnt/a"]), "the reason")
    play(root, "configure.yml")
    expect("disks" not in config.read_text() and not root.path(DROP_IN).exists(), "the list is left")
