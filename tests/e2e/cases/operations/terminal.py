"""`waggle top`, `events`, `status` and the progress bars: in a real terminal, and into pipes."""

import json
import os
import pathlib
import re
import subprocess

from harness.mocks.hub_content import Lfs
from harness.mocks.mock_hub import MockHub
from harness.mocks.mock_registry import MockRegistry, Response
from harness.nodes.cluster import program
from harness.operations.terminal import Terminal
from harness.origins.image import MIB
from harness.runner.cases import case, expect, expect_equal
from harness.runner.process import wait_for

CONTROL = re.compile("[\x00-\x09\x0b-\x1f\x7f-\x9f]")
SCREEN_MODES = ("alternate_on", "cursor_flag", "wrap_flag")


class Piped:
    """A running `waggle` whose outputs are pipes."""

    def __init__(self, context, api, *words):
        self.process = subprocess.Popen([program("waggle"), "--api", api, *words], env={"HOME": context.scratch.dir("home")},
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        context.scratch.defer(self.process.wait)
        context.scratch.defer(self.process.kill)
        self._read = {"stdout": b"", "stderr": b""}
        for name in self._read:
            os.set_blocking(getattr(self.process, name).fileno(), False)

    def text(self, name="stdout"):
        """The whole lines so far, which must be plain."""
        self._read[name] += getattr(self.process, name).read() or b""
        text = self._read[name].rpartition(b"\n")[0].decode()
        expect(not CONTROL.search(text), f"a control character in {name}: {text!r}")
        return text

    def wait_for(self, text, name="stdout"):
        wait_for(lambda: text in self.text(name), 20, f"{text!r} in the {name} of {self.process.args}")

    def finish(self, code=0):
        expect_equal(self.process.wait(20), code, f"{self.process.args}: {self.text('stderr')}")
        return self.text()


def terminal_for(context, node):
    return Terminal(context.scratch, WAGGLE_API=node.socket,
                    PATH=os.path.dirname(program("waggle")) + os.pathsep + os.environ["PATH"])


def stalled_model(hub, name):
    """A model of 4 MiB of which the Hub sends half, until hub.release()."""
    hub.add(name, {"weights": Lfs(os.urandom(4 * MIB))})
    hub.hold_beyond(2 * MIB)
    return "hf:" + name


@case("top follows a download, the window and a restart, and gives the terminal back")
def _(context):
    hub = MockHub(context.scratch)
    node = context.cluster(hub, 2, hub.config()).nodes[0]
    terminal = terminal_for(context, node)
    terminal.press("stty -g >before", "Enter")
    terminal.run("waggle", "top", "--interval", "100ms")
    terminal.wait_for("2 alive", "n2", "TRANSFERS  none", "q: quit")
    expect_equal(terminal.state(*SCREEN_MODES), ["1", "0", "0"], "the terminal's modes")
    expect("\x1b[33m" in terminal.screen(colors=True), "no colors")

    events = Piped(context, node.socket, "--json", "events", "--tail", "100")
    lines = Piped(context, node.ops, "top", "--interval", "100ms")
    download = Piped(context, node.socket, "get", stalled_model(hub, "org/model"))
    screen = terminal.wait_for("hf:org/model/weights", " 50% ", "4.0 MiB")
    expect(re.search(r"weights .* u+\.+$", screen, re.M), f"no chunk map:\n{screen}")
    lines.wait_for("uuuuuuuuuu..........")
    sample = json.loads(Piped(context, node.socket, "--json", "top", "--once").finish())
    expect_equal([(item["name"], item["have_bytes"]) for item in sample["transfers"]],
                 [("hf:org/model/weights", 2 * MIB)], "transfers")
    lines.process.stdout.close()
    expect_equal((lines.process.wait(20), lines.text("stderr")), (0, ""), "top after its pipe closed")
    hub.release()
    download.finish()
    terminal.wait_for("TRANSFERS  none", "upstream  0 B/s         4.0 MiB", "hf:org/model/weights")
    events.wait_for('"download_completed"')

    Piped(context, node.socket, "get", "hf:org/model", "-o", context.scratch.dir("again"), "--data-dir", "/").finish()
    terminal.wait_for("4.0 MiB of upstream traffic (50% of 8.0 MiB)")
    node.waggle("pause")
    status = node.waggle("status").stdout
    for line in ("sources +4.0 MiB local, 0 B from peers, 4.0 MiB from upstream", r"saved +4.0 MiB .*\(50% ", "paused "):
        expect(re.search("^" + line, status, re.M), f"{line}:\n{status}")
    expect("hf:org/model/weights" in node.waggle("ls").stdout, "ls names the file")

    terminal.resize(50, 14)
    wait_for(lambda: terminal.screen().splitlines()[13:] == ["q: quit"], 20, "top fits the smaller window")
    terminal.resize(100, 30)
    terminal.press("C-z")
    terminal.wait_for("Stopped")
    expect_equal(terminal.state(*SCREEN_MODES), ["0", "1", "1"], "the modes while top is suspended")
    terminal.press("fg; echo resumed=$?", "Enter")
    terminal.wait_for("paused", "q: quit")

    node.stop()
    terminal.wait_for("waiting for waggled")
    events.wait_for("reconnecting", "stderr")
    node.start().wait_ready()
    terminal.wait_for("saved     0 B")
    wait_for(lambda: events.text().count('"type":"pause"') == 2, 20, "events shows the pause after the restart")
    shown = [json.loads(line) for line in events.text().splitlines()]
    kept = [json.loads(line) for line in node.waggle("--json", "events", "--recent").stdout.splitlines()]
    expect(kept[0] in shown and len({json.dumps(event) for event in shown}) == len(shown), f"lost or repeated: {shown}")
    events.process.stdout.close()
    expect_equal(events.process.wait(20), 0, "events after its pipe closed")

    terminal.press("q")
    terminal.wait_for("resumed=0")
    terminal.run("env", "NO_COLOR=1", "waggle", "top")
    terminal.wait_for("q: quit")
    expect("\x1b" not in terminal.screen(colors=True), "colors in spite of NO_COLOR")
    terminal.press("C-c")
    terminal.wait_for("exit=0")
    expect_equal(terminal.state(*SCREEN_MODES), ["0", "1", "1"], "the modes afterwards")
    terminal.run("sh", "-c", "stty -g | cmp before")
    terminal.wait_for("exit=0")
    terminal.run("env", "TERM=dumb", "waggle", "top")
    terminal.wait_for("MEMBERS")
    expect_equal(terminal.state("alternate_on"), ["0"], "TERM=dumb")


@case("progress is a bar on a terminal and plain lines in a pipe")
def _(context):
    hub = MockHub(context.scratch)
    node = context.cluster(hub, 1, {**hub.config(), "objects": {"replicas": 1}}).nodes[0]
    terminal = terminal_for(context, node)
    for verb, more, shown, logged in (("get", ["-o", "out"], "#.", "downloading hf:org/m0: 50%, 2.0 MiB of 4.0 MiB"),
                                      ("warm", [], "#.", "prefetching hf:org/m1: 50%, 2.0 MiB of 4.0 MiB")):
        model = stalled_model(hub, f"org/m{int(verb == 'warm')}")
        terminal.run("waggle", verb, model, *more)
        screen = terminal.wait_for(shown, "] 50%, 2.0 MiB of 4.0 MiB")
        expect_equal(len(screen.strip().splitlines()), 2, f"lines of\n{screen}")
        piped = Piped(context, node.socket, verb, model)
        piped.wait_for(logged, "stderr")
        hub.release()
        piped.finish()
        expect("%" not in terminal.wait_for("exit=0"), f"the bar stays:\n{terminal.screen()}")

    terminal.run("waggle", "warm", "--all", stalled_model(hub, "org/m2"))
    expect_equal(terminal.wait_for("2.0 MiB of 4.0 MiB").count("NODE"), 1, "tables while it runs")
    hub.release()
    expect_equal(terminal.wait_for("1 of 1 nodes done", "exit=0").count("NODE"), 1, "tables afterwards")

    terminal.run("waggle", "bench", "objects", "--duration", "1h", "--objects", "1", "--size", "1", "--workers", "1")
    terminal.wait_for("measuring [")
    terminal.press("C-c")
    expect("measuring" not in terminal.wait_for("OPERATIONS", "exit="), f"the bar stays:\n{terminal.screen()}")

    node.process.signal(19)  # SIGSTOP
    context.scratch.defer(node.process.signal, 18)
    terminal.run("waggle", "gc")
    terminal.wait_for("deleting unneeded blobs")
    node.process.signal(18)
    expect("deleting" not in terminal.wait_for("freed", "exit=0"), f"the spinner stays:\n{terminal.screen()}")
    context.scratch.defer(node.kill9)


@case("an older daemon's answers are enough, control characters in them are escaped, and --json prints JSON")
def _(context):
    node = context.cluster(MockHub(context.scratch), 1).nodes[0]
    name, digest = "x\x1b]0;title\x07\x9b2J\r\n", "sha256:" + "0" * 64
    status = {key: value for key, value in node.api("status").items() if not key.startswith(("bytes", "pause"))}
    blob = {"digest": digest, "size": 1, "holders": [name], "source": name}
    answers = {"status": {**status, "name": name}, "members": {"members": [{"name": name, "addresses": []}]},
               "blobs": {"blobs": [blob]}, "blobs/" + digest: blob,
               "swarms": {"swarms": [{"digest": digest, "size": 4, "have_bytes": 1, "peers": 0}]}}
    older = MockRegistry(context.scratch)

    def answer(request, _proceed):
        found = answers.get(request.path.removeprefix("/api/v1/"))
        return Response(200 if found else 404, {}, json.dumps(found or {"error": {"message": name}}).encode())

    older.filters.append(answer)
    for words in (["status"], ["members"], ["ls"], ["who-has", digest], ["top", "--once"]):
        expect("x\\x1b]0;title\\x07\\xc2\\x9b2J" in Piped(context, older.host, *words).finish(), f"{words}: no name")
        expect(json.dumps(name) in Piped(context, older.host, "--json", *words).finish(), f"--json {words}: no name")
    for words, text in ((["events"], "Upgrade"), (["objects", "status"], "x\\x1b")):
        refused = Piped(context, older.host, *words)
        refused.finish(code=1)
        refused.wait_for(text, "stderr")

    key = pathlib.Path(context.scratch.dir("new"), "key")
    for words in (["keygen"], ["keygen", str(key)], ["completion", "bash"], ["verify"], ["gc"], ["reload"], ["drain"]):
        done = node.waggle("--json", *words)
        expect(done.returncode == 0 and done.stdout.startswith("{") and json.loads(done.stdout), f"{words}: {done}")
