"""Reads a container's resource usage from its cgroup files and network counters.

The runtime's statistics take 5 to 17 ms per container, whereas these files take 0.1 ms. One class
reads the files, and pure functions parse them. `containerd.py` calls this module.
"""

import os
from collections.abc import Iterable, Mapping
from pathlib import Path
from threading import Lock

from warren.drivers.host import fallbacks
from warren.drivers.runtime.cgroups import Hierarchy, TaskCgroups, detect
from warren.model.instances import Instance
from warren.model.usages import Usage

FILES = {
    Hierarchy.V1: (
        "cpuacct/cpuacct.usage",
        "cpu/cpu.stat",
        "memory/memory.usage_in_bytes",
        "memory/memory.stat",
        "memory/memory.oom_control",
        "pids/pids.current",
        "memory/cgroup.procs",
    ),
    Hierarchy.V2: (
        "cpu.stat",
        "memory.current",
        "memory.stat",
        "memory.events",
        "pids.current",
        "cgroup.procs",
    ),
}
"""The files to read. In v1, each name starts with its controller's directory. The last file lists
the PIDs.
"""


class UsageReader:
    """Reads the resource usage of the containers on one host.

    The cgroup files stay open, because opening one takes three times as long as reading it. Open
    files do not prevent the removal of a cgroup.
    """

    def __init__(self, cgroups: TaskCgroups, proc: Path = Path("/proc")) -> None:
        self._cgroups = cgroups
        self._proc = proc
        self._handles: dict[str, tuple[int, ...]] = {}
        """The file descriptors of each container, in the order of `FILES`."""
        self._lock = Lock()

    def read_all(self, instances: Iterable[Instance]) -> dict[str, Usage]:
        """Returns the total usage of each task's instances by task ID, without exited ones."""
        wanted = tuple(instances)
        with self._lock:
            self._close_all_but({each.container_id for each in wanted})
            hierarchy = detect(self._cgroups.root)
            found: dict[str, Usage] = {}
            for instance in wanted:
                if (usage := self._read(instance, hierarchy)) is not None:
                    known = found.get(instance.task_id)
                    found[instance.task_id] = usage if known is None else known.plus(usage)
            return found

    def close(self) -> None:
        """Closes all files."""
        with self._lock:
            self._close_all_but(set())

    def _read(self, instance: Instance, hierarchy: Hierarchy) -> Usage | None:
        handles = self._handles.get(instance.container_id)
        if handles is None:
            cgroup = self._cgroups.container_cgroup(instance.task_id, instance.container_id)
            if cgroup is None:
                return None
            handles = tuple(self._open_file(cgroup, name) for name in FILES[hierarchy])
            self._handles[instance.container_id] = handles
        files = dict(zip(FILES[hierarchy], map(_text, handles), strict=True))
        process = _process(self._cgroups, instance, files.pop(FILES[hierarchy][-1]))
        if not process:
            return None
        network = self._network(process)
        return parse_v1(files, network) if hierarchy is Hierarchy.V1 else parse_v2(files, network)

    def _open_file(self, cgroup: str, name: str) -> int:
        controller, _, file = name.rpartition("/")
        return _open(f"{self._cgroups.root}/{controller}/{cgroup}/{file}")

    def _network(self, process: str) -> str:
        """Reads `net/dev` and closes it, because an open file keeps the network namespace alive."""
        handle = _open(f"{self._proc}/{process}/net/dev")
        try:
            return _text(handle)
        finally:
            _close(handle)

    def _close_all_but(self, wanted: set[str]) -> None:
        for container in self._handles.keys() - wanted:
            for handle in self._handles.pop(container):
                _close(handle)


def parse_v1(files: Mapping[str, str], network: str = "") -> Usage:
    """Parses the cgroup v1 files and `net/dev`. Missing values count as zero."""
    memory = files.get("memory/memory.stat")
    received, sent = traffic(network)
    return Usage(
        cpu_seconds=_number(files.get("cpuacct/cpuacct.usage")) / 1e9,
        cpu_throttled_seconds=_value(files.get("cpu/cpu.stat"), "throttled_time") / 1e9,
        memory_bytes=_working_set(
            files.get("memory/memory.usage_in_bytes"), _value(memory, "total_inactive_file")
        ),
        received_bytes=received,
        sent_bytes=sent,
        processes=_number(files.get("pids/pids.current")),
        oom_kills=_value(files.get("memory/memory.oom_control"), "oom_kill"),
    )


def parse_v2(files: Mapping[str, str], network: str = "") -> Usage:
    """Parses the cgroup v2 files and `net/dev`. Missing values count as zero."""
    cpu = files.get("cpu.stat")
    received, sent = traffic(network)
    return Usage(
        cpu_seconds=_value(cpu, "usage_usec") / 1e6,
        cpu_throttled_seconds=_value(cpu, "throttled_usec") / 1e6,
        memory_bytes=_working_set(
            files.get("memory.current"), _value(files.get("memory.stat"), "inactive_file")
        ),
        received_bytes=received,
        sent_bytes=sent,
        processes=_number(files.get("pids.current")),
        oom_kills=_value(files.get("memory.events"), "oom_kill"),
    )


def traffic(text: str) -> tuple[int, int]:
    """Returns the bytes received and sent on non-loopback interfaces, from `/proc/PID/net/dev`."""
    received = sent = 0
    for line in text.splitlines():
        name, separator, rest = line.partition(":")
        fields = rest.split()
        if separator and name.strip() != "lo" and len(fields) > 8:
            received, sent = received + int(fields[0]), sent + int(fields[8])
    return received, sent


def _process(cgroups: TaskCgroups, instance: Instance, listed: str) -> str:
    """Returns any PID of the container, as all of its processes share one network.

    If they are all in child cgroups that the container created, a slower search is needed.
    """
    if listed:
        return listed.split("\n", 1)[0]
    found = cgroups.processes(instance.task_id, instance.container_id)
    return str(found[0]) if found else ""


_MISSING = -1
_BYTES_MAX = 65536


def _open(path: str) -> int:
    with fallbacks.on_os_error("some metrics of tasks are missing"):
        return os.open(path, os.O_RDONLY | os.O_CLOEXEC)
    return _MISSING


def _text(handle: int) -> str:
    """Reads a file, or returns an empty string if it is missing or the container has exited."""
    try:
        return os.pread(handle, _BYTES_MAX, 0).decode()
    except OSError:
        return ""


def _close(handle: int) -> None:
    if handle != _MISSING:
        os.close(handle)


def _working_set(used: str | None, droppable: int) -> int:
    return max(0, _number(used) - droppable)


def _number(text: str | None) -> int:
    return int(text) if text else 0


def _value(text: str | None, name: str) -> int:
    """Returns the value of the line `name value`, without parsing up to fifty other lines."""
    lines = f"\n{text or ''}"
    begin = lines.find(f"\n{name} ")
    if begin < 0:
        return 0
    word = lines[begin + len(name) + 2 :].partition("\n")[0]
    return int(word) if word.isdecimal() else 0
