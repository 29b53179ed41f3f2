#!/usr/bin/env python3
"""Cases on real machines and a real Kubernetes: `run.py [name] [--list] [--json FILE]`.

Needs root, `./dev image` and dev.d/tools/kube_tools.sh; `./dev kube test` prepares them."""

import importlib
import os
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [os.path.join(os.path.dirname(HERE), "e2e"), HERE]

import run as e2e  # noqa: E402  tests/e2e/run.py
from harness.runner.cases import CASES, on_host_network  # noqa: E402


def load_cases():
    for module in ("image_cases", "api_cases", "client_cases", "node_cases", "platform_cases", "volume_cases",
                   "rollout_cases", "pin_cases", "disk_cases"):
        importlib.import_module(module)
    return [(name, on_host_network(function)) for name, function in CASES]


if __name__ == "__main__":
    e2e.load_cases, e2e.CASE_SECONDS_MAX = load_cases, 1800
    sys.exit(e2e.main())
