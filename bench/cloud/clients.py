"""The clients that the cloud benchmarks time: curl and aria2, which write into a directory."""

import hashlib
import os
import subprocess
import time

Command = list[str]


def blob_url(endpoint: str, name: str) -> str:
    return f"{endpoint}/v2/bench/app/blobs/sha256:{name}"


def _curl(at_once: int, directory: str, transfers: list[str]) -> Command:
    with open(f"{directory}/curl.conf", "w") as file:
        file.write("next\n".join(f'{lines}noproxy = "*"\nfail\n' for lines in transfers))
    return ["curl", "--no-progress-meter", "--parallel", "--parallel-immediate", "--parallel-max", str(at_once),
            "--config", file.name]


def curl(endpoint: str, names: list[str], at_once: int, directory: str) -> Command:
    return _curl(at_once, directory,
                 [f'url = "{blob_url(endpoint, name)}"\noutput = "{directory}/{name}"\n' for name in names])


def curl_ranges(endpoint: str, name: str, size: int, count: int, directory: str) -> Command:
    """One blob in `count` equal ranges at once. They are not kept."""
    return _curl(count, directory, [
        f'url = "{blob_url(endpoint, name)}"\noutput = "/dev/null"\n'
        f'range = "{size * part // count}-{size * (part + 1) // count - 1}"\n' for part in range(count)])


def discard(endpoint: str, name: str) -> Command:
    return ["curl", "-sSf", "--noproxy", "*", "-o", "/dev/null", blob_url(endpoint, name)]


def aria2(endpoint: str, name: str, directory: str, ca_file: str) -> Command:
    return ["aria2c", "--quiet", "--no-conf", "-x16", "-s16", "-k1M", "--file-allocation=none", "--no-proxy=127.0.0.1",
            f"--ca-certificate={ca_file}", "--dir", directory, "--out", name, blob_url(endpoint, name)]


def run_together(commands: list[Command], ca_file: str = "") -> float:
    """Seconds until the last has ended. Raises if one fails."""
    began = time.monotonic()
    running = [subprocess.Popen(["timeout", "300", *command], env={**os.environ, "CURL_CA_BUNDLE": ca_file})
               for command in commands]
    codes = [process.wait() for process in running]
    if any(codes):
        raise RuntimeError(f"{commands[0][0]} ended with {codes}")
    return time.monotonic() - began


def check_files(directory: str, names: list[str]) -> None:
    for name in names:
        with open(f"{directory}/{name}", "rb") as file:
            if hashlib.file_digest(file, "sha256").hexdigest() != name:
                raise RuntimeError(f"{file.name} has wrong bytes")
        os.remove(file.name)
