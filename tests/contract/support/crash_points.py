"""Makes a forked manager kill itself at a chosen step of a move between storage engines."""

import os
import signal
from pathlib import Path

from warren.bootstrap import engines
from warren.store.etcd.records import Records
from warren.store.raft import rebuild

from tests.contract.support.forked_managers import _run

STEPS = {
    "upload": (Records, "upload"),
    "journal": (rebuild, "open_journal"),
    "stage": (engines.HostEngines, "stage"),
    "record": (engines.HostEngines, "record"),
    "set aside": (engines.shutil, "move"),
}


def arm(directory: Path, point: str) -> None:
    """Sets the next crash of the manager in `directory`, such as `after stage`."""
    (directory / point).touch()


def run(words, log: Path, network: str) -> None:
    """Replaces the function that runs in a forked manager."""

    def crash_if_armed(point):
        if (log.parent / point).exists():
            (log.parent / point).unlink()
            os.kill(os.getpid(), signal.SIGKILL)

    def wrapped(step, function):
        def call(*arguments, **options):
            crash_if_armed(f"before {step}")
            result = function(*arguments, **options)
            crash_if_armed(f"after {step}")
            return result

        return call

    for step, (owner, name) in STEPS.items():
        setattr(owner, name, wrapped(step, getattr(owner, name)))
    _run(words, log, network)
