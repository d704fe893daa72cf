"""Reads a process's resource usage from /proc."""

import os
import re
import time
from dataclasses import dataclass
from pathlib import Path

_TICKS = os.sysconf("SC_CLK_TCK")


@dataclass(frozen=True, slots=True, kw_only=True)
class Process:
    """A running process, including all its threads."""

    pid: int

    @property
    def resident(self) -> float:
        """The resident memory in MB (10^6 bytes)."""
        status = Path(f"/proc/{self.pid}/status").read_text()
        found = re.search(r"^VmRSS:\s+(\d+) kB", status, re.MULTILINE)
        return int(found[1]) * 1024 / 1e6 if found else 0.0

    @property
    def proportional(self) -> float:
        """The proportional set size (PSS) in MB, which divides each page among its users."""
        rollup = Path(f"/proc/{self.pid}/smaps_rollup").read_text()
        found = re.search(r"^Pss:\s+(\d+) kB", rollup, re.MULTILINE)
        return int(found[1]) * 1024 / 1e6 if found else 0.0

    @property
    def seconds(self) -> float:
        """The CPU time that the process has used."""
        fields = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / _TICKS

    @property
    def seconds_with_children(self) -> float:
        """The CPU time of the process and of its children that have exited.

        The process's own time has nanosecond resolution, because an idle shim uses less than one
        clock tick per minute.
        """
        fields = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        clock = ~self.pid << 3 | 2  # The result of clock_getcpuclockid(3), which Python lacks.
        return time.clock_gettime(clock) + (int(fields[13]) + int(fields[14])) / _TICKS
