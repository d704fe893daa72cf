"""Reads the syntax tree of a compiled CEL expression, in which macros have become loops.

The library returns the tree only as a serialized `cel.expr.CheckedExpr`, and ships no Python class
for it. The field numbers here are those of `syntax.proto` and `checked.proto` in the CEL
specification.
"""

from collections.abc import Iterator, Mapping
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
    message: str
    """The full name of the operand's type, if it is a message."""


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
    checked = _fields(any_pb2.Any.FromString(serialized).value)
    types = ((each[1][0], _fields(each[2][0])) for each in map(_fields, checked.get(3, ())))
    messages = {number: found[9][0].decode() for number, found in types if 9 in found}
    return _node(checked[4][0], messages)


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


def _node(data: bytes, messages: Mapping[int, str]) -> Node:
    """Returns a `cel.expr.Expr` as a node. `messages` has the message types by node ID."""
    ((kind, (body,)),) = (each for each in _fields(data).items() if each[0] != 2)
    parts = _fields(body)

    def text(number: int) -> str:
        return str(parts[number][0].decode())

    def nodes(*numbers: int) -> tuple[Node, ...]:
        return tuple(_node(each, messages) for number in numbers for each in parts.get(number, ()))

    match kind:
        case 3:
            return Constant(b"".join((*parts.get(6, ()), *parts.get(7, ()))))
        case 4:
            return Name(text(1))
        case 5:
            return Select(nodes(1)[0], text(2), messages.get(_fields(parts[1][0])[2][0], ""))
        case 6:
            return Call(text(2), nodes(1, 3))
        case 7:
            return Collection(nodes(1))
        case 8:
            entries = map(_fields, parts.get(2, ()))
            return Collection(
                tuple(_node(e[n][0], messages) for e in entries for n in (3, 4) if n in e)
            )
        case _:
            return Loop(text(1), nodes(2)[0], text(3), nodes(6)[0])


def _fields(data: bytes) -> dict[int, list[Any]]:
    """Returns the values of a message's fields by number."""
    found: dict[int, list[Any]] = {}
    unknown: Any = UnknownFieldSet(empty_pb2.Empty.FromString(data))
    for field in unknown:
        found.setdefault(field.field_number, []).append(field.data)
    return found
