"""Defines what a stack is granted, and which names belong to it.

An object is in a stack if its name is the stack's name, or starts with that and a hyphen. Two
configured stacks cannot overlap, so an object is in at most one of them.
"""

from collections.abc import Container, Iterator, Mapping
from typing import Annotated

from warren.model import web_addresses
from warren.model.constraints import DNS_LABEL, ImageName, PortRange, Range, WebHost
from warren.model.field_docs import FieldDoc
from warren.model.pushed_images import pushed_repository
from warren.model.records import dataclass
from warren.model.services import Priority
from warren.model.units import Bytes, format_bytes

STACKS_MAX = 1000
RESOURCES = ("tasks", "cpus", "memory")
_NAME_MAX = 64
_Names = tuple[Annotated[str, DNS_LABEL], ...]
_UNLIMITED = Bytes(0)


@dataclass(frozen=True, slots=True, kw_only=True)
class StackQuota:
    """The most that the services of a stack may ask for together. Zero means no limit."""

    cpus: Annotated[float, Range(0, 1_000_000), FieldDoc("sum of the tasks' CPU limits")] = 0.0
    memory: Annotated[Bytes, FieldDoc("sum of the tasks' memory limits")] = _UNLIMITED
    tasks: Annotated[int, Range(0, 1_000_000), FieldDoc("number of tasks")] = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class SharedObjects:
    """The objects outside a stack that its services may use, but that it cannot change."""

    secrets: Annotated[_Names, FieldDoc("secrets of others that it may use")] = ()
    configs: Annotated[_Names, FieldDoc("configs of others that it may use")] = ()
    volumes: Annotated[_Names, FieldDoc("volumes of others that it may mount")] = ()
    services: Annotated[_Names, FieldDoc("services of others for forward_auth and affinity")] = ()
    backup_targets: Annotated[_Names, FieldDoc("backup targets that it may use")] = ()
    images: Annotated[
        tuple[Annotated[str, ImageName()], ...], FieldDoc("pushed images that it may run")
    ] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class StackSettings:
    """One entry of the `stacks` key of the cluster settings."""

    hosts: Annotated[
        tuple[Annotated[str, WebHost()], ...],
        FieldDoc("hosts of its routes; a wildcard grants all names below its domain"),
    ] = ()
    published_ports: Annotated[
        tuple[Annotated[str, PortRange()], ...],
        FieldDoc("ports or ranges that it may publish, such as 8100-8199"),
    ] = ()
    max_priority: Annotated[Priority, FieldDoc("highest priority of a service")] = Priority.NORMAL
    volume_drivers: Annotated[_Names, FieldDoc("volume drivers besides local")] = ()
    shared: Annotated[SharedObjects, FieldDoc("objects that it may use")] = SharedObjects()
    quota: Annotated[StackQuota, FieldDoc("most that it may ask for")] = StackQuota()

    def __post_init__(self) -> None:
        """Normalizes the hosts, as routes do."""
        object.__setattr__(self, "hosts", tuple(map(web_addresses.clean_host, self.hosts)))


@dataclass(frozen=True, slots=True, kw_only=True)
class StackUsage:
    """What the services of a stack ask for together, and its quota."""

    stack: str
    used: StackQuota = StackQuota()
    quota: StackQuota = StackQuota()

    def exceeded(self) -> Iterator[tuple[str, float, float]]:
        """Yields each resource whose sum is above the quota, with that sum and the quota."""
        for resource in RESOURCES:
            used, limit = getattr(self.used, resource), getattr(self.quota, resource)
            if 0 < limit < used:
                yield resource, used, limit


def quota_refusal(stack: str, resource: str, needed: float, limit: float) -> str:
    """Returns the message for a change that raises a sum above the quota."""
    return (
        f"the stack {stack} would need {format_amount(needed, resource)}, but its quota is "
        f"{format_amount(limit, resource)}"
    )


def format_amount(value: float, resource: str) -> str:
    """Formats an amount of one of `RESOURCES`, such as `2 CPUs`."""
    if resource == "memory":
        return f"{format_bytes(int(value))} of memory"
    return f"{value:.10g} {'CPU' if resource == 'cpus' else 'task'}{'' if value == 1 else 's'}"


def stack_of(name: str, stacks: Container[str]) -> str:
    """Returns the one of `stacks` that contains the name, or an empty string."""
    while name and name not in stacks:
        name = name[:_NAME_MAX].rpartition("-")[0]
    return name


def image_owner(image: str) -> str:
    """Returns the part of an image's name that places it in a stack: `shop` for `shop/web:2`.

    It is empty if the name starts with a registry.
    """
    first = pushed_repository(image).partition("/")[0] if image else ""
    return "" if "." in first or ":" in first else first


def holders_of_host(host: str, stacks: Mapping[str, StackSettings]) -> frozenset[str]:
    """Returns the stacks with the most specific grant for a route's host.

    A wildcard therefore never includes a name that is granted to another stack.
    """
    labels = host.split(".")
    wildcards = (".".join(("*", *labels[start:])) for start in range(1, len(labels)))
    for grant in (host, *wildcards):
        if found := frozenset(name for name, each in stacks.items() if grant in each.hosts):
            return found
    return frozenset()
