"""Provides a private network namespace that the main thread enters for the test run.

Child processes such as nft, containerd and wireguard-go inherit it, so changes to addresses, routes
and rules are not visible outside the test.
"""

import ctypes
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

_CLONE_NEWNET = 0x40000000
_PACKAGES = "tests/contract/apt-packages.txt"
_libc = ctypes.CDLL(None, use_errno=True)


def require(*programs: str) -> None:
    """Fails with instructions if the real drivers cannot be tested on this machine."""
    if os.geteuid() != 0:
        pytest.fail("the contract tests of the real drivers need root", pytrace=False)
    missing = [program for program in programs if shutil.which(program) is None]
    if missing:
        pytest.fail(f"{', '.join(missing)} not found: install {_PACKAGES}", pytrace=False)


@contextmanager
def own_network() -> Iterator[None]:
    """Runs this thread and its children in a new network namespace that has only `lo`."""
    outside = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    _check(_libc.unshare(_CLONE_NEWNET))
    try:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        yield
    finally:
        _check(_libc.setns(outside, _CLONE_NEWNET))
        os.close(outside)


@contextmanager
def host(name: str) -> Iterator[str]:
    """Creates a named network namespace that acts as another host, for `ip netns exec NAME`."""
    full = f"warren-test-{os.getpid()}-{name}"
    subprocess.run(["ip", "netns", "add", full], check=True)
    try:
        subprocess.run(["ip", "-n", full, "link", "set", "lo", "up"], check=True)
        yield full
    finally:
        subprocess.run(["ip", "netns", "del", full], check=True)


@contextmanager
def entered(name: str | Path) -> Iterator[None]:
    """Moves this thread into a namespace, given by name or by a path such as /proc/1/ns/net.

    Sockets opened within the context stay in that namespace.
    """
    outside = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    inside = os.open(Path("/run/netns") / name, os.O_RDONLY)
    try:
        _check(_libc.setns(inside, _CLONE_NEWNET))
        yield
    finally:
        _check(_libc.setns(outside, _CLONE_NEWNET))
        os.close(inside)
        os.close(outside)


def run(command: str, *, netns: str = "", text: str = "") -> str:
    """Runs a command line, optionally in `netns`, and returns its standard output.

    Warnings are left out, because `ip` prints some about namespaces that other tests are creating.
    """
    finished = _execute(command, netns, text)
    assert finished.returncode == 0, f"{command}: {finished.stdout}{finished.stderr}"
    return finished.stdout


def attempt(command: str, *, netns: str = "", text: str = "") -> tuple[str, int]:
    """Runs a command line that may fail, and returns its output, errors included, and exit code."""
    finished = _execute(command, netns, text)
    return finished.stdout + finished.stderr, finished.returncode


def silence(netns: str) -> None:
    """Drops all packets from a namespace, as if it had lost power, until its rules are flushed."""
    chain = "chain silence { type filter hook output priority 0; policy drop; }"
    run("nft -f -", netns=netns, text=f"table ip off {{\n{chain}\n}}\n")


def processes_with(argument: str) -> list[int]:
    """Returns the IDs of the processes that have `argument` on their command line."""
    found = []
    for directory in Path("/proc").iterdir():
        if not directory.name.isdecimal():
            continue
        try:
            command = (directory / "cmdline").read_bytes().split(b"\0")
        except OSError:  # The process has exited.
            continue
        if argument.encode() in command:
            found.append(int(directory.name))
    return found


def _execute(command: str, netns: str, text: str) -> subprocess.CompletedProcess[str]:
    argv = [*(("ip", "netns", "exec", netns) if netns else ()), *command.split()]
    return subprocess.run(argv, input=text, capture_output=True, text=True, check=False)


def _check(result: int) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
