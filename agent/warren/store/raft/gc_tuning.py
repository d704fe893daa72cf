"""Keeps Python's cyclic garbage collector from pausing the daemon for longer than a heartbeat.

A full collection visits every object while all threads wait. With 100,000 objects in the state,
that takes most of a second, which is enough for a leader to be considered dead. The state and the
log are trees without cycles, so objects that survive a long collection are frozen (`gc.freeze`),
and later collections visit only newer objects. Frozen objects are still freed by reference
counting. Only a cycle that was alive when it was frozen can leak, and a process whose state does
not grow freezes nothing.
"""

import gc
import time
from collections.abc import Iterator
from contextlib import contextmanager

LONG_COLLECTION = 0.01
"""The CPU seconds of a full collection after which the survivors are frozen. Elapsed time would
make a busy host freeze, and so leak, again and again.
"""
_THRESHOLDS = (700, 10, 3)
"""The GC thresholds. The last makes full collections frequent enough to stay short."""
_DEFAULT_THRESHOLDS = gc.get_threshold()
_began_at = 0.0


def enable_short_collections() -> None:
    """Enables short collections for this process."""
    if _after_collection not in gc.callbacks:
        gc.callbacks.append(_after_collection)
    gc.set_threshold(*_THRESHOLDS)


def restore_defaults() -> None:
    """Restores the default behavior, for a process that continues without the state."""
    if _after_collection in gc.callbacks:
        gc.callbacks.remove(_after_collection)
    gc.set_threshold(*_DEFAULT_THRESHOLDS)
    gc.unfreeze()


@contextmanager
def frozen_allocations() -> Iterator[None]:
    """Freezes the long-lived objects created in the context, so that they are never visited."""
    was_enabled = gc.isenabled()
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        if was_enabled:
            gc.enable()


def _after_collection(phase: str, info: dict[str, int]) -> None:
    global _began_at
    if phase == "start":
        _began_at = time.thread_time()
    elif info["generation"] == 2 and time.thread_time() - _began_at > LONG_COLLECTION:
        gc.freeze()
