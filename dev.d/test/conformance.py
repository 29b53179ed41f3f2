#!/usr/bin/env python3
"""Checks docs/reference/oci-conformance.md against test results: `conformance.py RESULTS...`.

Every clause of its tables names the tests that prove it, or says why it does not apply to a mirror. A clause fails
when one of its tests did not run or did not pass. RESULTS are JSON lists of {"name", "status"}, as
`tests/e2e/run.py --json` and `dev.d/test/run_tests.py --json` write them.
"""

import json
import os
import re
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PAGE = os.path.join("docs", "reference", "oci-conformance.md")
ELSEWHERE = "not applicable: "


def clauses(text):
    """(id, proof) of every row; the head of a table and its rule are none."""
    for line in text.splitlines():
        cells = [cell.strip() for cell in line.strip().strip("|").split("|")] if line.startswith("|") else []
        if cells and re.fullmatch(r"`[a-z0-9-]+`", cells[0]):
            yield cells[0].strip("`"), cells[-1]


def problems(text, status_of):
    """What is wrong, a line each; `status_of` {name of a test: "passed", ...}."""
    found, seen = [], set()
    for name, proof in clauses(text):
        if name in seen:
            found.append(f"{name}: stands there twice")
        seen.add(name)
        tests = re.findall(r"`([^`]+)`", proof)
        if proof.startswith(ELSEWHERE) and len(proof) > len(ELSEWHERE) + 10:
            continue
        if not tests:
            found.append(f"{name}: names neither a test nor why it needs none")
        for test in tests:
            status = status_of.get(test, "did not run, or is not there")
            if status != "passed":
                found.append(f"{name}: '{test}' {status}")
    return found if seen else ["there is no clause"]


def check(results):
    """problems() of the page with a list of {"name", "status"}; a test that ran twice has to pass twice."""
    status_of = {}
    for entry in results:
        if status_of.get(entry["name"], "passed") == "passed":
            status_of[entry["name"]] = entry["status"]
    with open(os.path.join(ROOT, PAGE)) as file:
        return problems(file.read(), status_of)


def main():
    results = []
    for path in sys.argv[1:]:
        if not os.path.exists(path):
            sys.exit(f"conformance: {path} is missing; run ./dev test and ./dev test --rest first")
        with open(path) as file:
            results += json.load(file)
    found = check(results)
    for line in found:
        print(f"{PAGE}: {line}")
    print(f"{'0 passed, 1' if found else '1 passed, 0'} failed")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
