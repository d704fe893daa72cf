"""Defines what a stack is granted, and which names belong to it.

An object is in a stack if its name is the stack's name, or starts with that and a hyphen. Two
configured stacks cannot overlap, so an object is in at most one of them.
"""

from collections.abc import Iterable
from typing import Annotated

from warren.model.constraints import DNS_LABEL, PortRange, Range, WebHost
from warren.model.records import dataclass
from warren.model.services import Priority
from warren.model.units import Bytes

STACKS_MAX = 1000
"""The maximum number of configured stacks."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StackQuota:
    """The most that the services of a stack may ask for together. Zero means no limit."""

    cpus: Annotated[float, Range(0, 1_000_000)] = 0.0
    memory: Bytes = Bytes(0)
    tasks: Annotated[int, Range(0, 1_000_000)] = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class SharedObjects:
    """The objects outside a stack that its services may use, but that it cannot change."""

    secrets: tuple[Annotated[str, DNS_LABEL], ...] = ()
    configs: tuple[Annotated[str, DNS_LABEL], ...] = ()
    volumes: tuple[Annotated[str, DNS_LABEL], ...] = ()
    services: tuple[Annotated[str, DNS_LABEL], ...] = ()
    images: tuple[str, ...] = ()
    """The repositories of pushed images."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StackSettings:
    """One entry of the `stacks` key of the cluster settings."""

    hosts: tuple[Annotated[str, WebHost()], ...] = ()
    """The hosts of its routes. A wildcard also grants the names that it matches."""
    published_ports: tuple[Annotated[str, PortRange()], ...] = ()
    max_priority: Priority = Priority.NORMAL
    shared: SharedObjects = SharedObjects()
    quota: StackQuota = StackQuota()


def contains(stack: str, name: str) -> bool:
    """Returns whether an object with this name is in the stack."""
    return name.startswith(stack) and name[len(stack) : len(stack) + 1] in ("", "-")


def stack_of(name: str, stacks: Iterable[str]) -> str:
    """Returns the one of `stacks` that contains the name, or an empty string."""
    return next((stack for stack in stacks if contains(stack, name)), "")
