"""Creates, lists, kills and removes the cgroups of a host, on cgroup v1, v2 or a hybrid.

A host starts in its own cgroup in every hierarchy, so that cgroup is the root of the namespace that
nspawn creates. The cgroup also finds all of a host's processes after a crash, without a PID file
whose PID may have been reused. The registry runs in a cgroup too.
"""

import contextlib
import os
import signal
import subprocess
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

from tests.harness.fleet import commands
from tests.harness.fleet.errors import FleetError

MOUNT = Path("/sys/fs/cgroup")
# Each host has two cgroups. cgroup v2 allows no processes in a cgroup that delegates controllers,
# so the shell that restarts a rebooting host cannot share the host's cgroup.
POWER, MACHINE = "power", "machine"

ENTER = 'while [ "$1" != -- ]; do echo $$ > "$1" || exit 1; shift; done; shift; exec "$@"'
POWER_SUPPLY = 'code=133; while [ "$code" = 133 ]; do "$@"; code=$?; done; exit "$code"'


def hierarchies() -> tuple[Path, ...]:
    """Returns the mounted hierarchies: one for cgroup v2, or one per controller for v1."""
    if (MOUNT / "cgroup.controllers").exists():
        return (MOUNT,)
    found = {entry.resolve() for entry in MOUNT.iterdir() if (entry / "cgroup.procs").exists()}
    if not found:
        raise FleetError(f"no cgroup hierarchy is mounted at {MOUNT}")
    return tuple(sorted(found))


def start(group: str, argv: Sequence[str], log: Path) -> None:
    """Starts a background program in the cgroup, with its output appended to the log.

    A shell supervises the program. It reaps the program even if PID 1 is slow to, and restarts it
    on exit code 133, with which nspawn signals a reboot.
    """
    _create(group)
    supply = ["sh", "-c", POWER_SUPPLY, "sh", *_entering(group, MACHINE, argv)]
    with log.open("ab") as output:
        process = subprocess.Popen(
            _entering(group, POWER, supply),
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.STDOUT,
            cwd="/",
            start_new_session=True,
        )
    while not processes(group) and process.poll() is None:
        time.sleep(0.002)


def run(group: str, argv: Sequence[str], environment: Mapping[str, str]) -> str:
    """Runs a program to completion in the cgroup, and kills leftover processes before and after."""
    kill(group)
    _create(group)
    try:
        inside = _entering(group, MACHINE, argv)
        return commands.run(inside, environment=environment, label=argv[0])
    finally:
        kill(group)


def prioritize(group: str) -> None:
    """Gives the cgroup four times the default CPU weight, so that it keeps a core under load."""
    for hierarchy in hierarchies():
        for name, weight in (("cpu.shares", 4 * 1024), ("cpu.weight", 4 * 100)):
            if (file := hierarchy / group / name).exists():
                file.write_text(str(weight), encoding="ascii")


def _create(group: str) -> None:
    for hierarchy in hierarchies():
        if hierarchy == MOUNT:
            _hand_out_controllers(hierarchy)
        for part in (group, f"{group}/{POWER}", f"{group}/{MACHINE}"):
            directory = hierarchy / part
            directory.mkdir(exist_ok=True)
            _fill_cpuset(directory)
        if hierarchy == MOUNT:
            _hand_out_controllers(hierarchy / group)


def _fill_cpuset(directory: Path) -> None:
    """Copies the parent's cpuset, because a new v1 cpuset is empty and rejects every process."""
    if not (directory / "cgroup.clone_children").exists():
        return
    for name in ("cpuset.cpus", "cpuset.mems"):
        file = directory / name
        if file.exists() and not file.read_text(encoding="ascii").strip():
            file.write_text((directory.parent / name).read_text(encoding="ascii"), encoding="ascii")
            (directory / "cgroup.clone_children").write_text("1", encoding="ascii")


def _hand_out_controllers(directory: Path) -> None:
    for controller in (directory / "cgroup.controllers").read_text(encoding="ascii").split():
        with contextlib.suppress(OSError):  # some kernels keep a controller at the root
            (directory / "cgroup.subtree_control").write_text(f"+{controller}", encoding="ascii")


def _entering(group: str, part: str, argv: Sequence[str]) -> list[str]:
    """Returns a command that joins that part of the cgroup in every hierarchy and execs `argv`."""
    files = [str(hierarchy / group / part / "cgroup.procs") for hierarchy in hierarchies()]
    return ["sh", "-c", ENTER, "sh", *files, "--", *argv]


def processes(group: str) -> frozenset[int]:
    """Returns the PIDs in the cgroup and its descendants, in all hierarchies."""
    found: set[int] = set()
    for hierarchy in hierarchies():
        for directory in _tree(hierarchy / group):
            with contextlib.suppress(OSError):  # the cgroup is gone or threaded
                text = (directory / "cgroup.procs").read_text(encoding="ascii")
                found.update(map(int, text.split()))
    return frozenset(found)


def signal_all(pids: Iterable[int], number: int) -> None:
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def init_of_host(pid: int) -> bool:
    """Returns True if the process is PID 1 of a child PID namespace, which exits with it."""
    numbers = _numbers(str(pid))
    return len(numbers) == len(_numbers("self")) + 1 and numbers[-1] == "1"


def wait_empty(group: str, *, timeout_s: float) -> bool:
    """Waits until the cgroup has no processes. Returns False on timeout."""
    deadline = time.monotonic() + timeout_s
    while processes(group):
        if time.monotonic() > deadline:
            return False
        time.sleep(0.02)
    return True


def kill(group: str) -> None:
    """Kills all processes in the cgroup, starting with a host's init, and removes the cgroup."""
    deadline = time.monotonic() + 20
    while pids := processes(group):
        if time.monotonic() > deadline:
            raise FleetError(f"{group}: cannot kill processes {sorted(pids)}")
        signal_all(sorted(pids, key=init_of_host, reverse=True), signal.SIGKILL)
        time.sleep(0.02)
    remove(group)


def remove(group: str) -> None:
    """Removes an empty cgroup from every hierarchy. It retries, because the kernel may lag."""
    deadline = time.monotonic() + 10
    for hierarchy in hierarchies():
        while (hierarchy / group).exists():
            for directory in sorted(_tree(hierarchy / group), reverse=True):
                with contextlib.suppress(OSError):
                    directory.rmdir()
            if time.monotonic() > deadline:
                raise FleetError(f"cgroup {hierarchy / group} is still in use")
            time.sleep(0.002)


def groups(fleet: str) -> frozenset[str]:
    """Returns the existing cgroups of the fleet's hosts and registry, ignoring the state files."""
    prefix = f"warren-{fleet}-"
    return frozenset(
        entry.name
        for hierarchy in hierarchies()
        for entry in hierarchy.glob(f"{prefix}*")
        if "-" not in entry.name.removeprefix(prefix)  # skips fleets with a longer name
    )


def _tree(directory: Path) -> Iterator[Path]:
    for parent, _, _ in os.walk(directory):
        yield Path(parent)


def _numbers(process: str) -> list[str]:
    """Returns a process's PIDs from our PID namespace inward, or none if it has exited."""
    try:
        status = Path(f"/proc/{process}/status").read_text(encoding="utf-8")
    except OSError:
        return []
    return next(line.split()[1:] for line in status.splitlines() if line.startswith("NSpid:"))
