"""A real terminal for tests: a shell in a tmux server of its own, and the text that it shows."""

import os
import shlex
import shutil
import subprocess

from ..runner.cases import Skip
from ..runner.process import Scratch, Timeout, wait_for

PROMPT = "ready>"


class Terminal:
    """`shell` runs in one window; `env` is added to a minimal environment."""

    def __init__(self, scratch: Scratch, *shell: str, columns: int = 100, rows: int = 30, **env: str) -> None:
        if not shutil.which("tmux"):
            raise Skip("tmux is not installed")
        self.home = scratch.dir("terminal")
        self._socket = os.path.join(self.home, f"tmux-{len(os.listdir(self.home))}")
        self._env = {"PATH": os.environ["PATH"], "HOME": self.home, "LANG": "C.UTF-8", "PS1": PROMPT + " ", **env}
        self._tmux("new-session", "-d", "-x", str(columns), "-y", str(rows), "-c", self.home,
                   *(shell or ("bash", "--norc", "--noprofile")))
        scratch.defer(self._tmux, "kill-server")
        self.wait_for_prompt()

    def _tmux(self, *words: str) -> str:
        return subprocess.run(["tmux", "-u", "-f", os.devnull, "-S", self._socket, *words], env=self._env, check=True,
                              capture_output=True, encoding="utf-8", timeout=20).stdout

    def screen(self, colors: bool = False) -> str:
        """With `colors`, attributes appear as escape sequences."""
        return self._tmux("capture-pane", "-p", *(["-e"] if colors else []))

    def state(self, *names: str) -> list[str]:
        """The values of tmux's format variables, such as alternate_on."""
        return self._tmux("display-message", "-p", " ".join(f"#{{{name}}}" for name in names)).split()

    def press(self, *keys: str) -> None:
        """Text, or tmux's key names such as Enter and C-c."""
        self._tmux("send-keys", *keys)

    def run(self, *words: str) -> None:
        """Starts a command on an empty screen; "exit=N" follows its output."""
        self.wait_for_prompt()
        self.press("C-l")
        wait_for(lambda: self.screen().strip() == PROMPT, 20, "the screen is empty")
        # The screen also shows this line. The backslash keeps it from matching a wait for "exit=".
        self.press(shlex.join(words) + r"; echo exit\=$?", "Enter")

    def resize(self, columns: int, rows: int) -> None:
        self._tmux("resize-window", "-x", str(columns), "-y", str(rows))

    def wait_for(self, *texts: str) -> str:
        """The first screen that shows all of them."""
        def shown() -> str:
            screen = self.screen()
            return screen if all(text in screen for text in texts) else ""
        try:
            return str(wait_for(shown, 20, f"the terminal shows {texts}"))
        except Timeout as error:
            raise AssertionError(f"{error}:\n{self.screen()}") from None

    def wait_for_prompt(self) -> None:
        wait_for(lambda: self.screen().rstrip().endswith(PROMPT), 20, "the shell's prompt")
