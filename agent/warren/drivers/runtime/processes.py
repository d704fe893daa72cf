"""Sends signals to processes, and guards against PID reuse."""

import asyncio
import os
import signal as signals
from collections.abc import Iterator
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

from warren.drivers.host import descriptors


async def signal_and_wait(pid: int, signal: int, timeout: timedelta) -> bool:
    """Signals the process, and returns True if it exits within the timeout."""
    try:
        descriptor = descriptors.open_process(pid)
    except ProcessLookupError:
        return True
    try:
        descriptors.signal_process(descriptor, signal)
        return await _wait_readable(descriptor, timeout)
    except ProcessLookupError:
        return True
    finally:
        os.close(descriptor)


async def _wait_readable(descriptor: int, timeout: timedelta) -> bool:
    """Waits on a pidfd, which becomes readable when its process exits."""
    loop = asyncio.get_running_loop()
    ended = asyncio.Event()
    loop.add_reader(descriptor, ended.set)
    try:
        async with asyncio.timeout(timeout.total_seconds()):
            await ended.wait()
    except TimeoutError:
        return False
    finally:
        loop.remove_reader(descriptor)
    return True


def signal_session(leader: int, signal: int, *, ended: bool = False) -> None:
    """Signals a session leader and all processes that are still in its session.

    `ended` means that the leader has exited, so a process with its PID is unrelated. Parents are
    signaled before their children. Otherwise, a shell would see its child exit and run its next
    line.
    """
    if ended and Path(f"/proc/{leader}").exists():
        return
    known: set[int] = set()
    while found := set(_session(leader)) - known:
        for pid in sorted(found, key=lambda pid: (pid != leader, pid)):
            with suppress(ProcessLookupError):
                os.kill(pid, signal)
        if signal != signals.SIGKILL:
            return
        known |= found  # Repeat for processes that were forked during the scan.


def _session(leader: int) -> Iterator[int]:
    """Yields the session's PIDs. The kernel does not reuse its ID while it has members."""
    for directory in Path("/proc").glob("[0-9]*"):
        try:
            status = (directory / "stat").read_text()
        except OSError:
            continue
        if int(status.rpartition(")")[2].split()[3]) == leader:
            yield int(directory.name)
