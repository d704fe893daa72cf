"""Keeps each CPU busy for a fraction of the time, with one process per CPU.

The processes exit when they are stopped, when their time is up, or when their parent exits.
"""

import os
import subprocess
import sys
import time
from pathlib import Path
from types import TracebackType

SLICE = 0.1
"""The length of one duty cycle in seconds. The CPU is busy for a part of each."""
BURN = f"""
import os, sys, time
processor, share, seconds = int(sys.argv[1]), float(sys.argv[2]), float(sys.argv[3])
os.sched_setaffinity(0, [processor])
parent, end = os.getppid(), time.monotonic() + seconds
while os.getppid() == parent and (begin := time.monotonic()) < end:
    while time.monotonic() - begin < {SLICE} * share:
        pass
    time.sleep({SLICE} * (1 - share))
"""


class Load:
    """A context manager that keeps the CPUs busy."""

    def __init__(self, share: float, seconds: float) -> None:
        self._share, self._seconds = share, seconds
        self._processes: list[subprocess.Popen[bytes]] = []

    def __enter__(self) -> "Load":
        for processor in sorted(os.sched_getaffinity(0)):
            words = [sys.executable, "-c", BURN, str(processor), str(self._share)]
            self._processes.append(subprocess.Popen([*words, str(self._seconds)]))
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        for process in self._processes:
            process.kill()
            process.wait()


class Busy:
    """Measures the machine's CPU utilization between calls."""

    def __init__(self) -> None:
        self._before = _ticks()

    def share(self) -> float:
        """Returns the utilization of all CPUs since the last call, as a fraction."""
        idle, whole = _ticks()
        idle_before, whole_before = self._before
        self._before = idle, whole
        return 1 - (idle - idle_before) / max(1, whole - whole_before)


def _ticks() -> tuple[int, int]:
    """Returns the idle and the total clock ticks."""
    first = Path("/proc/stat").read_text(encoding="ascii").split("\n", 1)[0]
    user, nice, system, idle, waiting, *others = map(int, first.split()[1:9])
    return idle + waiting, user + nice + system + idle + waiting + sum(others)


def average() -> float:
    """Returns the one-minute load average per CPU."""
    return os.getloadavg()[0] / len(os.sched_getaffinity(0))


def now() -> str:
    return time.strftime("%H:%M:%S")
