"""Manages a parent cgroup for each task, for the limits that CRI cannot express.

CRI has no pids limit, and a container's CPU shares are relative only to its siblings. Each task
therefore gets a parent cgroup with `pids.max` and its CPU weight, and the runtime creates the
containers inside it. The host's hierarchy is always detected: either v1, with one directory per
controller (also in hybrid mode), or v2.

A `cgroup_parent` that ends in `.slice` means that the runtime delegates cgroups to systemd
(SystemdCgroup). All tasks then share that slice, weights are relative within it, and pids are
limited through `unified`, which requires v2.

`containerd.py` calls this module. Each call is a few small writes under /sys and cannot block.
"""

from contextlib import suppress
from dataclasses import dataclass
from enum import Enum
from pathlib import Path

from warren.drivers.host import fallbacks
from warren.model.errors import DriverError
from warren.model.services import Resources

_V2_CONTROLLERS = "+cpu +memory +pids"
_NEEDS_V2 = "a pids limit requires cgroup v2, or a runtime without SystemdCgroup"


class Hierarchy(Enum):
    """The version of the cgroup interface that the controllers are attached to."""

    V1 = "v1"
    V2 = "v2"


def detect(root: Path) -> Hierarchy:
    """Detects the hierarchy. Only a v2 root lists its controllers; hybrid hosts count as v1."""
    return Hierarchy.V2 if (root / "cgroup.controllers").exists() else Hierarchy.V1


def shares_of(resources: Resources) -> int:
    """Derives CPU shares from the reservation, as Kubernetes does.

    A task without a CPU reservation gets the minimum.
    """
    return min(262_144, max(2, round(resources.reservations.cpus * 1024)))


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskCgroups:
    """Manages the tasks' parent cgroups under `parent`, such as `/warren`."""

    parent: str
    root: Path = Path("/sys/fs/cgroup")

    def name(self, task_id: str) -> str:
        """Returns the `cgroup_parent` to pass to the runtime."""
        if self.parent.endswith(".slice"):
            # All tasks share it, because systemd would never remove per-task slices.
            return self.parent
        return f"{self.parent.rstrip('/')}/{task_id}"

    def unified(self, resources: Resources) -> dict[str, str]:
        """Returns the container limits that can be set directly only on cgroup v2."""
        if detect(self.root) is Hierarchy.V1:
            return {}
        limits = {"pids.max": str(resources.limits.pids)} if resources.limits.pids else {}
        # containerd already denies swap to a container with a memory limit, but Debian 12's runc
        # does not pass that on to systemd, which then removes the limit on its next reload.
        if resources.limits.memory and any(self.root.glob("*/memory.swap.max")):
            limits["memory.swap.max"] = "0"
        return limits

    def prepare(self, task_id: str, resources: Resources, *, with_sandbox: bool = True) -> None:
        """Creates the task's parent cgroup if necessary, and sets its limits.

        `with_sandbox` means that the sandbox's process also runs in this cgroup.
        """
        try:
            match detect(self.root):
                case Hierarchy.V1:
                    self._prepare_v1(task_id, resources, others=int(with_sandbox))
                case Hierarchy.V2:
                    self._prepare_v2(task_id, resources)
        except OSError as error:
            raise DriverError(
                f"cannot limit the resources of {task_id}: {error.strerror} ({error.filename})"
            ) from error

    def limit_processes(self, task_id: str, container_id: str, limit: int) -> None:
        """Limits the processes of one container before it starts. On v2, `unified` does that."""
        if not limit or detect(self.root) is Hierarchy.V2:
            return
        if self.parent.endswith(".slice"):
            raise DriverError(_NEEDS_V2)
        directory = self.root / "pids" / self.name(task_id).lstrip("/") / container_id
        try:
            _set(directory, "pids.max", str(limit))
        except OSError as error:
            raise DriverError(f"cannot limit the processes of {task_id}: {error}") from error

    def processes(self, task_id: str, container_id: str) -> tuple[int, ...]:
        """Returns a container's PIDs from the kernel, without querying the runtime."""
        name = self.name(task_id).lstrip("/")
        for directory in (self.root, *(path for path in self.root.iterdir() if path.is_dir())):
            files = (directory / name).glob(f"*{container_id}*/**/cgroup.procs")
            found = {int(line) for file in files for line in file.read_text().split()}
            if found:
                return tuple(sorted(found))
        return ()

    def container_cgroup(self, task_id: str, container_id: str) -> str | None:
        """Returns the container's cgroup path, relative to the root (in v1, to each controller)."""
        name = self.name(task_id).lstrip("/")
        controller = "memory" if detect(self.root) is Hierarchy.V1 else ""
        with fallbacks.on_os_error("the cgroups of containers are not found"):
            for path in (self.root / controller / name).iterdir() if container_id else ():
                if container_id in path.name:
                    return f"{name}/{path.name}"
        return None

    def clean(self, task_id: str) -> None:
        """Removes the task's parent cgroup where it is empty. Another attempt may still use it."""
        if self.parent.endswith(".slice"):
            return
        name = self.name(task_id).lstrip("/")
        for directory in (self.root, *(path for path in self.root.iterdir() if path.is_dir())):
            with suppress(OSError):  # It is missing, or still in use and removed by a later call.
                (directory / name).rmdir()

    def _prepare_v1(self, task_id: str, resources: Resources, *, others: int) -> None:
        if self.parent.endswith(".slice"):
            if resources.limits.pids:
                raise DriverError(_NEEDS_V2)
            return
        name = self.name(task_id).lstrip("/")
        _set(self.root / "cpu" / name, "cpu.shares", str(shares_of(resources)))
        if resources.limits.pids:
            _set(self.root / "pids" / name, "pids.max", str(resources.limits.pids + others))

    def _prepare_v2(self, task_id: str, resources: Resources) -> None:
        if self.parent.endswith(".slice"):
            return
        directory = self.root
        for part in self.name(task_id).strip("/").split("/"):
            (directory / "cgroup.subtree_control").write_text(_V2_CONTROLLERS)
            directory /= part
            directory.mkdir(exist_ok=True)
        weight = 1 + ((shares_of(resources) - 2) * 9999) // 262_142
        _set(directory, "cpu.weight", str(weight))


def _set(directory: Path, name: str, value: str) -> None:
    directory.mkdir(parents=True, exist_ok=True)
    (directory / name).write_text(value)
