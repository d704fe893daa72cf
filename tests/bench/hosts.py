"""Manages the hosts of `tools/bench.py`: three for Warren and three for Swarm, one set at a time.

Resource usage is read from this machine, which sees all processes of its hosts, so that no login
disturbs a measured host.
"""

import os
import re
import signal
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from tests.bench.processes import Process
from tests.harness import ROOT
from tests.harness.cluster import Cluster, use_test_contexts
from tests.harness.fleet import cgroups, fleets, host

OF_WARREN = ("m1", "m2", "m3")
OF_SWARM = ("m4", "m5", "m6")
CLUSTER = Cluster(name="bench", managers=OF_WARREN, tuned=False)
FLEET, REGISTRY = CLUSTER.name, CLUSTER.registry
IMAGE = f"{REGISTRY}/hello:1"
SHIMS, SANDBOXES = "shims", "sandboxes"
_SANDBOX_PROGRAMS = ("/catatonit", "/pause")
"""The programs of Warren's sandbox image and of the upstream one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class HostProcess(Process):
    """A process that the orchestrator or its container runtime runs on a host."""

    component: str
    """The name of the systemd unit, or `SHIMS` or `SANDBOXES`."""


def overhead(name: str, units: str, fleet: str = FLEET) -> tuple[HostProcess, ...]:
    """Returns all processes of the matching units, and the process of each sandbox."""
    found = []
    for pid in sorted(cgroups.processes(fleets.existing(fleet).host(name).cgroup)):
        with suppress(OSError):  # it has just exited
            group = Path(f"/proc/{pid}/cgroup").read_text()
            program = os.fsdecode(Path(f"/proc/{pid}/cmdline").read_bytes().partition(b"\0")[0])
            if component := component_of(program, group, units):
                found.append(HostProcess(component=component, pid=pid))
    return tuple(found)


def component_of(program: str, cgroup: str, units: str) -> str:
    """Returns the component that a process belongs to, or "" for tasks and the operating system."""
    if Path(program).name.startswith("containerd-shim"):
        return SHIMS
    if program in _SANDBOX_PROGRAMS:
        return SANDBOXES
    unit = re.search(rf"/system\.slice/({units})\.service\b", cgroup)
    return unit[1] if unit else ""


def daemons(name: str, unit: str) -> tuple[HostProcess, ...]:
    """Returns the processes of one unit, excluding containerd's shims."""
    return tuple(each for each in overhead(name, unit) if each.component == unit)


def kill(name: str, unit: str) -> None:
    """Sends SIGKILL to the unit's processes."""
    for daemon in daemons(name, unit):
        os.kill(daemon.pid, signal.SIGKILL)


def files(name: str) -> Path:
    """Returns a running host's root directory as the host sees it, including /run."""
    init = next(filter(cgroups.init_of_host, cgroups.processes(_host(name).cgroup)))
    return Path(f"/proc/{init}/root")


def _host(name: str) -> fleets.Host:
    return fleets.existing(FLEET).host(name)


def background_load() -> float:
    """Returns the fraction of this machine's CPUs that is busy while the hosts are idle."""
    before = busy_seconds()
    time.sleep(3.0)
    return (busy_seconds() - before) / 3.0 / (os.cpu_count() or 1)


def wait_idle(calm: float = 1.2, most: float = 8.0) -> None:
    """Waits until the CPUs have been almost idle for `calm` seconds, or at most `most` seconds."""
    began = calm_since = time.monotonic()
    while time.monotonic() - calm_since < calm and time.monotonic() - began < most:
        before = busy_seconds()
        time.sleep(0.2)
        if busy_seconds() - before > 0.1:
            calm_since = time.monotonic()


def busy_seconds() -> float:
    """Returns this machine's total CPU time since boot."""
    fields = list(map(int, Path("/proc/stat").read_text().split("\n", 1)[0].split()[1:9]))
    idle = fields[3] + fields[4]
    return (sum(fields) - idle) / os.sysconf("SC_CLK_TCK")


# ---------------------------------------------------------------- power


def off(names: Sequence[str]) -> None:
    """Shuts down the hosts that are running."""
    known = {each.name for each in fleets.existing(FLEET).hosts}
    CLUSTER.power_off(*known.intersection(names))


def cut(name: str) -> None:
    """Cuts a host's power."""
    host.kill(fleets.existing(FLEET), _host(name))


# ---------------------------------------------------------------- commands


def use() -> None:
    """Points this process's playbooks and clients at the benchmark hosts."""
    os.chdir(ROOT)
    os.environ["ANSIBLE_CONFIG"] = str(ROOT / "ansible.cfg")
    os.environ["WARREN_CONTEXT"] = FLEET
    use_test_contexts()


def say(text: str) -> None:
    print(f"bench: {text}", file=sys.stderr, flush=True)


def until(seconds: float, what: str, pause: float = 0.01) -> Iterator[None]:
    """Yields once per polling interval, and fails after `seconds`."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        yield
        time.sleep(pause)
    raise TimeoutError(f"{what}: not within {seconds:.0f} s")
