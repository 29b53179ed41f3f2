"""Shows on standard error how far a long task is: one changing line on a terminal, and a line now and then in a log."""

import sys
import threading
import time

TERMINAL_PERIOD_SECONDS, LOG_PERIOD_SECONDS = 1.0, 15.0


class Progress:
    """Set `state` inside the `with` block. A task that ends within one period prints nothing."""

    def __init__(self, title: str) -> None:
        self.state = "starting"
        self._title = title
        self._is_terminal = sys.stderr.isatty()
        self._began = time.monotonic()
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._show_until_end, daemon=True)

    def __enter__(self) -> Progress:
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._ended.set()
        self._thread.join()

    def clear(self) -> None:
        """Makes room on a terminal for other output."""
        if self._is_terminal:
            print("\r\033[K", end="", file=sys.stderr, flush=True)

    def _show_until_end(self) -> None:
        was_shown = False
        while not self._ended.wait(TERMINAL_PERIOD_SECONDS if self._is_terminal else LOG_PERIOD_SECONDS):
            self._show(end="" if self._is_terminal else "\n")
            was_shown = True
        if was_shown:
            self._show(end="\n")

    def _show(self, end: str) -> None:
        minutes, seconds = divmod(int(time.monotonic() - self._began), 60)
        self.clear()
        print(f"{self._title}: {self.state}, {minutes}:{seconds:02}", end=end, file=sys.stderr, flush=True)
