#!/usr/bin/env python3
"""`./dev docs`: writes the generated part of each reference page."""

import sys
from pathlib import Path

from reference import pages
from reference.markdown import SourceError

ROOT = Path(__file__).resolve().parents[2]


def main() -> int:
    programs = pages.built_programs(ROOT)
    if programs is None:
        print(f"docs: {pages.COMMANDS_PAGE} is left as it is, because the programs are not built; run ./dev test first")
    try:
        for page in pages.all_pages(ROOT, programs):
            if page.update(ROOT):
                print(f"docs: wrote {page.path}")
    except SourceError as error:
        print(f"docs: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
