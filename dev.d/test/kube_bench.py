"""Reads the logs of the chart's bench Job and prints a line per pod and side; exits with 1 when a read failed."""

import json
import sys

found = {}  # (pod, side): {field: value}
for line in sys.stdin:
    prefix, _, text = line.partition(" ")
    if not text.startswith("{"):
        print(line, end="")
        continue
    for name, value in json.loads(text).items():
        side, _, field = name.partition(".")
        if side in ("upstream", "p2p"):
            found.setdefault((prefix.split("/")[1], side), {})[field] = value

print(f"{'POD':<30}{'FROM':<10}{'MEDIAN MB/s':>12}{'SECONDS':>10}{'ERRORS':>8}")
for (pod, side), fields in sorted(found.items()):
    print(f"{pod:<30}{side:<10}{fields['p50']:>12.1f}{fields['seconds']:>10.2f}{fields['error_rate']:>8.0%}")
sys.exit(0 if found and not any(fields["error_rate"] for fields in found.values()) else 1)
