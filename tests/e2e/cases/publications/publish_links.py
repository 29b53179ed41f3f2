"""`waggle publish` of trees with links that leave them."""

import os

from harness.operations.commands import run, run_json
from harness.operations.trees import describe_tree, write_tree
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal

from .publish import NAME, mounted
from .publish_users import start_with_users


def make_links(root, links):
    for name, target in links.items():
        os.symlink(target, f"{root}/{name}")


@case("relative links to files outside become files; --public spares private ones; --links keeps or follows all")
def _(context):
    _, (node,), _, _ = start_with_users(context, 1)
    root = write_tree(context.scratch.dir("cache"), {"blobs/large": os.urandom(MIB), "secret": b"1", "closed/file": b"2",
                                                     "tree/sub/own": b"3", "extra": b"4"})
    for name, mode in (("", 0o755), ("blobs", 0o755), ("blobs/large", 0o755), ("secret", 0o600), ("closed", 0o700)):
        os.chmod(f"{root}/{name}", mode)
    source, outside = f"{root}/tree", describe_tree(root)
    make_links(source, {"sub/weights": "../../blobs/large", "secret": "../secret", "hidden": "../closed/file",
                        "folder": "../blobs", "through": "folder/large", "absolute": f"{root}/extra", "inner": "sub/weights"})
    make_links(root, {"blobs/twin": "large", "blobs/up": "../extra"})
    kept = describe_tree(source)
    public = {**kept, "sub/weights": outside["blobs/large"], "through": outside["blobs/large"]}
    default = {**public, "secret": outside["secret"], "hidden": outside["closed/file"]}
    followed = {**default, "absolute": outside["extra"], "folder": ("directory",), "folder/large": outside["blobs/large"],
                "folder/twin": ("link", "large"), "folder/up": outside["extra"]}
    for options, wanted, lines in (
            ((), default, ["followed 4 links", "warning: kept 1 link out of the tree ('folder')"]),
            (("--public",), public, ["followed 2 links", "warning: kept 2 links out of the tree ('hidden', 'secret')", "folder"]),
            (("--links", "keep"), kept, ["add --public"]), (("--links", "follow"), followed, ["followed 7 links"])):
        told = run(node, "publish", source, NAME, *options).stderr.splitlines()
        expect_equal(mounted(context, node), wanted, f"the files with {options}")
        expect(all(map(str.__contains__, told, lines, strict=True)), f"{options}: {told}")
    for target, cause in (("../nowhere", "No such file"), ("..", "loop"), ("/", "loop"), ("../tree/bad", "symbolic links")):
        make_links(source, {"bad": target})
        expect("'bad'" in run_json(node, "publish", source, NAME)["warning"] or target == "/", f"no warning of {target}")
        problem = run(node, "publish", source, NAME, "--links", "follow", status=1).stderr
        expect("/bad'" in problem and cause in problem, problem)
        os.unlink(f"{source}/bad")
    run(node, "publish", source, NAME, "--links", "all", status=2)
    expect("keep follow" in run(node, "completion", "bash").stdout, "the completion lacks the choices")


@case("a folder without files gives a warning, and a path through a file no advice to move that")
def _(context):
    _, (node,), _, _ = start_with_users(context, 1)
    source = context.scratch.dir("source")
    expect("has no files" in run(node, "publish", source, NAME).stderr, "no warning")
    problem = run(node, "publish", write_tree(source, {"file": b""}) + "/file/x", NAME, status=1).stderr
    expect("Not a directory" in problem and "move" not in problem, problem)
