"""Converts between model objects and protobuf messages by field name, using type hints.

| Python | protobuf |
|---|---|
| dataclass | message of the same name |
| enum member | enum value `TYPE_MEMBER` |
| datetime (UTC), timedelta | Timestamp, Duration |
| tuple, Mapping | repeated, map |
| Optional | `optional`, or `OptionalText` as a map value |
| the unions `Command` and `Outcome` | a message with one oneof |

A test compares every dataclass with its descriptor, and reports missing fields.
"""

import re
import types
from collections.abc import Callable, Mapping
from dataclasses import fields, is_dataclass
from datetime import UTC, datetime, timedelta
from enum import Enum
from functools import cache, partial
from itertools import compress, count
from typing import (
    TYPE_CHECKING,
    Annotated,
    Any,
    NamedTuple,
    NewType,
    TypeVar,
    Union,
    get_args,
    get_origin,
    get_type_hints,
)

from google.protobuf.message import Message

from warren.api import warren_pb2
from warren.model import records
from warren.model.errors import InvalidInput
from warren.model.records import replace, tuple_getter

if TYPE_CHECKING:
    from warren.state import commands

M = TypeVar("M")
Encoder = Callable[[Any, Any, str], None]
"""Sets `message.field` from a value: (message, value, field name)."""
Decoder = Callable[[Any], Any]
"""Converts the value of a message's field."""


def to_message(value: object) -> Any:
    """Converts `value` to the message that has the name of its class."""
    message = getattr(warren_pb2, type(value).__name__)()
    _fill(message, value)
    return message


def from_message(message: Message, kind: type[M]) -> M:
    """Converts a message to the dataclass `kind`. Raises InvalidInput if it is malformed."""
    try:
        record: M = _reader(kind, type(message))(message)  # type: ignore[arg-type]
    except (ValueError, KeyError, OverflowError) as error:
        raise InvalidInput(f"malformed {kind.__name__}: {error}") from error
    return record


def command_to_bytes(command: "commands.Command") -> bytes:
    """Serializes a command for the replicated log."""
    data: bytes = _command_message(command).SerializeToString(deterministic=True)
    return data


def command_from_bytes(data: bytes) -> "commands.Command":
    return _command_from_message(warren_pb2.Command.FromString(data))


def outcome_to_bytes(outcome: "commands.Outcome") -> bytes:
    """Serializes an outcome so that it can be returned to the proposer."""
    field = snake_case(type(outcome).__name__)
    data: bytes = warren_pb2.Outcome(**{field: to_message(outcome)}).SerializeToString()
    return data


def outcome_from_bytes(data: bytes) -> "commands.Outcome":
    from warren.state import commands

    message = warren_pb2.Outcome.FromString(data)
    if message.WhichOneof("outcome") == "applied":
        return from_message(message.applied, commands.Applied)
    return from_message(message.rejected, commands.Rejected)


def _command_message(command: "commands.Command") -> warren_pb2.Command:
    from warren.state import commands

    if isinstance(command, commands.Batch):
        members = [_command_message(member) for member in command.commands]
        return warren_pb2.Command(batch=warren_pb2.Batch(commands=members))
    if isinstance(command, commands.Transaction):
        message = to_message(replace(command, commands=()))
        message.commands.extend(map(_command_message, command.commands))
        return warren_pb2.Command(transaction=message)
    return warren_pb2.Command(**{snake_case(type(command).__name__): to_message(command)})


def _command_from_message(message: warren_pb2.Command) -> "commands.Command":
    from warren.state import commands

    name = message.WhichOneof("command")
    if name is None:
        raise InvalidInput("malformed command: this version does not support its type")
    if name == "batch":
        members = tuple(_command_from_message(member) for member in message.batch.commands)
        return commands.Batch(commands=members)
    if name == "transaction":
        members = tuple(_command_from_message(member) for member in message.transaction.commands)
        message.transaction.ClearField("commands")
        return replace(from_message(message.transaction, commands.Transaction), commands=members)
    kind = _commands()[name]
    return from_message(getattr(message, name), kind)


def _fill(message: Any, value: object) -> None:
    """Sets the message's fields. It skips None, and the empty values that unset fields read as."""
    values_of, writers, optional = _writer(type(value))  # type: ignore[arg-type]
    values = values_of(value)
    for at in compress(count(), values):
        name, write = writers[at]
        write(message, values[at], name)
    for at in optional:
        if not values[at] and values[at] is not None:
            name, write = writers[at]
            write(message, values[at], name)


class _Writer(NamedTuple):
    """The encoders for the fields of one dataclass."""

    values_of: Callable[[Any], tuple[Any, ...]]
    writers: tuple[tuple[str, Encoder], ...]
    optional: tuple[int, ...]
    """The positions of the fields that distinguish empty from unset."""


@cache
def _writer(kind: type) -> _Writer:
    known = _field_codecs(kind)
    return _Writer(
        values_of=tuple_getter(tuple(each.name for each in known)),
        writers=tuple((each.name, each.write) for each in known),
        optional=tuple(at for at, each in enumerate(known) if each.is_optional),
    )


@cache
def _reader(kind: type, message_kind: Any) -> Decoder:
    """Returns the decoder of a message. It visits only the fields that are set, which are few."""
    empty, build = message_kind(), records.builder(kind)
    blank: list[object] = []
    when_set: dict[int, tuple[int, Decoder | None]] = {}
    always: list[tuple[int, str, Decoder]] = []
    for at, (name, _, read, is_optional) in enumerate(_field_codecs(kind)):
        try:
            blank.append(None if is_optional else read(getattr(empty, name)))
        except (KeyError, InvalidInput):  # The field is required.
            blank.append(_REQUIRED)
        if blank[at] is _REQUIRED or isinstance(blank[at], dict):  # A dict must not be shared.
            always.append((at, name, read))
        else:
            number = empty.DESCRIPTOR.fields_by_name[name].number
            when_set[number] = at, None if read is _same else read

    def read_message(message: Any) -> Any:
        values = blank.copy()
        for descriptor, value in message.ListFields():
            if found := when_set.get(descriptor.number):
                at, read = found
                values[at] = value if read is None else read(value)
        for at, name, read in always:
            values[at] = read(getattr(message, name))
        return build(values)

    return read_message


class _FieldCodec(NamedTuple):
    name: str
    write: Encoder
    read: Decoder
    is_optional: bool


@cache
def _field_codecs(kind: Any) -> tuple[_FieldCodec, ...]:
    hints, found = get_type_hints(kind, include_extras=True), []
    for each in fields(kind):
        hint = hints[each.name]
        found.append(
            _FieldCodec(each.name, *_with_default(*_codec(hint), each.default), _is_optional(hint))
        )
    return tuple(found)


def _with_default(write: Encoder, read: Decoder, default: object) -> tuple[Encoder, Decoder]:
    """Returns the codec of a field that has this default."""
    if isinstance(default, Enum):  # An older version may not have written the field.
        return write, lambda number: read(number) if number else default
    if not is_dataclass(default):
        return write, read
    # Most nested records are the default. Sharing it also makes comparing and copying them fast.
    usual = to_message(default)
    data = usual.SerializeToString()

    def write_unless_default(message: Any, value: Any, name: str) -> None:
        if value is not default:
            write(message, value, name)
        elif data:
            getattr(message, name).MergeFromString(data)

    return write_unless_default, lambda inner: default if inner == usual else read(inner)


def _is_optional(hint: Any) -> bool:
    return get_origin(_unwrap(hint)) in (Union, types.UnionType)


def _codec(hint: Any) -> tuple[Encoder, Decoder]:
    if _is_optional(hint):
        (inner,) = (arg for arg in get_args(_unwrap(hint)) if arg is not type(None))
        write, read = _codec(inner)
        return _present(write) if _is_message(_unwrap(inner)) else write, read
    hint = _unwrap(hint)
    if get_origin(hint) is tuple:
        return _repeated(_unwrap(get_args(hint)[0]))
    if get_origin(hint) is Mapping:
        item = get_args(hint)[1]
        return _MAP_OF_OPTIONAL_TEXT if _is_optional(item) else _map(_unwrap(item))
    if _is_message(hint):
        if hint.__name__ == "TaskTemplate":
            return _TEMPLATES.write, partial(_TEMPLATES.read, hint)
        return _write_nested, partial(from_message, kind=hint)
    if hint is datetime:
        return _TIME
    if hint is timedelta:
        return _DURATION
    if isinstance(hint, type) and issubclass(hint, Enum):
        return _enum(hint)
    return _SCALAR


def _unwrap(hint: Any) -> Any:
    """Returns the type without its Annotated and NewType wrappers."""
    if get_origin(hint) is Annotated:
        return _unwrap(get_args(hint)[0])
    if isinstance(hint, NewType):
        return _unwrap(hint.__supertype__)
    return hint


def _is_message(hint: Any) -> bool:
    return isinstance(hint, type) and is_dataclass(hint)


def _present(write: Encoder) -> Encoder:
    def write_present(message: Any, value: Any, name: str) -> None:
        getattr(message, name).SetInParent()
        write(message, value, name)

    return write_present


def _repeated(item: Any) -> tuple[Encoder, Decoder]:
    if _is_message(item):

        def write_messages(message: Any, value: Any, name: str) -> None:
            add = getattr(message, name).add
            for element in value:
                _fill(add(), element)

        return write_messages, lambda field: tuple([from_message(each, item) for each in field])
    if isinstance(item, type) and issubclass(item, Enum):
        numbers, members = _enum_tables(item)

        def write_enums(message: Any, value: Any, name: str) -> None:
            getattr(message, name).extend(numbers[element] for element in value)

        return write_enums, lambda field: tuple(members[number] for number in field)

    def write_scalars(message: Any, value: Any, name: str) -> None:
        getattr(message, name).extend(value)

    return write_scalars, tuple


def _map(item: Any) -> tuple[Encoder, Decoder]:
    if _is_message(item):

        def write_messages(message: Any, value: Any, name: str) -> None:
            field = getattr(message, name)
            for key, element in value.items():
                _fill(field[key], element)

        return write_messages, lambda field: {key: from_message(field[key], item) for key in field}

    def write_scalars(message: Any, value: Any, name: str) -> None:
        getattr(message, name).update(value)

    return write_scalars, lambda field: {key: field[key] for key in field}


def _write_optional_texts(message: Any, value: Mapping[str, str | None], name: str) -> None:
    field = getattr(message, name)
    for key, text in value.items():
        field[key].SetInParent()
        if text is not None:
            field[key].value = text


def _optional_texts(field: Any) -> dict[str, str | None]:
    return {key: item.value if item.HasField("value") else None for key, item in field.items()}


def _write_nested(message: Any, value: Any, name: str) -> None:
    _fill(getattr(message, name), value)


class _TemplateCodec:
    """Converts each task template once, and makes equal templates one object when it reads them.

    A template is most of a task, and all tasks of a revision have the same. Several threads use the
    caches without a lock: a race only makes them forget a template earlier or later.
    """

    BYTES_MAX = 4 * 2**20
    """The estimated size of the templates after which the caches start again."""

    def __init__(self) -> None:
        self._by_data: dict[bytes, object] = {}
        self._by_id: dict[int, tuple[object, bytes]] = {}
        """The serialized templates by `id`. Holding the object keeps its `id` from being reused."""
        self._size = 0

    def write(self, message: Any, value: object, name: str) -> None:
        known = self._by_id.get(id(value))
        if known is None:
            known = value, to_message(value).SerializeToString(deterministic=True)
            self._make_room(known[1])
            self._by_id[id(value)] = known
        getattr(message, name).MergeFromString(known[1])

    def read(self, kind: type, inner: Any) -> object:
        data = inner.SerializeToString(deterministic=True)
        value = self._by_data.get(data)
        if value is None:
            value = from_message(inner, kind)
            self._make_room(data)
            self._by_data[data] = value
        return value

    def _make_room(self, data: bytes) -> None:
        size = len(data) + 2048  # This is about what the objects of a small template take.
        if self._size + size > self.BYTES_MAX:
            self._by_data, self._by_id, self._size = {}, {}, 0
        self._size += size


_TEMPLATES = _TemplateCodec()


@cache
def _enum_tables(kind: type[Enum]) -> tuple[dict[Enum, int], dict[int, Enum]]:
    wire = getattr(warren_pb2, kind.__name__)
    prefix = enum_prefix(kind.__name__)
    numbers = {member: int(wire.Value(f"{prefix}{member.name}")) for member in kind}
    return numbers, {number: member for member, number in numbers.items()}


def enum_member(number: int, kind: type[Enum]) -> Enum | None:
    """Returns the member that has this number in the schema, if any."""
    return _enum_tables(kind)[1].get(number)


def _enum(kind: type[Enum]) -> tuple[Encoder, Decoder]:
    numbers, members = _enum_tables(kind)

    def write(message: Any, value: Any, name: str) -> None:
        setattr(message, name, numbers[value])

    return write, members.__getitem__


def _same(value: Any) -> Any:
    return value


def _set(message: Any, value: Any, name: str) -> None:
    setattr(message, name, value)


def _set_time(message: Any, value: datetime, name: str) -> None:
    _set_parts(getattr(message, name), value - _EPOCH)


def _time(parts: Any) -> datetime:
    return _EPOCH + _duration(parts)


def _set_duration(message: Any, value: timedelta, name: str) -> None:
    if value < timedelta():
        getattr(message, name).FromTimedelta(value)
    else:
        _set_parts(getattr(message, name), value)


def _duration(parts: Any) -> timedelta:
    return timedelta(0, parts.seconds, int(parts.nanos / 1000))


def _set_parts(parts: Any, value: timedelta) -> None:
    """Sets seconds and nanoseconds. Protobuf's own methods take several times as long."""
    parts.seconds = value.days * 86_400 + value.seconds
    parts.nanos = value.microseconds * 1000


_REQUIRED = object()
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_SCALAR: tuple[Encoder, Decoder] = (_set, _same)
_TIME: tuple[Encoder, Decoder] = (_set_time, _time)
_MAP_OF_OPTIONAL_TEXT: tuple[Encoder, Decoder] = (_write_optional_texts, _optional_texts)
_DURATION: tuple[Encoder, Decoder] = (_set_duration, _duration)


def enum_prefix(name: str) -> str:
    """Returns the prefix of an enum's values in the schema, such as `NODE_ROLE_` for `NodeRole`."""
    return f"{snake_case(name).upper()}_"


@cache
def snake_case(name: str) -> str:
    """Converts a message or method name to snake case: `GetNode` becomes `get_node`."""
    return re.sub(r"(?<!^)(?=[A-Z])", "_", name).lower()


@cache
def _commands() -> "Mapping[str, type[commands.Command]]":
    """Returns the command classes by field name.

    The import is deferred because it is slow and only managers need it.
    """
    from warren.state import commands

    return {snake_case(kind.__name__): kind for kind in get_args(commands.Command)}
