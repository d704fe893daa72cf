"""Provides file locks that serialize concurrent commands.

A lock file is never removed, because that would allow two holders. The kernel releases a lock when
its holder exits, so a crash leaves no stale lock.
"""

import contextlib
import fcntl
import os
from collections.abc import Iterator
from pathlib import Path

LOCKS = Path("/run/lock")


@contextlib.contextmanager
def held(subject: str) -> Iterator[None]:
    """Holds the lock of `subject`, such as a fleet or a base image. Waits if it is taken."""
    LOCKS.mkdir(parents=True, exist_ok=True)
    descriptor = os.open(LOCKS / f"warren-fleet-{subject}.lock", os.O_RDWR | os.O_CREAT, 0o600)
    try:
        try:
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            print(f"waiting for another command that is using {subject}", flush=True)
            fcntl.flock(descriptor, fcntl.LOCK_EX)
        yield
    finally:
        os.close(descriptor)
