"""Installs the clients and servers that `./dev test --all` needs beyond the packages of `./dev setup`."""

import re
import subprocess
from collections.abc import Iterable
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
INSTALLERS = ("dev.d/tools/hub_clients.sh", "dev.d/tools/pull_clients.sh", "dev.d/tools/s3_tools.sh",
              "dev.d/tools/web_tools.sh", "dev.d/tools/helm.sh", "dev.d/tools/azurite.sh", "dev.d/build/setup.sh rules")


def installer_for(reason: str) -> str | None:
    """A case that lacks a client is skipped with the reason `run INSTALLER`. None for other reasons, and for the soak's tools."""
    named = re.search(r"\brun (dev\.d/[^,]+)", reason)
    return named[1] if named and named[1] in INSTALLERS else None


def install(installers: Iterable[str]) -> None:
    for installer in installers:
        print(f"clients: {installer}", flush=True)
        if subprocess.run(installer.split(), cwd=ROOT, stdout=subprocess.DEVNULL, check=False).returncode != 0:
            print(f"clients: {installer} failed; the cases that need what it lacks are skipped", flush=True)
