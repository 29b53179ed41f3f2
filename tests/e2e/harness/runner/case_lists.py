"""Files that select cases. Each line is the name of one case, or the start of that name; `#` begins a comment line."""

import pathlib


def listed_names(path, names):
    """Those of `names` that the file selects. ValueError unless each line selects exactly one."""
    selected = set()
    for number, line in enumerate(pathlib.Path(path).read_text().splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        matches = [line] if line in names else [name for name in names if name.startswith(line)]
        if len(matches) != 1:
            raise ValueError(f"{path}:{number}: {len(matches)} cases begin with {line!r}, expected 1")
        selected.update(matches)
    return selected
