"""Defines the resource limits and reservations of a container."""

from dataclasses import dataclass
from typing import Annotated

from warren.model.constraints import Range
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


@dataclass(frozen=True, slots=True, kw_only=True)
class Resources:
    """The limits and reservations of a task. A reservation must not exceed its limit."""

    limits: ResourceLimits = ResourceLimits()
    reservations: ResourceReservations = ResourceReservations()
