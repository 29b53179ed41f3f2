"""Mounts in directories that hang, that are private to a job, or that several nodes share."""

import concurrent.futures
import os
import shutil
import subprocess

from cases.publications.publish_users import start_with_users
from harness.clients.hub_clients import hashes_in, hashes_of, model_files
from harness.operations.commands import finish, restart, run, run_json, start
from harness.operations.hanging_fuse import HangingFuse
from harness.runner.cases import case, expect, expect_equal
from harness.runner.needs import needs_no_leak_check
from harness.runner.process import wait_for

from .mount import MODEL, WITHOUT_RIGHT_TO_MOUNT, mounts, start_with_model
from .mount_jobs import jobs, volumes


class View:
    """A process with a mount namespace in which the directory `private` is a new, empty one."""

    def __init__(self, context, name, private):
        own = context.scratch.dir(name)
        self.process = context.scratch.start(name, ["unshare", "--mount", "--propagation", "private", "sh", "-ec",
                                                    'mount --bind "$0" "$1"; exec sleep 240', own, private])
        self.root = f"/proc/{self.process.pid}/root"
        self.prefix = ("nsenter", "--mount", "--target", str(self.process.pid), *WITHOUT_RIGHT_TO_MOUNT)
        wait_for(lambda: os.path.samefile(self.root + private, own), 20, f"{name} has its own {private}")


@case("a hung file system holds up only its own mounts, and neither a stop nor a start")
def _(context):
    needs_no_leak_check()
    _, repo, (node,) = start_with_model(context)
    root = context.scratch.dir("n1", "models")
    fuse = HangingFuse(context.scratch, context.scratch.dir("n1", "models", "a home"))
    hung = [f"{fuse.path}/{number}" for number in range(6)]
    for number, directory in enumerate(hung):
        run(node, "mount", MODEL, directory, prefix=WITHOUT_RIGHT_TO_MOUNT if number % 2 else ())

    def use_other_directories():
        run(node, "mount", MODEL, f"{root}/bind")
        run(node, "mount", MODEL, f"{root}/link", prefix=WITHOUT_RIGHT_TO_MOUNT)
        run(node, "warm", MODEL, "--mount", f"{root}/warm")
        expect_equal(hashes_in(f"{root}/bind"), hashes_of(repo), "the files")
        run(node, "umount", f"{root}/bind")
        run(node, "umount", f"{root}/warm", "--nodes", "n1")
        os.remove(f"{root}/link")
        wait_for(lambda: set(mounts(node)) - {f"{fuse.path}/new"} == set(hung), 30, "only the hung mounts are left")

    with fuse.hanging():
        start(context, node, "umount", hung[0], "--nodes", "n1")
        wait_for(lambda: fuse.unanswered, 30, "waggled waits for the file system")
        use_other_directories()
        restart([node])
        waiting = start(context, node, "warm", MODEL, "--mount", f"{fuse.path}/new")
        use_other_directories()
    finish(waiting)
    subprocess.run(["rm", hung.pop()], check=True)
    for directory in (*hung, f"{fuse.path}/new"):
        run(node, "umount", directory)
    wait_for(lambda: not mounts(node) and not volumes(node), 30, "all volumes are released")


@case("jobs that mount at one path, each in a private /tmp, keep their files when another job unmounts")
def _(context):
    hub, repo, (node,) = start_with_model(context)
    tmp = context.scratch.dir("tmp")
    views, path = [View(context, f"job{number}", tmp) for number in range(3)], f"{tmp}/model"
    hub.hold_beyond(1)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        commands = [pool.submit(run_json, node, "mount", MODEL, path, prefix=view.prefix) for view in views[:2]]
        wait_for(lambda: jobs(node), 30, "the download runs")
        hub.release()
    ids = [command.result()["volume"] for command in commands]
    restart([node])
    ids.append(run_json(node, "mount", MODEL, path, prefix=views[2].prefix)["volume"])
    expect_equal([run_json(node, "mount", MODEL, path, prefix=view.prefix)["volume"] for view in views], ids,
                 "the volumes of repeated mounts")
    os.remove(views[1].root + path)
    run(node, "mount", MODEL, path, prefix=views[1].prefix)
    expect_equal(len(run_json(node, "mount")["mounts"]), 3, "the mounts after a deleted link was made again")
    for status in (0, 1):
        run(node, "umount", path, prefix=views[0].prefix, status=status)
        expect_equal([hashes_in(f"{view.root}{path}/") for view in views[1:]], [hashes_of(repo)] * 2, "the others' files")
    views[1].process.kill()
    run(node, "umount", path)  # as an epilog does
    expect_equal([mount["volume"] for mount in run_json(node, "mount")["mounts"]], ids[2:], "the mounts after a job was killed")
    run(node, "umount", path, prefix=views[2].prefix)
    expect_equal(volumes(node), [], "what is left")


@case("a user's repeated umount spares their job that runs with another group")
def _(context):
    hub, (node,), user, _ = start_with_users(context, 1)
    repo = hub.add("org/model", model_files())
    path, views = f"{user.home}/model", {group: View(context, f"job{group}", user.home) for group in (2000, 2001)}

    def in_job(group, *words):
        return ["nsenter", "--mount", "--target", str(views[group].process.pid),
                "setpriv", f"--reuid={user.uid}", f"--regid={group}", "--clear-groups", *words]

    def waggle(group, *words):
        command = in_job(group, f"{context.scratch.dir('bin')}/waggle", "--api", f"{node.home}/user.sock", *words)
        return subprocess.run(command, env={"PATH": os.defpath}, capture_output=True, timeout=60, check=False).returncode

    job = context.scratch.start("running-job", in_job(2001, "sleep", "240"))
    wait_for(lambda: os.stat(f"/proc/{job.pid}").st_uid == user.uid, 20, "the job runs")
    for group, view in views.items():
        os.chown(view.root + user.home, user.uid, group)
        expect_equal(waggle(group, "mount", MODEL, path), 0, "mount")
    expect_equal([waggle(2000, "umount", path) for _ in range(2)], [0, 1], "two umounts")
    expect_equal(hashes_in(f"{views[2001].root}{path}/"), hashes_of(repo), "the running job's files")


@case("in a shared home a node neither replaces nor removes another node's link, but does its own dead one")
def _(context):
    _, repo, (first, second) = start_with_model(context, 2)
    path, data_dir = f"{context.scratch.dir('home')}/model", first.config["node"]["data_dir"]
    elsewhere = View(context, "second-node", data_dir)
    run(first, "mount", MODEL, path, prefix=WITHOUT_RIGHT_TO_MOUNT)
    for words in (("mount", MODEL, path), ("mount", MODEL, path, "--replace"), ("umount", path)):
        problem = run(second, *words, prefix=elsewhere.prefix, status=1).stderr
        expect("another node" in problem and "local to each node" in problem, problem)
    expect_equal((hashes_in(path + "/"), volumes(second)), (hashes_of(repo), []), "the files, and the other node's volumes")
    os.remove(path)
    run(second, "mount", MODEL, path, prefix=elsewhere.prefix)
    run(second, "umount", path, prefix=elsewhere.prefix)
    run(first, "mount", MODEL, path, prefix=WITHOUT_RIGHT_TO_MOUNT)
    first.stop()
    shutil.rmtree(data_dir)
    first.start().wait_ready(30)
    run(first, "umount", path)
    expect(not os.path.lexists(path), "the link into an emptied data directory is left")
