"""The generated pages. Each begins with an introduction that is written by hand, and is generated from its mark on."""

import dataclasses
import os
from collections.abc import Callable
from pathlib import Path

from . import commands, keys, metrics, values
from .markdown import SourceError, with_relative_links

COMMANDS_PAGE = "docs/reference/cli.md"
_MARK = "<!-- The rest of this page is generated."


@dataclasses.dataclass(frozen=True)
class Page:
    path: str
    source: str  # what a contributor must edit instead of the page
    render: Callable[[], str]

    def expected(self, root: Path) -> str:
        introduction, mark, _ = (root / self.path).read_text().partition(_MARK)
        if not mark:
            raise SourceError(f"{self.path}: no line begins with `{_MARK}`")
        generated = with_relative_links(self.render(), self.path)
        return f"{introduction}{mark} Edit {self.source}, and run ./dev docs. -->\n\n{generated}"

    def update(self, root: Path) -> bool:
        """Returns whether the page was stale."""
        expected = self.expected(root)
        is_stale = expected != (root / self.path).read_text()
        if is_stale:
            (root / self.path).write_text(expected)
        return is_stale


def built_programs(root: Path) -> Path | None:
    """The directory with all programs, if there is one."""
    directory = Path(os.environ.get("WAGGLE_BUILD", root / "build-quick"))
    return directory if all((directory / name).is_file() for name in commands.PROGRAMS) else None


def all_pages(root: Path, programs: Path | None) -> list[Page]:
    """Without programs, the page of commands is left out."""
    pages = [Page("docs/reference/configuration.md", keys.KEYS, lambda: keys.render(root)),
             Page("docs/reference/metrics.md", metrics.METRICS, lambda: metrics.render(root)),
             Page("deploy/helm/waggle/README.md", values.VALUES, lambda: values.render(root))]
    if programs is not None:
        pages.append(Page(COMMANDS_PAGE, "the help texts in src/", lambda: commands.render(root, programs)))
    return pages
