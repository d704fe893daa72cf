"""Converts HTTP request data to protobuf messages. Errors include the path of the invalid value.

Declared objects are parsed like manifests, by `model/declarations.py`.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import fields, replace
from datetime import UTC, datetime
from typing import Any

from google.protobuf.descriptor import FieldDescriptor
from google.protobuf.message import Message
from starlette.requests import Request

from warren.api import convert, declaration_requests
from warren.manager.api.declarations import check_section_size
from warren.manager.gateway import field_types
from warren.manager.gateway.endpoints import RestEndpoint
from warren.manager.gateway.field_types import FieldType
from warren.model import builds, declarations, manifest, units
from warren.model.custom_resources import CustomResourceStatus
from warren.model.declarations import Declaration, Declared, Ownership
from warren.model.errors import InvalidInput
from warren.model.services import ServiceMode

SECTION_ITEMS_MAX = 1000
"""The maximum number of items per section. The gateway parses a request on its event loop."""

_BOOLEANS = {"true": True, "false": False}
_OWNERSHIP = tuple(each.name for each in fields(Ownership))


def fill(
    message: Message, values: Mapping[str, object], known: Collection[str], path: str = ""
) -> None:
    """Sets a message's fields from plain data. Raises InvalidInput for the first invalid one."""
    for key, value in values.items():
        if key not in known:
            raise manifest.unknown_key(key, tuple(sorted(known)), (path,) if path else ())
        if value is not None:
            field: Any = message.DESCRIPTOR.fields_by_name[key]
            _set(message, field, value, f"{path}.{key}" if path else key)


def flag(request: Request, name: str) -> bool:
    """Returns the value of a boolean query parameter, which is false by default."""
    value = request.query_params.get(name, "false")
    if value not in _BOOLEANS:
        raise InvalidInput("must be true or false", path=name)
    return _BOOLEANS[value]


def declare(message: Any, endpoint: RestEndpoint, name: str, data: object) -> None:
    """Sets the spec and the field mask of an Apply request from a manifest.

    A PUT resets omitted fields to their defaults. Other requests leave them unchanged.
    """
    noun = endpoint.noun
    if not isinstance(data, dict):
        raise InvalidInput("must be an object", path=noun)
    if data.setdefault("name", name) != name and noun != "cluster":
        raise InvalidInput(f"must be {name}, as in the request URL", path=f"{noun}.name")
    if noun == "cluster":
        data.pop("name")
    found = parse(endpoint, data)
    is_whole = endpoint.verb == "PUT" and not endpoint.fixed
    given = _all_fields(found) if is_whole else found.fields
    if noun == "node":  # The URL may hold the node's ID, which must not rename it.
        message.name, given = name, tuple(each for each in given if each != "name")
    declaration_requests.fill(message, replace(found, fields=given))


def with_kind(data: object, kind: str) -> object:
    """Returns the manifest of a custom resource with the kind that the URL names."""
    if isinstance(data, dict) and data.setdefault("kind", kind) != kind:
        raise InvalidInput(f"must be {kind}, as in the request URL", path="custom_resource.kind")
    return data


def set_status(message: Any, data: object) -> None:
    """Sets the status of a custom resource in a request."""
    status, _ = manifest.parse(CustomResourceStatus, data, "status")
    message.status.CopyFrom(convert.to_message(status))


def parse(endpoint: RestEndpoint, data: object) -> Declared[Any]:
    """Parses the manifest of the object that the endpoint applies."""
    if endpoint.noun == "cluster":
        spec, given = manifest.parse_cluster(data)
        return Declared(spec=spec, fields=given)
    if endpoint.noun == "service":
        Declaration(builds=tuple(builds.split(data)[1])).require_built()
    return declarations.parse_one(endpoint.kind, data, _no_file)


def _all_fields(found: Declared[Any]) -> tuple[str, ...]:
    """Returns the given fields, and the omitted ones that the stored object can have."""
    return tuple(
        name
        for name in (field.name for field in fields(found.spec))
        if name != "replicas" or name in found.fields or found.spec.mode is ServiceMode.REPLICATED
    )


def declaration(data: object) -> Message:
    """Returns the request for a complete declaration, in the file format of `warren apply`."""
    if not isinstance(data, dict):
        raise InvalidInput("must be an object", path="declaration")
    known = (*declarations.SECTIONS, *_OWNERSHIP)
    for key in data:
        if key not in known:
            raise manifest.unknown_key(key, known, ())
    owner = manifest.parse(Ownership, {k: data[k] for k in _OWNERSHIP if k in data}, "declaration")
    sections = {key: _section(key, data[key]) for key in declarations.SECTIONS if key in data}
    parsed: Declaration = declarations.parse(sections, _no_file)
    parsed.require_built()
    return declaration_requests.request_of(parsed, owner[0])


def _section(name: str, value: object) -> list[Any]:
    if name == "cluster" and isinstance(value, dict):
        return [value]
    if not isinstance(value, list):
        raise InvalidInput("must be a list", path=name)
    check_section_size(name, len(value), SECTION_ITEMS_MAX)
    return value


def _no_file(path: str) -> bytes:
    raise InvalidInput(f"cannot refer to a file ({path}); include its content in the request")


def _set(message: Message, field: FieldDescriptor, value: object, path: str) -> None:
    shape = field_types.of_field(field)
    if shape.key is not None:
        if not isinstance(value, Mapping):
            raise InvalidInput("must be an object", path=path)
        target = getattr(message, field.name)
        for key, item in value.items():
            target[key] = _scalar(shape, item, f"{path}.{key}")
        return
    if shape.repeated:
        items = value if isinstance(value, list | tuple) else [value]
        target = getattr(message, field.name)
        for position, item in enumerate(items):
            if shape.message is None:
                target.append(_scalar(shape, item, f"{path}[{position}]"))
            else:
                _fill_object(target.add(), item, f"{path}[{position}]")
        return
    if shape.message is not None:
        _fill_object(getattr(message, field.name), value, path)
    elif shape.kind in _WELL_KNOWN:
        _WELL_KNOWN[shape.kind](getattr(message, field.name), value, path)
    else:
        setattr(message, field.name, _scalar(shape, value, path))


def _fill_object(message: Message, value: object, path: str) -> None:
    if not isinstance(value, Mapping):
        raise InvalidInput("must be an object", path=path)
    fill(message, value, message.DESCRIPTOR.fields_by_name.keys(), path)


def _scalar(shape: FieldType, value: object, path: str) -> Any:
    """Converts a value to the field's type. Values from a query arrive as strings."""
    match shape.kind:
        case "boolean":
            found = _BOOLEANS.get(value, value) if isinstance(value, str) else value
            if isinstance(found, bool):
                return found
        case "integer":
            if isinstance(value, str) and value.isascii() and value.isdecimal():
                value = int(value[: len(str(shape.high)) + 1])
            if isinstance(value, int) and not isinstance(value, bool):
                if shape.low <= value <= shape.high:
                    return value
                raise InvalidInput(f"must be from {shape.low} to {shape.high}", path=path)
        case "enum":
            if isinstance(value, str) and value in shape.choices:
                return shape.choices[value]
            raise InvalidInput(f"must be {' or '.join(shape.choices)}", path=path)
        case "bytes":
            if isinstance(value, str):
                return value.encode()
        case _:
            if isinstance(value, str):
                return value
    raise InvalidInput(f"must be {shape.description}", path=path)


def _duration(target: Any, value: object, path: str) -> None:
    try:
        target.FromTimedelta(units.parse_duration(value))
    except (ValueError, OverflowError) as error:
        raise InvalidInput(str(error), path=path) from error


def _time(target: Any, value: object, path: str) -> None:
    try:
        moment = datetime.fromisoformat(str(value))
        target.FromDatetime(moment if moment.tzinfo else moment.replace(tzinfo=UTC))
    except (ValueError, OverflowError) as error:
        raise InvalidInput("must be a time such as 2026-06-01T12:00:00Z", path=path) from error


_WELL_KNOWN: Mapping[str, Callable[[Any, object, str], None]] = {
    "duration": _duration,
    "time": _time,
}
