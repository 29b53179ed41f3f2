"""Mounts of a waggled that sees neither the users' directories nor the boot id, or whose disk is noexec."""

import os
import pathlib
import subprocess
import uuid

from cases.publications.publish_users import NAME, start_with_users
from harness.nodes.cluster import program
from harness.operations.commands import run, run_json
from harness.operations.doctor import doctor, expect_diagnosis
from harness.operations.hanging_fuse import HangingFuse
from harness.operations.trees import write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

from .mount import MODEL, WITHOUT_RIGHT_TO_MOUNT, mounts, start_with_model
from .mount_places import View


def restart_without(context, node, *hidden, **variables):
    """Restarts the node in a mount namespace in which the directories `hidden` are empty."""
    node.stop()
    script = "".join(f"mount -t tmpfs hidden '{directory}'; " for directory in hidden) + 'exec "$0" --config "$1"'
    node.process = context.scratch.start(
        node.name, ["unshare", "--mount", "sh", "-ec", script, program("waggled"), node.config_path], env=variables)
    node.wait_ready(30)


def mount_on(context, directory, *words):
    subprocess.run(["mount", *words, directory], check=True)
    context.scratch.defer(lambda: subprocess.run(["umount", "--lazy", directory], check=False, capture_output=True))
    return directory


@case("links that were deleted where waggled cannot see them do not fill their user's quota")
def _(context):
    _, (node,), alice, bob = start_with_users(context, 1, {"cache": {"max_user_bytes": "3500KiB"}})
    restart_without(context, node, alice.home, bob.home)
    source = context.scratch.dir("source")
    bob.run(node, "publish", write_tree(source, {"file": b"of bob"}), "waggle://bob/env")
    bob.run(node, "mount", "waggle://bob/env", "env")
    for job in range(5):
        alice.run(node, "publish", write_tree(source, {"file": os.urandom(MIB)}), NAME)
        alice.run(node, "mount", NAME, f"env-{job}")
        os.remove(f"{alice.home}/env-{job}")
    alice.run(node, "rm", NAME)
    expect_equal(list(mounts(node)), [f"{bob.home}/env"], "the mounts")


@case("a command ends a deleted link, but none that is private to a job, renamed, mounted again or on a hung disk")
def _(context):
    _, _, (node,) = start_with_model(context)
    tmp = context.scratch.dir("tmp")
    restart_without(context, node, tmp)
    job = View(context, "job", tmp)
    fuse = HangingFuse(context.scratch, context.scratch.dir("tmp", "slow"))
    run(node, "mount", MODEL, f"{tmp}/private", prefix=job.prefix)
    live = [f"{tmp}/{name}" for name in ("plain", "renamed", "parent/link", "in-container", "slow/link")]
    for path in (*live, f"{tmp}/deleted"):
        run(node, "mount", MODEL, path, prefix=WITHOUT_RIGHT_TO_MOUNT)
    mount_on(context, context.scratch.dir("container"), "--bind", f"{tmp}/in-container")
    for name in ("renamed", "parent"):
        os.rename(f"{tmp}/{name}", f"{tmp}/{name}-2")
    for name in ("deleted", "in-container"):
        os.remove(f"{tmp}/{name}")
    expect_equal(len(run_json(node, "mount", prefix=job.prefix)["mounts"]), len(live) + 2, "the mounts that the job lists")
    job.process.kill()  # its directory stays, as between two steps
    with fuse.hanging():
        wait_for(lambda: f"{tmp}/deleted" not in mounts(node), 20, "the deleted link's mount ends")
    expect_equal(set(mounts(node)), {*live, f"{tmp}/private"}, "the mounts")


@case("a command spares the link that another one's --replace has announced but not yet made")
def _(context):
    hub, (node,), alice, _ = start_with_users(context, 1)
    restart_without(context, node, alice.home)
    ids = []
    for name in ("old", "new"):
        hub.add(f"org/{name}", {"file": name.encode()})
        ids.append(alice.json(node, "mount", f"hf:org/{name}", "model")["volume"])
        os.rename(f"{alice.home}/model", f"{alice.home}/{name}")
    os.rename(f"{alice.home}/old", f"{alice.home}/model")
    os.remove(f"{alice.home}/new")
    for kind, kept in (("detaching", ids), ("link", ids[:1])):
        expect_equal(alice.status_of(node, "POST", f"mounts?volume={ids[0]}&kind={kind}"), 200, kind)
        expect_equal({mount["volume"] for mount in alice.json(node, "mount")["mounts"]}, set(kept), f"the volumes: {kind}")


@case("with the boot id from the unit, a reboot ends bind mounts and links on a tmpfs, and a restart ends none")
def _(context):
    _, _, (node,) = start_with_model(context)
    home, random = context.scratch.dir("home"), "/proc/sys/kernel/random"
    tmp = mount_on(context, context.scratch.dir("tmp"), "-t", "tmpfs", "tmp")
    restart_without(context, node, home, tmp)
    run(node, "mount", MODEL, f"{home}/bind")
    for directory in (home, tmp):
        run(node, "mount", MODEL, f"{directory}/link", prefix=WITHOUT_RIGHT_TO_MOUNT)
    for same in (uuid.UUID(pathlib.Path(random, "boot_id").read_text().strip()).hex, "malformed"):
        restart_without(context, node, home, tmp, random, BOOT_ID=same)
        expect_equal(len(mounts(node)), 3, f"the mounts after a restart with the id {same}")
    subprocess.run(["umount", f"{home}/bind", tmp], check=True)
    restart_without(context, node, home, tmp, random, BOOT_ID=uuid.uuid4().hex)
    is_on_disk = subprocess.check_output(["stat", "-fc", "%T", home]) != b"tmpfs\n"
    expect_equal(list(mounts(node)), [f"{home}/link"] if is_on_disk else [], "the mounts after a reboot")


@case("mount and doctor warn of a data directory on a noexec file system")
def _(context):
    _, _, (node,) = start_with_model(context)
    data_dir, place = node.config["node"]["data_dir"], context.scratch.dir("place")
    expect("noexec" not in run(node, "mount", MODEL, f"{place}/before").stderr, "a warning without a cause")
    expect("data_dir" not in doctor(context, node)[1], "a finding without a cause")
    run(node, "umount", f"{place}/before")
    node.stop()
    mount_on(context, data_dir, "--bind", "-o", "noexec", data_dir)
    node.start().wait_ready(30)
    for kind, prefix in (("bind", ()), ("link", WITHOUT_RIGHT_TO_MOUNT)):
        expect("noexec file system" in run(node, "mount", MODEL, f"{place}/{kind}", prefix=prefix).stderr, f"no warning: {kind}")
        run(node, "umount", f"{place}/{kind}")
    expect_diagnosis(doctor(context, node)[1], "data_dir", "warn", [data_dir, "noexec"], ["node.data_dir"])
