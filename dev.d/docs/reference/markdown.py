"""What the readers of all sources share: comments in, Markdown out."""

import posixpath
import re
from collections.abc import Iterable, Sequence


class SourceError(Exception):
    """A source lacks a description, or has a form that the generator cannot read. The message names the place."""


def paragraphs(comment: str, mark: str) -> list[str]:
    """The text of consecutive comment lines that begin with `mark`. An empty one ends a paragraph."""
    text = "\n".join(line.strip().removeprefix(mark).strip() for line in comment.splitlines())
    return [" ".join(part.split()) for part in text.split("\n\n") if part.strip()]


def table(titles: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    def line(cells: Sequence[str]) -> str:
        return "|" + "|".join(" " + cell.replace("|", "\\|") + " " if cell else " " for cell in cells) + "|\n"

    return line(titles) + "|---" * len(titles) + "|\n" + "".join(map(line, rows))


def with_relative_links(text: str, page: str) -> str:
    """Sources give a link's target from the repository's root; a page needs it from its own folder."""
    def relative(link: re.Match[str]) -> str:
        return "](" + posixpath.relpath(link[1], posixpath.dirname(page))

    return re.sub(r"\]\((?!\w+:)([^)#]+)", relative, text)


def place(path: str, text: str, offset: int) -> str:
    return f"{path}:{text.count('\n', 0, offset) + 1}"
