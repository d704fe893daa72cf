"""Reads the syntax tree of a compiled CEL expression, in which macros have become loops.

The library returns the tree only as a serialized `cel.expr.CheckedExpr`, and ships no Python class
for it. The field numbers here are those of `syntax.proto` in the CEL specification.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from google.protobuf import any_pb2, empty_pb2
from google.protobuf.unknown_fields import UnknownFieldSet


@dataclass(frozen=True, slots=True)
class Constant:
    """A literal. `text` is empty unless it is a string or bytes."""

    text: bytes


@dataclass(frozen=True, slots=True)
class Name:
    """A variable."""

    name: str


@dataclass(frozen=True, slots=True)
class Select:
    """A field access, or a `has()` test."""

    operand: "Node"
    field: str


@dataclass(frozen=True, slots=True)
class Call:
    """A call or an operator. A method's receiver is the first argument."""

    function: str
    arguments: "tuple[Node, ...]"


@dataclass(frozen=True, slots=True)
class Collection:
    """A list, or the keys and values of a map or message."""

    items: "tuple[Node, ...]"


@dataclass(frozen=True, slots=True)
class Loop:
    """An `all`, `exists`, `exists_one`, `filter` or `map`."""

    variable: str
    over: "Node"
    accumulator: str
    step: "Node"


Node = Constant | Name | Select | Call | Collection | Loop


def parse(serialized: bytes) -> Node:
    """Returns the tree of a serialized expression."""
    return _node(_fields(any_pb2.Any.FromString(serialized).value)[4][0])


def walk(node: Node) -> Iterator[Node]:
    """Yields the node and all nodes below it."""
    yield node
    match node:
        case Select():
            children: tuple[Node, ...] = (node.operand,)
        case Call():
            children = node.arguments
        case Collection():
            children = node.items
        case Loop():
            children = (node.over, node.step)
        case _:
            children = ()
    for child in children:
        yield from walk(child)


def _node(data: bytes) -> Node:
    ((kind, (body,)),) = (each for each in _fields(data).items() if each[0] != 2)
    parts = _fields(body)

    def text(number: int) -> str:
        return str(parts[number][0].decode())

    def nodes(*numbers: int) -> tuple[Node, ...]:
        return tuple(_node(each) for number in numbers for each in parts.get(number, ()))

    match kind:
        case 3:
            return Constant(b"".join((*parts.get(6, ()), *parts.get(7, ()))))
        case 4:
            return Name(text(1))
        case 5:
            return Select(nodes(1)[0], text(2))
        case 6:
            return Call(text(2), nodes(1, 3))
        case 7:
            return Collection(nodes(1))
        case 8:
            entries = map(_fields, parts.get(2, ()))
            return Collection(tuple(_node(e[n][0]) for e in entries for n in (3, 4) if n in e))
        case _:
            return Loop(text(1), nodes(2)[0], text(3), nodes(6)[0])


def _fields(data: bytes) -> dict[int, list[Any]]:
    """Returns the values of a message's fields by number."""
    found: dict[int, list[Any]] = {}
    for field in UnknownFieldSet(empty_pb2.Empty.FromString(data)):
        found.setdefault(field.field_number, []).append(field.data)
    return found
