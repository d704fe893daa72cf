"""Defines the scheduling filters for GPUs and other counted devices.

A request for `all` devices needs a node on which none is reserved, and leaves none for others, even
if the node gains devices later. It therefore counts as more devices than any node can have.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Protocol, TypeVar

from warren.core.placement.explanations import format_rejections
from warren.core.placement.volume_filters import VolumeTarget
from warren.model.devices import ALL
from warren.model.nodes import Node
from warren.model.services import TaskTemplate

T = TypeVar("T")

EVERY_DEVICE = 1_000_000
"""The number of devices that a request for `all` reserves."""

DeviceCounts = tuple[tuple[str, int], ...]


class DeviceUsage(VolumeTarget, Protocol):
    """A node with the number of reserved devices of each kind."""

    @property
    def devices(self) -> Mapping[str, int]: ...


@dataclass(frozen=True, slots=True)
class HasDevices:
    """A `Filter` that requires the node to offer enough devices, whether or not they are free."""

    kind: str
    count: int
    detail: str = field(default="", compare=False)

    def passes(self, usage: VolumeTarget) -> bool:
        return usage.node.description.devices.offered(self.kind) >= self.count

    def among(self, nodes: Iterable[VolumeTarget]) -> "HasDevices":
        """Returns a copy whose explanation says what these nodes have instead."""
        rejected = [usage.node for usage in nodes if not self.passes(usage)]
        return replace(self, detail=self._describe(rejected))

    def explain(self, count: int, total: int) -> str:
        amount = _amount(self.count, self.kind)
        part = (f"does not offer {amount}", f"do not offer {amount}")
        text = format_rejections(count, total, f"no node offers {amount}", part)
        if not self.detail:
            return text
        return f"{text}: {self.detail}" if count == total else f"{text} ({self.detail})"

    def _describe(self, nodes: list[Node]) -> str:
        groups = [(node, group) for node in nodes for group in node.description.devices.groups]
        own = [(node, group) for node, group in groups if group.kind == self.kind]
        for node, group in own:
            if len(group.names) >= self.count:
                return f"on {node.spec.name}, {group.withheld}"
        if own:
            node, group = max(own, key=lambda each: len(each[1].names))
            return f"the most is {len(group.names)}, on {node.spec.name}"
        for node in nodes:
            for problem in node.description.devices.problems:
                return f"on {node.spec.name}, {problem}"
        others = sorted({group.kind for _, group in groups})
        return f"the nodes have {', '.join(others[:5])}" if others else ""


@dataclass(frozen=True, slots=True)
class FreeDevices:
    """A `Filter` that requires enough devices of a kind that no task has reserved."""

    kind: str
    count: int

    def passes(self, usage: DeviceUsage) -> bool:
        offered = usage.node.description.devices.offered(self.kind)
        reserved = usage.devices.get(self.kind, 0)
        if self.count == EVERY_DEVICE:
            return offered > 0 and not reserved
        return reserved + self.count <= offered

    def explain(self, count: int, total: int) -> str:
        amount = f"{_amount(self.count, self.kind)} free"
        part = (f"does not have {amount}", f"do not have {amount}")
        return format_rejections(count, total, f"no node has {amount}", part)


def counts_of(template: TaskTemplate) -> DeviceCounts:
    """Returns the number of devices of each kind that a task of the template reserves."""
    amounts = template.resources.reservations.device_amounts
    if not amounts:  # This is asked for every task.
        return ()
    return tuple((kind, EVERY_DEVICE if text == ALL else int(text)) for kind, text in amounts)


def added(reserved: Mapping[str, int], counts: DeviceCounts, sign: int) -> Mapping[str, int]:
    """Returns the reservations with `counts` added if `sign` is 1, or subtracted if it is -1."""
    changed = {**reserved, **{kind: reserved.get(kind, 0) + sign * n for kind, n in counts}}
    return {kind: count for kind, count in changed.items() if count}


def reserved_on(node: Node, templates: Iterable[TaskTemplate]) -> dict[str, int]:
    """Returns the number of devices that these tasks reserve on the node, by kind."""
    found: dict[str, int] = {}
    for kind, count in (each for template in templates for each in counts_of(template)):
        actual = node.description.devices.offered(kind) if count == EVERY_DEVICE else count
        found[kind] = found.get(kind, 0) + actual
    return found


def format_free(kind: str, nodes: Sequence[DeviceUsage]) -> str:
    """Returns how many devices of the kind are free on these nodes, such as `1 of 4`."""
    counts = [(n.node.description.devices.offered(kind), n.devices.get(kind, 0)) for n in nodes]
    free = sum(max(0, offered - reserved) for offered, reserved in counts)
    return f"{free} of {sum(offered for offered, _ in counts)}"


def node_filters(template: TaskTemplate) -> tuple[HasDevices, ...]:
    """Returns the filters that depend only on the node."""
    counts = counts_of(template)
    return tuple(HasDevices(kind, 1 if count == EVERY_DEVICE else count) for kind, count in counts)


def free_filters(template: TaskTemplate) -> tuple[FreeDevices, ...]:
    """Returns the filters that depend on the node's other tasks."""
    return tuple(FreeDevices(kind, count) for kind, count in counts_of(template))


def for_one_node(failed: Sequence[T], usage: VolumeTarget) -> list[T | HasDevices]:
    """Returns the filters that explain why one node fails. A missing device is named only once."""
    missing = {each.kind for each in failed if isinstance(each, HasDevices)}
    return [
        each.among([usage]) if isinstance(each, HasDevices) else each
        for each in failed
        if not (isinstance(each, FreeDevices) and each.kind in missing)
    ]


def _amount(count: int, kind: str) -> str:
    if count == EVERY_DEVICE:
        return f"all of its {kind} devices"
    return f"{count} {kind} {'device' if count == 1 else 'devices'}"
