"""Limits for one test or benchmark, which need root."""

import subprocess


def run(*command: str, text: str = "") -> str:
    return subprocess.run(command, input=text, check=True, capture_output=True, text=True, timeout=60).stdout
