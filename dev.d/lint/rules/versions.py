"""The rule that the tree has one version, which no release has had."""

import re
from collections.abc import Callable, Iterable

RELEASES = "dev.d/release/release.sh"
NUMBER = r"(\d+\.\d+\.\d+)"
# The start of a path, and what stands before waggle's version in such files.
PLACES = (
    ("api/openapi.yaml", r"^  version: "),
    ("deploy/helm/waggle/Chart.yaml", r"^(?:version|appVersion): "),
    ("deploy/", r"app\.kubernetes\.io/version: |\bwaggle[:_-]|/waggle, (?:tag|newTag): "),
    ("tests/kube/", r"localhost/waggle:"),
)


def version_problems(files: Iterable[str], text_of: Callable[[str], str]) -> list[str]:
    """meson.build sets the version. The packages and the image take it from there, and PLACES repeat it."""
    stated = re.search(f"^  version: '{NUMBER}'", text_of("meson.build"), re.M)
    released = re.findall(rf"\[(\w+)\]={NUMBER}", text_of(RELEASES))
    if not stated or not released:
        return [f"{RELEASES if stated else 'meson.build'}: no version found"]
    version = stated[1]
    found = [f"meson.build: {version} is already released as {commit}; choose a higher version"
             for commit, number in released if number == version]
    for name in files:
        for start, before in PLACES:
            if name.startswith(start) and not name.endswith(".md"):
                found += [f"{name}:{number}: version {other}, but meson.build has {version}"
                          for number, line in enumerate(text_of(name).splitlines(), 1)
                          for other in re.findall(f"(?:{before})[\"']?{NUMBER}", line) if other != version]
    return found
