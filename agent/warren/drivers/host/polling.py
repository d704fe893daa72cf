"""Schedules the checks that a daemon repeats, so that an idle one wakes up rarely.

A wake-up costs more than most checks, because the CPU's caches are cold. Polls are therefore due at
multiples of their interval, where they share one. A poll of files runs only after inotify has
reported a change. The events are not parsed, so a queue overflow is one more event, and a daemon's
own change costs it one more check.
"""

import asyncio
import ctypes
import os
from contextlib import suppress
from pathlib import Path
from typing import Self

from warren.drivers.host import fallbacks

SAFETY_SECONDS = 60.0
"""The interval of the polls that find what inotify does not report, such as a new mount."""
_TIMER_SLACK = 0.01
"""The part of an interval by which a timer may fire early and still count for its tick."""
_CHANGES = 0xFCC
"""IN_ATTRIB, IN_CLOSE_WRITE, IN_MOVE, IN_CREATE, IN_DELETE, IN_DELETE_SELF and IN_MOVE_SELF."""
_READ_BYTES = 1 << 16
_libc = ctypes.CDLL(None, use_errno=True)


def until_tick(interval: float) -> float:
    """Returns the seconds until the event loop's clock is at the next multiple of `interval`."""
    slack = interval * _TIMER_SLACK
    return interval + slack - (asyncio.get_running_loop().time() + slack) % interval


async def wait_tick(interval: float) -> None:
    """Waits until the next poll with this interval is due."""
    await asyncio.sleep(until_tick(interval))


class FileWatch:
    """Lets a loop skip its polls while certain files are unchanged. It is a context manager."""

    def __init__(self) -> None:
        self._inotify = -1
        self._is_complete: bool | None = None
        """True if all paths since the last wait are watched, or None if there were none."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        if self._inotify >= 0:
            os.close(self._inotify)

    def add(self, *paths: Path) -> None:
        """Watches files or directories, which may be missing. Call this before each read."""
        for path in paths:
            was_complete, self._is_complete = self._is_complete is not False, False
            with fallbacks.on_os_error(f"{path} is polled instead of watched"):
                if self._inotify < 0:
                    self._inotify = _checked(_libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC))
                for each in dict.fromkeys((path, Path(os.path.realpath(path)))):
                    self._add_below(next(filter(os.path.isdir, each.parents)), each)
                self._is_complete = was_complete

    async def wait(self, interval: float) -> None:
        """Waits for the first tick after a change. If a path is not watched, any tick will do."""
        is_complete, self._is_complete = self._is_complete, None
        if is_complete:
            await self._wait_change()
        await wait_tick(interval)
        with suppress(BlockingIOError):
            while self._inotify >= 0 and os.read(self._inotify, _READ_BYTES):
                pass

    async def _wait_change(self) -> None:
        loop, changed = asyncio.get_running_loop(), asyncio.Event()
        loop.add_reader(self._inotify, changed.set)
        try:
            with suppress(TimeoutError):
                async with asyncio.timeout(SAFETY_SECONDS):
                    await changed.wait()
        finally:
            loop.remove_reader(self._inotify)

    def _add_below(self, directory: Path, path: Path) -> None:
        """Watches an existing directory, and all that exists on the way from there to `path`."""
        self._add(directory)
        with suppress(FileNotFoundError, NotADirectoryError):
            for part in path.relative_to(directory).parts:
                self._add(directory := directory / part)

    def _add(self, path: Path) -> None:
        _checked(_libc.inotify_add_watch(self._inotify, os.fsencode(path), _CHANGES))


def _checked(result: int) -> int:
    if result < 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
    return result
