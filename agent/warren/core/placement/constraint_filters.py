"""Filters nodes by a service's placement constraints. `filters.py` uses this.

`model/node_constraints.py` defines the constraint syntax.
"""

import re
from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import Protocol as TypingProtocol

from warren.core.placement.explanations import format_rejections
from warren.model import node_constraints
from warren.model.architectures import normalized
from warren.model.node_constraints import LABEL, VERSIONS, NodeConstraint, Operator
from warren.model.nodes import Node

_SHOWN_MAX = 3


class ConstraintTarget(TypingProtocol):
    """The part of `filters.NodeUsage` that these filters read."""

    @property
    def node(self) -> Node: ...


@dataclass(frozen=True, slots=True)
class MeetsConstraint:
    """Requires the node to meet a constraint. A node without the label meets `!=` and `not in`."""

    constraint: NodeConstraint

    def passes(self, usage: ConstraintTarget) -> bool:
        actual, values = properties(usage.node, self.constraint.property), self.constraint.values
        match self.constraint.operator:
            case Operator.EQUAL | Operator.IN:
                return self._is_one_of(actual, values)
            case Operator.NOT_EQUAL | Operator.NOT_IN:
                return not self._is_one_of(actual, values)
            case Operator.EXISTS:
                return bool(actual)
            case Operator.LIKE:
                return any(fnmatchcase(each, values[0]) for each in actual)
            case _:
                return any(self._compares(each, values[0]) for each in actual)

    def _is_one_of(self, actual: Collection[str], values: Collection[str]) -> bool:
        if self.constraint.property not in VERSIONS:
            return any(value in actual for value in values)
        return any(_compare_versions(each, value) == 0 for each in actual for value in values)

    def _compares(self, version: str, expected: str) -> bool:
        difference = _compare_versions(version, expected)
        match self.constraint.operator:
            case Operator.LESS:
                return difference < 0
            case Operator.AT_MOST:
                return difference <= 0
            case Operator.MORE:
                return difference > 0
            case _:
                return difference >= 0

    def explain(self, count: int, total: int) -> str:
        text = self.constraint.text
        part = (f"does not meet {text}", f"do not meet {text}")
        return format_rejections(count, total, f"no node meets {text}", part)

    def explain_all(self, nodes: Collection[ConstraintTarget]) -> str:
        """Explains why no node passes, with their actual values: `no node has arm64 (3 of 3 are
        amd64)`.

        Names, roles and labels are not listed, because the user set them.
        """
        constraint = self.constraint
        if constraint.property in ("node.name", "node.role") or constraint.property.startswith(
            LABEL
        ):
            return self.explain(len(nodes), len(nodes))
        found = Counter(
            (properties(each.node, constraint.property) or ("unknown",))[0] for each in nodes
        )
        total = f"{len(nodes)} of " if len(found) == 1 else ""
        parts = [
            f"{total}{count} {'is' if count == 1 else 'are'} {value}"
            for value, count in found.most_common(_SHOWN_MAX)
        ]
        if len(found) > _SHOWN_MAX:
            parts.append("and others")
        simple = constraint.property == "node.arch" and constraint.operator is Operator.EQUAL
        what = f"has {constraint.values[0]}" if simple else f"meets {constraint.text}"
        return f"no node {what} ({', '.join(parts)})"


@dataclass(frozen=True, slots=True)
class InvalidConstraint:
    """Represents a constraint that cannot be parsed. No node passes it."""

    text: str

    def passes(self, usage: ConstraintTarget) -> bool:  # noqa: ARG002 - the Protocol's parameter
        return False

    def explain(self, count: int, total: int) -> str:
        whole = f"constraint {self.text!r} is invalid"
        return format_rejections(count, total, whole, (f"fails: {whole}", f"fail: {whole}"))


def parse_filter(text: str) -> MeetsConstraint | InvalidConstraint:
    """Returns the filter for a constraint.

    The API rejects invalid constraints, but one that was stored anyway must not crash a loop.
    """
    try:
        return MeetsConstraint(node_constraints.parse(text))
    except ValueError:
        return InvalidConstraint(text)


def properties(node: Node, name: str) -> tuple[str, ...]:
    """Returns the node's values for a property, canonical spelling first, or () if it has none."""
    description = node.description
    match name:
        case "node.name":
            return (node.spec.name,)
        case "node.role":
            return tuple(role.value for role in node.spec.roles)
        case "node.arch":
            architecture = description.architecture
            usual = normalized(architecture)
            return tuple(dict.fromkeys(each for each in (usual, architecture) if each))
        case "node.os":
            family = description.os.partition(" ")[0].lower()
            return (family, "linux", description.os) if family else ()
        case "node.os_version":
            version = re.search(r"\d[\d.]*", description.os)
            return (version[0],) if version else ()
        case "node.kernel":
            return (description.kernel,) if description.kernel else ()
        case _:
            label = node.spec.labels.get(name.removeprefix(LABEL))
            return () if label is None else (label,)


def _compare_versions(version: str, expected: str) -> int:
    """Returns a negative, zero or positive number if `version` is older, equal or newer.

    Only as many components are compared as the constraint has, so 6.1.0-18 equals 6.1.
    """
    numbers = node_constraints.version_numbers(expected)
    actual = node_constraints.version_numbers(version)[: len(numbers)]
    actual += (0,) * (len(numbers) - len(actual))
    return (actual > numbers) - (actual < numbers)
