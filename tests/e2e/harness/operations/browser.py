"""Headless Chromium, driven with the DevTools protocol over a pipe.

    browser = Browser(context.scratch)
    browser.open(url)
    browser.texts("h1")
"""

import base64
import fcntl
import json
import os
import shutil

from ..runner.cases import Skip
from ..runner.process import wait_for

_FLAGS = ["--headless", "--remote-debugging-pipe", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-sync",
          "--disable-background-networking", "--disable-component-update", "--disable-extensions", "--no-proxy-server",
          "--disable-dev-shm-usage", "--password-store=basic", "--hide-scrollbars", "--lang=en-US"]
_KEY_CODES = {"Enter": 13, "Home": 36, "ArrowRight": 39}


def _pipe():
    """Descriptors from 10 on, so that the shell can move them to 3 and 4."""
    ends = os.pipe()
    moved = [fcntl.fcntl(end, fcntl.F_DUPFD_CLOEXEC, 10) for end in ends]
    for end in ends:
        os.close(end)
    return moved


class Browser:
    """One tab. The constructor returns before Chromium is up, so that other set-up can run meanwhile."""

    def __init__(self, scratch, hosts=None):
        """`hosts` is {name: loopback address}; no other name resolves."""
        rules = "".join(f"MAP {name} {address}, " for name, address in (hosts or {}).items())
        program = shutil.which("chromium") or shutil.which("chromium-browser")
        if not program:
            raise Skip("run dev.d/tools/web_tools.sh")
        self.problems = []  # uncaught exceptions, and errors and warnings of the console
        self._last_id, self._session, self._unread = 0, None, b""
        (their_input, self._output), (self._input, their_output) = _pipe(), _pipe()
        home = scratch.dir("chromium")
        self._process = scratch.start("chromium", [
            "bash", "-c", f'exec "$@" 3<&{their_input} 4>&{their_output}', "bash", program, *_FLAGS,
            f"--host-resolver-rules={rules}MAP * ~NOTFOUND, EXCLUDE 127.*",
            *(["--no-sandbox"] if os.geteuid() == 0 else []), f"--user-data-dir={home}", "about:blank"],
            env={"HOME": home, "DBUS_SESSION_BUS_ADDRESS": "disabled:", "DBUS_SYSTEM_BUS_ADDRESS": "disabled:"},
            pass_fds=(their_input, their_output))
        os.close(their_input)
        os.close(their_output)
        scratch.defer(os.close, self._input)
        scratch.defer(os.close, self._output)
        scratch.defer(self._process.kill)

    def call(self, method, **params):
        self._last_id += 1
        session = {"sessionId": self._session} if self._session else {}
        os.write(self._output, json.dumps({"id": self._last_id, "method": method, "params": params, **session}).encode() + b"\0")
        while (message := self._receive()).get("id") != self._last_id:
            self._note(message.get("method"), message.get("params"))
        if "error" in message:
            raise AssertionError(f"{method}: {message['error']}")
        return message["result"]

    def _receive(self):
        while b"\0" not in self._unread:
            block = os.read(self._input, 1 << 20)
            if not block:
                raise AssertionError(f"Chromium ended:\n{self._process.tail()}")
            self._unread += block
        message, _, self._unread = self._unread.partition(b"\0")
        return json.loads(message)

    def _note(self, event, params):
        if event == "Runtime.exceptionThrown":
            details = params["exceptionDetails"]
            self.problems.append(details.get("exception", {}).get("description", details["text"]))
        elif event == "Log.entryAdded" and params["entry"]["level"] in ("warning", "error"):
            self.problems.append(f"{params['entry']['text']} {params['entry'].get('url', '')}")
        elif event == "Runtime.consoleAPICalled":
            self.problems.append(str(params["args"]))

    def _attach(self):
        def tab():
            return next((target for target in self.call("Target.getTargets")["targetInfos"] if target["type"] == "page"), None)
        target = wait_for(tab, 60, "Chromium has a tab")["targetId"]
        self._session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        self.call("Runtime.enable")
        self.call("Log.enable")

    def open(self, url):
        if not self._session:
            self._attach()
        self.evaluate("window.isOld = true")
        self.call("Page.navigate", url=url)
        wait_for(lambda: self.evaluate("!window.isOld && document.readyState === 'complete'"), 30, f"{url} is loaded")

    def evaluate(self, expression):
        result = self.call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in result:
            raise AssertionError(f"{expression}: {result['result'].get('description')}")
        return result["result"].get("value")

    def texts(self, selector):
        """The text of each element that matches, with plain spaces."""
        found = self.evaluate(f"[...document.querySelectorAll({json.dumps(selector)})].map((node) => node.textContent)")
        return [text.replace("\xa0", " ") for text in found]

    def text(self, selector):
        return " ".join(self.texts(selector))

    def focus(self, selector):
        self.evaluate(f"document.querySelector({json.dumps(selector)}).focus()")

    def press(self, key):
        for kind in ("keyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key=key, windowsVirtualKeyCode=_KEY_CODES[key],
                      text="\r" if key == "Enter" else "")

    def emulate(self, width, color_scheme="light"):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=800, deviceScaleFactor=1, mobile=False)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": color_scheme}])

    def set_hidden(self, hidden):
        window = self.call("Browser.getWindowForTarget")["windowId"]
        self.call("Browser.setWindowBounds", windowId=window, bounds={"windowState": "minimized" if hidden else "normal"})
        wait_for(lambda: self.evaluate("document.hidden") == hidden, 30, f"document.hidden is {hidden}")

    def screenshot(self, path):
        """Writes the whole page as a PNG."""
        size = self.call("Page.getLayoutMetrics")["cssContentSize"]
        image = self.call("Page.captureScreenshot", captureBeyondViewport=True, clip={**size, "scale": 1})
        with open(path, "wb") as file:
            file.write(base64.b64decode(image["data"]))
