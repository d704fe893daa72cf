"""Presents specs to CEL with the keys and values of manifests.

CEL checks types against protobuf descriptors. Those of `warren.proto` have unsigned numbers and
enums, so this module derives others from the model: numbers are signed, enums are the words that
users write, and a registry password is hidden. A new field of a spec appears here by itself.
"""

import types
from collections.abc import Callable, Mapping
from dataclasses import fields, is_dataclass
from datetime import timedelta
from enum import Enum
from functools import cache, lru_cache
from typing import Any, TypeGuard, Union, get_args, get_origin, get_type_hints

from google.protobuf import descriptor_pool, duration_pb2, message_factory
from google.protobuf.descriptor_pb2 import DescriptorProto, FileDescriptorProto
from google.protobuf.descriptor_pb2 import FieldDescriptorProto as Field

from warren.model import manifest, port_forms
from warren.model.admission import BUILT_IN_KINDS, Spec
from warren.model.custom_resources import CustomResourceSpec
from warren.model.services import HIDDEN, Port, Secret, ServiceSpec
from warren.model.sidecars import Sidecar
from warren.model.units import Bytes

PACKAGE = "warren.admission"
Document = dict[str, Any]
"""An object as plain data. Fields with empty values are omitted, because CEL supplies them."""

_SCALARS: Mapping[Any, Field.Type.ValueType] = {
    str: Field.TYPE_STRING,
    Secret: Field.TYPE_STRING,
    int: Field.TYPE_INT64,
    Bytes: Field.TYPE_INT64,
    float: Field.TYPE_DOUBLE,
    bool: Field.TYPE_BOOL,
}
_DATACLASSES: dict[str, type] = {}
"""The dataclass of each message that `pool` has added."""
_SECOND = timedelta(seconds=1)
_SIDECAR_KEYS = frozenset(each.name for each in fields(Sidecar)) - {"name"}


def of_spec(spec: Spec) -> Document:
    """Returns the document of a spec. A service without `update` has the default one."""
    if isinstance(spec, CustomResourceSpec):
        return manifest.to_dict(spec)
    if isinstance(spec, ServiceSpec) and spec.update is None:
        return {**_document(spec), "update": _default_update(spec.policy)}
    return _document(spec)


def containers_of(service: Document) -> list[Document]:
    """Returns the service's own container, which has no name, and then its sidecars."""
    own = {key: value for key, value in service.items() if key in _SIDECAR_KEYS}
    return [own, *service.get("sidecars", ())]


@cache
def message_class(kind: type) -> Any:
    """Returns the message class that holds the documents of a dataclass."""
    return message_factory.GetMessageClass(pool().FindMessageTypeByName(type_name(kind)))


def choices(message: str, key: str) -> tuple[str, ...]:
    """Returns the words that a field of a message can hold, or none if it is not an enum."""
    kind = _DATACLASSES.get(message)
    if kind is None:
        return ()
    if (kind, key) == (Port, "protocol"):
        return port_forms.PROTOCOLS
    hint = _hints(kind).get(key)
    return tuple(each.value for each in hint) if _is_enum(hint) else ()


def type_name(kind: type) -> str:
    """Returns the full name of a dataclass's message."""
    return f"{PACKAGE}.{kind.__name__}"


@cache
def pool() -> Any:
    """Returns the descriptor pool, after adding the messages of all built-in kinds to it."""
    file = FileDescriptorProto(
        name="warren/admission.proto",
        package=PACKAGE,
        syntax="proto2",
        dependency=[duration_pb2.DESCRIPTOR.name],
    )
    for kind in BUILT_IN_KINDS.values():
        _add_message(file, kind)
    descriptor_pool.Default().Add(file)
    return descriptor_pool.Default()


def _add_message(file: FileDescriptorProto, kind: type) -> None:
    if any(each.name == kind.__name__ for each in file.message_type):
        return
    _DATACLASSES[type_name(kind)] = kind
    message = file.message_type.add(name=kind.__name__)
    for number, (name, hint) in enumerate(_hints(kind).items(), 1):
        field = message.field.add(name=manifest.key_of(name), number=number)
        is_repeated = get_origin(hint) in (tuple, Mapping)
        field.label = Field.LABEL_REPEATED if is_repeated else Field.LABEL_OPTIONAL
        if get_origin(hint) is Mapping:
            entry = _add_entry(file, message, field.name, _required(get_args(hint)[1]))
            field.type, field.type_name = Field.TYPE_MESSAGE, entry
        else:
            _set_type(file, field, get_args(hint)[0] if is_repeated else hint)


def _add_entry(file: FileDescriptorProto, message: DescriptorProto, key: str, hint: Any) -> str:
    """Adds the entry type of a map field, and returns its name."""
    entry = message.nested_type.add(name=f"{key.title().replace('_', '')}Entry")
    entry.options.map_entry = True
    for number, (name, part) in enumerate((("key", str), ("value", hint)), 1):
        _set_type(file, entry.field.add(name=name, number=number, label=Field.LABEL_OPTIONAL), part)
    return f".{PACKAGE}.{message.name}.{entry.name}"


def _set_type(file: FileDescriptorProto, field: Field, hint: Any) -> None:
    if hint is timedelta:
        field.type, field.type_name = Field.TYPE_MESSAGE, ".google.protobuf.Duration"
    elif isinstance(hint, type) and is_dataclass(hint):
        _add_message(file, hint)
        field.type, field.type_name = Field.TYPE_MESSAGE, f".{type_name(hint)}"
    else:
        field.type = Field.TYPE_STRING if _is_enum(hint) else _SCALARS[hint]


def _hints(kind: type) -> dict[str, Any]:
    hints = get_type_hints(kind)
    return {each.name: _required(hints[each.name]) for each in fields(kind)}


def _required(hint: Any) -> Any:
    """Returns `X` for `X | None`."""
    if get_origin(hint) in (Union, types.UnionType):
        return next(each for each in get_args(hint) if each is not type(None))
    return hint


def _is_enum(hint: Any) -> TypeGuard[type[Enum]]:
    return isinstance(hint, type) and issubclass(hint, Enum)


def _document(value: Any) -> Document:
    kind: type = type(value)
    document = {
        key: convert(current) if convert else current
        for name, key, convert, is_optional in _converters(kind)
        if (current := getattr(value, name)) or (is_optional and current is not None)
    }
    if kind is Port:
        return {**document, **port_forms.contract(document)}
    return document


_default_update = lru_cache(16)(_document)
"""Converts one of the few default update policies, which many services share."""


@cache
def _converters(kind: type) -> tuple[tuple[str, str, Callable[[Any], Any] | None, bool], ...]:
    """Returns each field's name, key and converter, and whether `has()` must see an empty value."""
    defaults = {each.name: each.default for each in fields(kind)}
    return tuple(
        (name, manifest.key_of(name), _converter(hint), defaults[name] is None)
        for name, hint in _hints(kind).items()
    )


def _converter(hint: Any) -> Callable[[Any], Any] | None:
    if get_origin(hint) is Mapping:
        return lambda value: {key: item or "" for key, item in value.items()}
    if get_origin(hint) is tuple:
        item = _converter(get_args(hint)[0])
        return (lambda value: list(map(item, value))) if item else list
    if hint is timedelta:
        return lambda value: {"seconds": value // _SECOND, "nanos": value.microseconds * 1000}
    if hint is Secret:
        return lambda _: HIDDEN
    if _is_enum(hint):
        return lambda value: value.value
    return _document if is_dataclass(hint) else None
