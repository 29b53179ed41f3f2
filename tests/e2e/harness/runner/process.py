"""Child processes that never outlive their test, free ports, and waiting on conditions."""

import contextlib
import ctypes
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time

from .needs import needs_programs

_PR_SET_PDEATHSIG = 1
DAEMON_STOP_SECONDS_MAX = 70  # waggled drains for up to 60 s
_PROGRAMS = ("waggled", "waggle", "waggle-csi")
_allocator_variables = {}


class Timeout(AssertionError):
    """A condition did not become true before its deadline."""


def wait_for(condition, deadline, what, every=0.02):
    """Calls `condition` until it returns something true, and returns that; Timeout after `deadline` s."""
    end = time.monotonic() + deadline
    while True:
        value = condition()
        if value:
            return value
        if time.monotonic() >= end:
            raise Timeout(f"{what}: not within {deadline} s")
        time.sleep(every)


def file_sizes(paths):
    """The sizes of those files that still exist. A running program may rename one after it was listed."""
    for path in paths:
        with contextlib.suppress(FileNotFoundError):
            yield os.path.getsize(path)


def end_in_order():
    """Whoever is told to stop leaves its `with` blocks first: no process, namespace or file stays behind."""
    def stop(number, _frame):
        raise SystemExit(128 + number)
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, stop)


def free_port(address="127.0.0.1"):
    with socket.socket() as probe:
        probe.bind((address, 0))
        return probe.getsockname()[1]


def private_net():
    """The first three bytes of a loopback network that no other run on this machine uses."""
    return f"127.{1 + os.getpid() // 250 % 250}.{1 + os.getpid() % 250}"


def clean_environment():
    """Without WAGGLE_* variables: waggled takes each of them for a configuration key. Without those of the clouds and
    the Hub: real credentials, and settings that change what a client does."""
    unwanted = ("WAGGLE_", "AWS_", "AZURE_", "GCE_", "GOOGLE_", "IDENTITY_", "HF_", "HUGGING_")
    return {name: value for name, value in os.environ.items() if not name.startswith(unwanted)}


def poison_freed_memory():
    """From now on glibc overwrites what waggle's programs allocate and free, so that a use of either shows. Its cache of
    small blocks would bypass that. The runner of cases calls this; benchmarks do not."""
    _allocator_variables.update(MALLOC_PERTURB_="165", GLIBC_TUNABLES="glibc.malloc.tcache_count=0")


def program_environment():
    """clean_environment() for waggle's own programs."""
    return {**_allocator_variables, **clean_environment()}


def die_with_parent(number=signal.SIGKILL):
    ctypes.CDLL(None).prctl(_PR_SET_PDEATHSIG, number)


class Process:
    """One child in a process group of its own, its output in `log`."""

    def __init__(self, name, args, log, env=None, cwd=None, pass_fds=()):
        self.name, self.log = name, log
        self.is_end_expected = False  # the test has killed it, or has taken its exit code
        # The kernel ties the death signal to the starting *thread*, so only the main one may ask for it.
        in_main = threading.current_thread() is threading.main_thread()
        is_ours = any(os.path.basename(str(arg)) in _PROGRAMS for arg in args)
        inherited = program_environment() if is_ours else clean_environment()
        with open(log, "ab") as out:
            self._child = subprocess.Popen(
                [str(arg) for arg in args], stdin=subprocess.DEVNULL, stdout=out, stderr=out,
                env={**inherited, **(env or {})}, cwd=cwd, start_new_session=True, pass_fds=pass_fds,
                preexec_fn=die_with_parent if in_main else None)

    @property
    def pid(self):
        return self._child.pid

    def running(self):
        return self._child.poll() is None

    def exit_code(self):
        self.is_end_expected |= not self.running()
        return self._child.poll()

    def signal(self, number):
        if self.running():
            self._child.send_signal(number)

    def wait(self, deadline):
        """The exit code; Timeout when it still runs after `deadline` s."""
        try:
            self._child.wait(deadline)
            return self.exit_code()
        except subprocess.TimeoutExpired:
            raise Timeout(f"{self.name} (pid {self.pid}) still runs after {deadline} s") from None

    def kill(self):
        self.is_end_expected |= self.running()
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.pid, signal.SIGKILL)
        self._child.wait()

    def stop(self, deadline=10):
        """SIGTERM, then SIGKILL for the whole group; returns the exit code."""
        if self.running():
            self.signal(signal.SIGTERM)
            with contextlib.suppress(subprocess.TimeoutExpired):
                self._child.wait(deadline)
        self.kill()
        return self._child.returncode

    def tail(self, lines=15):
        with open(self.log, "rb") as file:
            return b"\n".join(file.read().splitlines()[-lines:]).decode(errors="replace")


def stop_daemons(daemons):
    """Sends SIGTERM to all of these processes at once. Each must exit with 0."""
    for daemon in daemons:
        daemon.signal(signal.SIGTERM)
        daemon.signal(signal.SIGCONT)
    for daemon in daemons:
        if code := daemon.wait(DAEMON_STOP_SECONDS_MAX):
            raise AssertionError(f"{daemon.name} ended with {code}:\n{daemon.tail()}")


class Scratch:
    """A temporary directory and everything started in it; leaving the block ends and removes both."""

    def __init__(self, prefix="waggle-", keep_logs_in=None):
        self.path = tempfile.mkdtemp(prefix=prefix)
        self._keep_logs_in = keep_logs_in
        self._stack = contextlib.ExitStack()
        self.prefix = []  # words before each command that start() runs
        self._daemons = []
        self.failed = False  # set it to keep the logs of a run that ends without an exception

    def dir(self, *parts):
        path = os.path.join(self.path, *parts)
        os.makedirs(path, exist_ok=True)
        return path

    def defer(self, action, *args):
        """Runs `action` at the end, last deferred first."""
        self._stack.callback(action, *args)

    def start(self, name, args, **options):
        needs_programs(args[0])
        log = os.path.join(self.dir("logs"), name + ".log")
        process = Process(name, [*self.prefix, *args], log, **options)
        self.defer(process.stop)
        if any(os.path.basename(str(arg)) == "waggled" for arg in args):
            self._daemons.append(process)
            self.defer(self._stop_daemons)
        return process

    def _stop_daemons(self):
        """Ends every waggled that the test has not ended itself. A test that has failed keeps its own error."""
        daemons, self._daemons = self._daemons, []
        if not self.failed:
            stop_daemons([daemon for daemon in daemons if not daemon.is_end_expected])

    def __enter__(self):
        return self

    def __exit__(self, kind, value, trace):
        self.failed = self.failed or kind is not None
        try:
            self._stack.close()
        except Exception:
            self.failed = True
            raise
        finally:
            if self.failed and self._keep_logs_in:
                shutil.rmtree(self._keep_logs_in, ignore_errors=True)
                with contextlib.suppress(OSError):  # another run of the same case may be saving its own
                    shutil.copytree(self.dir("logs"), self._keep_logs_in)
            self._unmount()
            shutil.rmtree(self.path, ignore_errors=True)

    def _unmount(self):
        """A containerd killed while it unpacked leaves mounts below its root."""
        with open("/proc/self/mounts") as mounts:
            points = [line.split()[1].replace("\\040", " ") for line in mounts]
        for point in sorted((point for point in points if point.startswith(self.path + "/")), reverse=True):
            subprocess.run(["umount", "-l", point], check=False)
