"""Defines counted devices, such as GPUs: how a service requests them and a node reports them.

Devices are grouped by their CDI kind, such as `nvidia.com/gpu`. The scheduler only counts them, and
the node chooses which ones a task gets (`core/tasks/devices.py`).
"""

from warren.model.constraints import Pattern
from warren.model.records import dataclass

GPU_KIND = "nvidia.com/gpu"
"""The kind that `gpus` is short for."""
ALL = "all"
"""The amount that requests every device of a kind on the task's node."""

_WORD = r"[A-Za-z]([A-Za-z0-9_.-]{0,251}[A-Za-z0-9])?"
KIND = Pattern(rf"{_WORD}/{_WORD}", f"a CDI device kind, such as {GPU_KIND}")
AMOUNT = Pattern(rf"0|[1-9][0-9]{{0,2}}|{ALL}", f"a whole number from 0 to 999, or {ALL}")


@dataclass(frozen=True, slots=True, kw_only=True)
class DeviceGroup:
    """The devices of one kind on a node."""

    kind: str
    names: tuple[str, ...] = ()
    """One CDI name for each distinct device."""
    withheld: str = ""
    """The reason why tasks cannot have these devices, or empty if they can."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeDevices:
    """The devices that a node's CDI specs describe. Written by its worker."""

    groups: tuple[DeviceGroup, ...] = ()
    """The groups, sorted by kind."""
    problems: tuple[str, ...] = ()
    """One line for each spec file or device that cannot be used."""

    def offered(self, kind: str) -> int:
        """Returns the number of devices of this kind that tasks can have."""
        return sum(len(g.names) for g in self.groups if g.kind == kind and not g.withheld)
