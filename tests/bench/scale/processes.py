"""Reads the CPU time and memory of a child process from the kernel, without disturbing it."""

import re
import time
from pathlib import Path

from tests.contract.support.manager_processes import Host


def pid_of(host: Host) -> int:
    assert host.process is not None, f"{host.name} is not running"
    assert host.process.pid is not None
    return host.process.pid


def cpu_seconds(pid: int) -> float:
    """Returns the CPU time of all threads, from the clock that clock_getcpuclockid(3) returns."""
    return time.clock_gettime((~pid << 3) | 2)


def peak_megabytes(pid: int) -> float:
    """Returns the highest resident set size since `reset_peak_memory`."""
    found = re.search(r"^VmHWM:\s+(\d+) kB", Path(f"/proc/{pid}/status").read_text(), re.MULTILINE)
    assert found is not None, f"process {pid} has exited"
    return int(found[1]) * 1024 / 1e6


def reset_peak_memory(pid: int) -> None:
    Path(f"/proc/{pid}/clear_refs").write_text("5")
