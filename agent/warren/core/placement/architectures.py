"""Filters nodes by the CPU architectures that an image is built for. `filters.py` uses this.

A constraint on `node.arch` disables this filter, because an image's labels are often wrong and the
user's choice takes precedence.
"""

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Protocol as TypingProtocol

from warren.core.placement.explanations import format_rejections
from warren.model.architectures import runnable_on
from warren.model.nodes import Node
from warren.model.services import TaskTemplate

_ARCH_PROPERTY = "node.arch"


class HasNode(TypingProtocol):
    """The part of `filters.NodeUsage` that this filter reads."""

    @property
    def node(self) -> Node: ...


@dataclass(frozen=True, slots=True)
class SupportsArchitecture:
    """Requires the image to have a build for the node's CPU architecture."""

    architectures: tuple[str, ...]
    cluster_architectures: tuple[str, ...] = ()
    """The architectures of all nodes, most common first. They are used only in the explanation."""

    def passes(self, usage: HasNode) -> bool:
        """Returns whether the node can run the image. A node with an unknown architecture
        passes.
        """
        runs = compatible_with(usage.node)
        return not runs or not set(runs).isdisjoint(self.architectures)

    def among(self, usages: Iterable[HasNode]) -> "SupportsArchitecture":
        """Returns a copy of the filter whose explanation lists these nodes' architectures."""
        found = Counter(runs[0] for usage in usages if (runs := compatible_with(usage.node)))
        return replace(self, cluster_architectures=tuple(name for name, _ in found.most_common()))

    def explain(self, count: int, total: int) -> str:
        wanted, there = " or ".join(self.architectures), " or ".join(self.cluster_architectures)
        if count == total and there:
            return f"no node has architecture {wanted} ({count} of {total} are {there})"
        part = (f"does not have architecture {wanted}", f"do not have architecture {wanted}")
        return format_rejections(count, total, f"no node has architecture {wanted}", part)


def filters_for(template: TaskTemplate) -> tuple[SupportsArchitecture, ...]:
    """Returns a filter for each image with known architectures, or none if `node.arch` is
    constrained.
    """
    decided = any(
        text.strip().startswith(_ARCH_PROPERTY) for text in template.placement.constraints
    )
    return () if decided else tuple(map(SupportsArchitecture, of(template)))


def of(template: TaskTemplate) -> tuple[tuple[str, ...], ...]:
    """Returns the architectures of each container's image, without unknown and repeated ones."""
    found = (template.architectures, *(each.architectures for each in template.sidecars))
    return tuple(dict.fromkeys(filter(None, found)))


def can_run_together(template: TaskTemplate) -> bool:
    """Returns whether any kind of CPU passes all of the template's filters."""
    needed = [set(each.architectures) for each in filters_for(template)]
    cpus = [runnable_on(name) for names in needed for name in names]
    return not needed or any(all(names.intersection(runs) for names in needed) for runs in cpus)


def compatible_with(node: Node) -> tuple[str, ...]:
    """Returns the image architectures that the node can run, native first, if they are known."""
    own = node.description.architecture
    return runnable_on(own)
