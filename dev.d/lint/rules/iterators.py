"""Finds iterators into a member container that are used after a co_await, during which the container may have changed."""

import re

LOOKUP = re.compile(r"\bauto (\w+) =\s+\w+_\.(?:find|lower_bound|upper_bound|begin)\([^;]*;")
# A `co_return co_await` ends the function, so nothing follows it.
SUSPENSION = re.compile(r"(?<!co_return )\bco_await\b[^;]*;")


def rest_of_block(code: str, start: int) -> str:
    depth = 0
    for brace in re.finditer(r"[{}]", code[start:]):
        depth += 1 if brace[0] == "{" else -1
        if depth < 0:
            return code[start:start + brace.start()]
    return code[start:]


def used_after_await(code: str) -> list[int]:
    """The line numbers of such uses. `code` has no comments or string literals."""
    lines = []
    for lookup in LOOKUP.finditer(code):
        scope = rest_of_block(code, lookup.end())
        suspension = SUSPENSION.search(scope)
        use = suspension and re.compile(rf"\b{lookup[1]}(?:->(first|second)\b| =(?!=))").search(scope, suspension.end())
        if use and use[1]:  # otherwise it is looked up again first
            lines.append(code.count("\n", 0, lookup.end() + use.start()) + 1)
    return lines
