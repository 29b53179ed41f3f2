#!/usr/bin/env python3
"""Checks the documentation against the source tree: `check_docs.py [ROOT]`. Needs no build.

Prints `PASS name` or `FAIL name` for each check, the findings below a failure, and `N passed, N failed` last.
"""

import json
import os
import re
import subprocess
import sys
from collections import Counter
from pathlib import Path
from urllib.parse import unquote

README_BYTES_LIMIT = 7000
CHART = "deploy/helm/waggle"
# Pages of containerd and distribution that comments cite, and the file that the linter's self-test invents.
FOREIGN_PAGES = {"docs/hosts.md", "docs/cri/registry.md", "docs/spec/auth/token.md", "docs/api/batch.md", "docs/planted.md"}


class MissingInputError(Exception):
    """A check did not find the source that it derives its expectations from."""


def read(path):
    return path.read_text(encoding="utf-8", errors="replace")


def is_generated(root, directory):
    """True for build output, downloaded dependencies and tool state."""
    if directory.name == "__pycache__" or (directory.name.startswith(".") and directory.name != ".ci"):
        return True
    return directory.parent == root / "subprojects" or (directory.parent == root and directory.name.startswith("build"))


def repository_files(root):
    for directory, subdirectories, names in os.walk(root):
        subdirectories[:] = sorted(name for name in subdirectories if not is_generated(root, Path(directory, name)))
        yield from (path for name in sorted(names) if (path := Path(directory, name)).is_file())


def prose_lines(page):
    """Yields (line number, line) for the lines of a Markdown file outside fenced code."""
    fenced = False
    for number, line in enumerate(read(page).splitlines(), 1):
        if line.lstrip().startswith("```"):
            fenced = not fenced
        elif not fenced:
            yield number, line


def anchors(page):
    """Returns the anchors that GitHub generates for a page's headings."""
    seen = Counter()
    for _, line in prose_lines(page):
        if heading := re.match(r"#{1,6} +(.+)", line):
            text = re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", heading[1].strip())
            seen[re.sub(r"[^\w -]", "", text.lower()).replace(" ", "-")] += 1
    return {f"{slug}-{repeat}" if repeat else slug for slug, count in seen.items() for repeat in range(count)}


def relative_links(page):
    """Yields (line number, target) for inline links and link definitions that have no URL scheme."""
    for number, line in prose_lines(page):
        text = re.sub(r"`[^`]*`", "", line)
        for target in re.findall(r"\]\(([^)\s]+)", text) + re.findall(r"^\[[^\]^]+\]: +(\S+)", text):
            if not re.match(r"[a-z][a-z0-9+.-]*:", target):
                yield number, target


def check_links(root):
    for page in (path for path in repository_files(root) if path.suffix == ".md"):
        for number, target in relative_links(page):
            name, _, anchor = unquote(target).partition("#")
            linked = page.parent / name if name else page
            if not linked.exists():
                yield f"{page.relative_to(root)}:{number}: {target}: no such file"
            elif anchor and linked.suffix == ".md" and anchor not in anchors(linked):
                yield f"{page.relative_to(root)}:{number}: {target}: no such heading"


def check_mentioned_pages(root):
    for path in repository_files(root):
        for number, line in enumerate(read(path).splitlines(), 1):
            if "docs/" not in line:
                continue
            for page in re.findall(r"(?<![\w-])docs/[\w./-]+\.md\b", re.sub(r"\w+://\S+", "", line)):
                if page not in FOREIGN_PAGES and not (root / page).is_file():
                    yield f"{path.relative_to(root)}:{number}: {page} does not exist"


def source(root, pattern):
    """Returns the text of all files that match a glob pattern."""
    paths = sorted(root.glob(pattern))
    if not paths:
        raise MissingInputError(f"no file matches {pattern}")
    return "\n".join(read(path) for path in paths)


def documented_names(root, page):
    """Returns the code spans in the first column of a page's tables."""
    first_cells = re.findall(r"^\|([^|]*)\|", source(root, page), re.MULTILINE)
    return {name for cell in first_cells for name in re.findall(r"`([^`]+)`", cell)}


def chart_values(root):
    """Returns the dotted names of the chart's values. Helm rejects any value that the schema lacks."""
    schema = json.loads(source(root, f"{CHART}/values.schema.json"))

    def names(node, path):
        if "$ref" in node:
            node = schema["definitions"][node["$ref"].rpartition("/")[2]]
        if "properties" not in node:
            yield ".".join(path)
        for name, child in node.get("properties", {}).items():
            yield from names(child, [*path, name])

    return set(names(schema, []))


def check_chart_values(root):
    values, documented = chart_values(root), documented_names(root, f"{CHART}/README.md")
    yield from (f"{CHART}/README.md lacks {name}" for name in sorted(values - documented))
    yield from (f"{CHART}/README.md: the chart has no value {name}" for name in sorted(documented - values))


def check_readme_size(root):
    size = (root / "README.md").stat().st_size
    return [f"README.md has {size} bytes"] if size >= README_BYTES_LIMIT else []


def check_speed_chart(root):
    ran = subprocess.run([sys.executable, root / "bench/jobs/chart.py", "--check"], capture_output=True, text=True)
    return [ran.stderr.strip()] if ran.returncode else []


CHECKS = {
    "relative links and their anchors resolve": check_links,
    "every mentioned page exists": check_mentioned_pages,
    "the chart's README lists exactly the values of its schema": check_chart_values,
    "the README's speed chart is what the recorded results give": check_speed_chart,
    f"the README is under {README_BYTES_LIMIT} bytes": check_readme_size,
}


def main():
    root = Path(sys.argv[1]).resolve() if len(sys.argv) > 1 else Path(__file__).resolve().parents[2]
    failed = 0
    for name, check in CHECKS.items():
        try:
            findings = list(check(root))
        except (MissingInputError, OSError) as error:
            findings = [str(error)]
        print(f"{'FAIL' if findings else 'PASS'} docs: {name}")
        for finding in findings:
            print(f"  {finding}")
        failed += bool(findings)
    print(f"{len(CHECKS) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
