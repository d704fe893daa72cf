"""Parses placement constraints, such as `node.labels.zone == north`.

A constraint is parsed token by token, so that an error can name the invalid token.
`core/placement/constraint_filters.py` evaluates constraints against nodes. Those stored by earlier
versions keep their meaning: everything after `==` or `!=` is the literal value.
"""

import re
from enum import Enum
from functools import lru_cache

from warren.model.nodes import NodeRole
from warren.model.records import dataclass

LABEL = "node.labels."
VERSIONS = ("node.os_version", "node.kernel")
"""The properties that are compared as version numbers."""
PROPERTIES = ("node.name", "node.role", "node.arch", "node.os", *VERSIONS)
_PROPERTY_HINT = f"node.labels.<key>, {', '.join(PROPERTIES[:-1])} and {PROPERTIES[-1]}"


class Operator(Enum):
    """The operator that compares a node property with the values."""

    EQUAL = "=="
    NOT_EQUAL = "!="
    IN = "in"
    NOT_IN = "not in"
    EXISTS = "exists"
    LIKE = "like"
    LESS = "<"
    AT_MOST = "<="
    MORE = ">"
    AT_LEAST = ">="


_VERSION_OPERATORS = (Operator.LESS, Operator.AT_MOST, Operator.MORE, Operator.AT_LEAST)
_OPERATOR_HINT = "==, !=, in, not in, exists or like"
_VERSION_OPERATOR_HINT = "==, !=, in, not in, exists, like, <, <=, > or >="
_PROPERTY = re.compile(r"node\.labels\.[^\s=!]+|[^\s=!<>]*")
_OPERATOR = re.compile(r"==|!=|<=|>=|[=!<>]+|not\s+in(?!\S)|\S+")
_VERSION = re.compile(r"v?([0-9]+(?:[.-][0-9]+)*)")


@dataclass(frozen=True, slots=True, kw_only=True)
class NodeConstraint:
    """A parsed and validated constraint."""

    text: str
    """The constraint as the user wrote it."""
    property: str
    operator: Operator
    values: tuple[str, ...] = ()
    """The values: one or more for `in` and `not in`, none for `exists`, and otherwise one."""


@lru_cache(maxsize=4096)
def parse(text: str) -> NodeConstraint:
    """Parses a constraint, or raises a ValueError that names the invalid token and what is
    expected.
    """
    text = text.strip()
    if not text:
        raise ValueError("is empty; expected a constraint such as node.labels.zone == north")
    found = _PROPERTY.match(text)
    name = found[0] if found else ""
    check_property(name or text)
    rest = text.removeprefix(name).lstrip()
    operator = _operator(name, rest)
    value = _OPERATOR.sub("", rest, count=1).lstrip()
    values = _values(operator, value)
    if not values and operator is not Operator.EXISTS:
        raise ValueError(f"expected a value after {operator.value!r}")
    for each in values:
        _check_value(name, operator, each)
    return NodeConstraint(text=text, property=name, operator=operator, values=values)


def check_property(name: str) -> None:
    """Raises ValueError if `name` is not a node property."""
    if name in PROPERTIES or (name.startswith(LABEL) and name != LABEL):
        return
    label = name.removeprefix("node.").removeprefix("labels.")
    hint = f"for a label, use {LABEL}{label}; " if re.fullmatch(r"[\w.-]+", label) else ""
    raise ValueError(
        f"{name!r} is not a node property: {hint}valid properties are {_PROPERTY_HINT}"
    )


def version_numbers(text: str) -> tuple[int, ...]:
    """Returns a version's leading numbers, such as (6, 1, 0, 18) for 6.1.0-18-amd64, or ()."""
    found = _VERSION.match(text)
    return tuple(int(number) for number in re.split("[.-]", found[1])) if found else ()


def _operator(name: str, rest: str) -> Operator:
    words = _VERSION_OPERATOR_HINT if name in VERSIONS else _OPERATOR_HINT
    found = _OPERATOR.match(rest)
    if found is None:
        raise ValueError(f"expected {words} after {name!r}")
    word = " ".join(found[0].split())
    known = {operator.value: operator for operator in Operator}
    if word not in known:
        raise ValueError(f"{word!r} is not an operator; expected {words} after {name}")
    if known[word] in _VERSION_OPERATORS and name not in VERSIONS:
        raise ValueError(
            f"{word!r} compares versions, and applies only to {' and '.join(VERSIONS)}"
        )
    return known[word]


def _values(operator: Operator, text: str) -> tuple[str, ...]:
    """Parses the values after an operator. The brackets around a list are optional."""
    if operator is Operator.EXISTS and text:
        raise ValueError(f"unexpected {text!r}: exists takes no value")
    if operator not in (Operator.IN, Operator.NOT_IN):
        return (text,) if text else ()
    if text.startswith("[") and text.endswith("]"):
        text = text[1:-1]
    values = tuple(value.strip() for value in text.split(",")) if text.strip() else ()
    if "" in values:
        raise ValueError(f"{text!r} has an extra comma")
    return values


def _check_value(name: str, operator: Operator, value: str) -> None:
    if "\n" in value:
        raise ValueError(f"{value!r} contains a line break")
    if operator is Operator.LIKE:
        return
    if name == "node.role" and value not in {role.value for role in NodeRole}:
        raise ValueError(f"{value!r} is not a role; use manager or worker")
    if name in VERSIONS and not _VERSION.fullmatch(value):
        raise ValueError(
            f"{value!r} is not a version; use numbers such as 6.1, or the like operator"
        )
