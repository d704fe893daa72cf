"""Defines the resource limits and reservations of a container."""

from collections.abc import Mapping
from dataclasses import field
from typing import Annotated

from warren.model.constraints import OrNothing, Range
from warren.model.devices import AMOUNT, GPU_KIND, KIND
from warren.model.records import dataclass
from warren.model.units import Bytes


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceLimits:
    """The maximum resources that a task may use. Zero means no limit."""

    memory: Bytes = Bytes(0)
    cpus: Annotated[float, Range(0, 1024)] = 0.0
    pids: Annotated[int, Range(0, 4_194_304)] = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class ResourceReservations:
    """The resources that the scheduler reserves for a task on its node."""

    memory: Bytes = Bytes(0)
    cpus: Annotated[float, Range(0, 1024)] = 0.0
    gpus: Annotated[str, OrNothing(AMOUNT)] = ""
    """The short form of the entry for `nvidia.com/gpu` in `devices`."""
    devices: Mapping[Annotated[str, KIND], Annotated[str, AMOUNT]] = field(default_factory=dict)
    """The number of devices that only this task may use, or `all`, by CDI kind."""

    @property
    def device_amounts(self) -> tuple[tuple[str, str], ...]:
        """The kind and amount of each request in `gpus` and `devices`, sorted by kind."""
        if not self.gpus and not self.devices:
            return ()
        amounts = {**self.devices, GPU_KIND: self.gpus} if self.gpus else self.devices
        return tuple(sorted(each for each in amounts.items() if each[1] != "0"))


@dataclass(frozen=True, slots=True, kw_only=True)
class Resources:
    """The limits and reservations of a task. A reservation must not exceed its limit."""

    limits: ResourceLimits = ResourceLimits()
    reservations: ResourceReservations = ResourceReservations()
