"""Converts between manifests (plain user data) and model objects, driven by type hints.

The CLI and the Ansible modules use it for their input and output. It finds unknown keys, wrong
types and constraint violations before any connection is made, and reports each by its path
(`web.ports[0].target`). Checks that involve several values, such as a reservation above its limit
or a duplicate port, run on the server in `core/plans/services.py`.
"""

import re
import types
from collections.abc import Callable, Container, Iterable, Mapping
from dataclasses import MISSING, Field, fields, is_dataclass
from datetime import datetime, timedelta
from difflib import get_close_matches
from enum import Enum
from functools import cache
from itertools import compress
from operator import attrgetter, is_not
from typing import (
    Annotated,
    Any,
    NamedTuple,
    NewType,
    TypeVar,
    Union,
    cast,
    get_args,
    get_origin,
    get_type_hints,
)

from warren.model import dependencies, json_objects, port_forms, redaction, typed, units
from warren.model.admission import AdmissionPolicySpec
from warren.model.clusters import ClusterSpec
from warren.model.constraints import ONE_OR_MORE, Constraint
from warren.model.custom_resources import CustomResourceDefinitionSpec, CustomResourceSpec
from warren.model.errors import InvalidInput
from warren.model.field_docs import FieldDoc, bare_type, is_switch
from warren.model.imports import ImportSpec
from warren.model.nodes import NodeSpec
from warren.model.records import fields_of, replace
from warren.model.routes import NamedRoute
from warren.model.secrets import ConfigSpec, SecretSpec
from warren.model.services import HIDDEN, Bytes, Port, Secret, ServiceSpec
from warren.model.volumes import VolumeSpec

T = TypeVar("T")
Q = TypeVar("Q", int, timedelta)
Path = tuple[str | int, ...]
"""The path to a value, outermost first: `("web", "ports", 0, "target")`."""
Reader = Callable[[object, Path], Any]
"""A function that converts a parsed YAML value to a model value."""
Writer = Callable[[Any, "Form"], object]
"""A function that converts a model value to plain data."""

_INT64_MAX = 2**63 - 1
_BOOLEANS = {
    **dict.fromkeys(("true", "yes", "on", "1"), True),
    **dict.fromkeys(("false", "no", "off", "0"), False),
}


class Form(NamedTuple):
    """The output options of `to_dict`."""

    omit_defaults: bool
    secrets: bool
    share_defaults: bool = False


_SHARED = Form(omit_defaults=False, secrets=False, share_defaults=True)


def parse_service(data: object, *, partial: bool = False) -> tuple[ServiceSpec, tuple[str, ...]]:
    """Returns the service spec and the keys present in `data`. An apply leaves other keys
    unchanged.

    A key with a null value counts as present and has its default. With `partial`, which is for
    updating an existing service, the image may be missing; it is then an empty string.
    """
    return _parse_without("image" if partial else "", ServiceSpec, data, "service")


def _parse_without(key: str, kind: type[T], data: object, noun: str) -> tuple[T, tuple[str, ...]]:
    """Parses a manifest that may omit this required key, which the cluster then checks."""
    if not key or not isinstance(data, Mapping) or key in data:
        return parse(kind, data, noun)
    spec, given = parse(kind, {**data, key: "none"}, noun)
    return replace(cast(Any, spec), **{key: ""}), tuple(name for name in given if name != key)


def parse_node(data: object) -> tuple[NodeSpec, tuple[str, ...]]:
    """Returns the node spec and the keys present in `data`."""
    return parse(NodeSpec, data, "node")


def parse_cluster(data: object) -> tuple[ClusterSpec, tuple[str, ...]]:
    """Returns the cluster spec and the keys present in `data`."""
    return parse(ClusterSpec, data, "cluster")


def parse_secret(data: object) -> tuple[SecretSpec, tuple[str, ...]]:
    """Returns the secret spec, which excludes the value, and the keys present in `data`."""
    return parse(SecretSpec, data, "secret")


def parse_config(data: object) -> tuple[ConfigSpec, tuple[str, ...]]:
    """Returns the config spec and the keys present in `data`."""
    return parse(ConfigSpec, data, "config")


def parse_volume(data: object) -> tuple[VolumeSpec, tuple[str, ...]]:
    """Returns the volume spec and the keys present in `data`."""
    return parse(VolumeSpec, data, "volume")


def parse_route(data: object, *, partial: bool = False) -> tuple[NamedRoute, tuple[str, ...]]:
    """Returns the standalone route and the keys present in `data`. `partial` allows no host."""
    return _parse_without("host" if partial else "", NamedRoute, data, "route")


def parse_import(data: object) -> tuple[ImportSpec, tuple[str, ...]]:
    """Returns the import spec and the keys present in `data`.

    Error paths start with `imports`, because an import often has the name of a service.
    """
    return parse(ImportSpec, data, "import", within=("imports",))


def parse_admission_policy(data: object) -> tuple[AdmissionPolicySpec, tuple[str, ...]]:
    """Returns the admission policy and the keys present in `data`."""
    return parse(AdmissionPolicySpec, data, "admission_policy", within=("admission_policies",))


def parse_custom_resource_definition(
    data: object,
) -> tuple[CustomResourceDefinitionSpec, tuple[str, ...]]:
    """Returns the definition and the keys present in `data`. The cluster checks its schema."""
    return parse(CustomResourceDefinitionSpec, data, "custom_resource_definition")


def parse_custom_resource(data: object) -> tuple[CustomResourceSpec, tuple[str, ...]]:
    """Returns the object and the keys present in `data`. Its name may have the form `KIND/NAME`.

    Error paths within the spec start with `KIND/NAME`, as those from the cluster do.
    """
    entries = _mapping(data, ("custom_resource",))
    if isinstance(name := entries.get("name"), str) and "/" in name and "kind" not in entries:
        entries["kind"], _, entries["name"] = name.partition("/")
    if (spec := entries.get("spec")) is None:
        return parse(CustomResourceSpec, entries, "custom_resource")
    parsed, given = parse(CustomResourceSpec, {**entries, "spec": None}, "custom_resource")
    return replace(parsed, spec=json_objects.encode(spec, f"{parsed.key}.spec")), given


def key_of(field: str) -> str:
    """Returns the manifest key of a field. A Python keyword, such as `from`, has a trailing _."""
    return field.rstrip("_")


def check(value: object, given: Container[str], path: Path) -> None:
    """Raises InvalidInput if a field in `given` has a value that a manifest would reject.

    This validates API requests, which can come from any client.
    """
    form = Form(omit_defaults=False, secrets=True)
    for name, entry in _plan(type(value)).items():
        if entry.field in given and (current := getattr(value, entry.field)) is not None:
            entry.read(entry.write(current, form), (*path, name))


def service_to_dict(
    spec: ServiceSpec, *, omit_defaults: bool = True, secrets: bool = False
) -> dict[str, Any]:
    """Returns the manifest that `parse_service` parses as `spec`, with short forms and the name
    first.
    """
    return {"name": spec.name, **to_dict(spec, omit_defaults=omit_defaults, secrets=secrets)}


def to_dict(
    value: Any,
    *,
    omit_defaults: bool = False,
    secrets: bool = False,
    only: Container[str] | None = None,
) -> dict[str, Any]:
    """Converts a model dataclass to plain data. Secrets appear as `(hidden)` unless `secrets` is
    set.

    If `only` is given, only those fields are included.
    """
    return _write_fields(value, Form(omit_defaults, secrets), only)


def to_shared_dict(value: Any) -> dict[str, Any]:
    """Returns the same as `to_dict` in a fraction of the time, for long lists.

    All results share the values of the fields that have their defaults. Nothing below the top
    level may be modified, and YAML would show the shared values as aliases.
    """
    return _write_fields(value, _SHARED)


def format_path(path: Path) -> str:
    """Formats a path as `web.ports[0].target`. Special keys are quoted: `web.labels['a.b']`."""
    text = ""
    for step in path:
        if isinstance(step, int):
            text += f"[{step}]"
        elif re.fullmatch(r"[\w-]+", step):
            text += f".{step}" if text else step
        else:
            text += f"[{step!r}]"
    return text


def is_extension(key: str) -> bool:
    """Returns True for an `x-…` key, which Warren ignores. Users need them for anchors and
    tools.
    """
    return key.startswith("x-")


def unknown_key(key: str, known: tuple[str, ...], path: Path) -> InvalidInput:
    """Returns the error for an unknown key, with the closest known key as a suggestion."""
    close = get_close_matches(key, known, n=1, cutoff=0.6)
    hint = f"did you mean {close[0]}?" if close else f"valid keys are {', '.join(known)}"
    shown = redaction.shown_key(key)
    return InvalidInput(f"unknown key ({hint})", path=format_path((*path, shown)))


def parse(
    kind: type[T], data: object, noun: str, *, within: Path = ()
) -> tuple[T, tuple[str, ...]]:
    """Returns an object of type `kind` and the names of the fields whose keys are in `data`.

    Error paths start with `within` and the object's name if it has one, and otherwise with `noun`.
    """
    entries = _mapping(data, (noun,))
    name = entries.get("name")
    is_named = isinstance(name, str) and re.fullmatch(r"[a-z0-9-]+", name)
    path = (*within, str(name)) if is_named else (noun,)
    for key, entry in _plan(kind).items():
        if entry.default is None and not entry.is_switch and entries.get(key) == {}:
            entries[key] = None  # An empty mapping also clears an optional field.
    value = _read_fields(kind, entries, path)
    return value, tuple(entry.field for key, entry in _plan(kind).items() if key in entries)


def _read_fields(kind: type[T], entries: dict[str, object], path: Path) -> T:
    plan = _plan(kind)
    if kind is Port:
        entries = port_forms.expand(entries, format_path(path))
    for key in entries:
        if key not in plan and not is_extension(key):
            if not get_close_matches(key, plan, n=1, cutoff=0.8):
                _reject_part_of_value(key, entries, path, "is unknown")
            raise unknown_key(key, tuple(plan), path)
    values = {}
    for name, entry in plan.items():
        if entries.get(name) is not None:
            values[entry.field] = entry.read(entries[name], (*path, name))
        elif entry.required:
            raise InvalidInput("is required", path=format_path((*path, name)))
    return kind(**values)


def _reject_part_of_value(key: str, entries: dict[str, object], path: Path, problem: str) -> None:
    """Raises InvalidInput for an invalid key without naming it, if it may be a part of a secret."""
    if before := redaction.sensitive_key_before(key, entries, format_path(path)):
        message = f"the key after {before} {problem}; {redaction.COMMA_ADVICE}"
        raise InvalidInput(message, path=format_path(path)) from None


def _write_fields(value: Any, form: Form, only: Container[str] | None = None) -> dict[str, Any]:
    if form.share_defaults:
        return _write_changed_fields(value)
    written = {}
    kind: type = type(value)
    entries: Iterable[tuple[str, _FieldCodec]] = _plan(kind).items()
    if only is not None:
        entries = compress(entries, map(only.__contains__, fields_of(value)))
    for name, entry in entries:
        current = getattr(value, entry.field)
        if form.omit_defaults and not entry.required and current == entry.default:
            continue
        written[name] = entry.write(current, form)
    return port_forms.contract(written) if kind is Port else written


def _write_changed_fields(value: Any) -> dict[str, Any]:
    kind: type = type(value)
    known = _defaults(kind)
    written = known.written.copy()
    # Most fields hold the default object itself, and this skips them without a loop in Python.
    differs = map(is_not, known.values_of(value), known.values)
    for name, entry in compress(_plan(kind).items(), differs):
        current = getattr(value, entry.field)
        if current != entry.default:
            written[name] = entry.write(current, _SHARED)
    return port_forms.contract(written) if kind is Port else written


class _Defaults(NamedTuple):
    """The defaults of a dataclass, in the order of its fields."""

    values: tuple[object, ...]
    written: dict[str, Any]
    values_of: Callable[[Any], Iterable[object]]
    """Returns the field values of an instance."""


@cache
def _defaults(kind: type) -> _Defaults:
    plan = _plan(kind)
    return _Defaults(
        values=tuple(each.default for each in plan.values()),
        written={k: None if e.required else e.write(e.default, _SHARED) for k, e in plan.items()},
        # With only one name, the getter would not return a tuple.
        values_of=attrgetter(*(each.field for each in plan.values()), "__class__"),
    )


class _FieldCodec(NamedTuple):
    """The reader, writer and default of one field."""

    field: str
    read: Reader
    write: Writer
    required: bool
    default: object
    is_switch: bool = False


def _plan(kind: type) -> dict[str, _FieldCodec]:
    plan = _plans.get(kind)
    if plan is None:
        hints = get_type_hints(kind, include_extras=True)
        plan = {key_of(f.name): _field_codec(f, hints[f.name]) for f in fields(kind)}
        _plans[kind] = plan
    return plan


_plans: dict[type, dict[str, _FieldCodec]] = {}


def _field_codec(entry: "Field[Any]", hint: Any) -> _FieldCodec:
    read, write = _codec(hint)
    if entry.default_factory is not MISSING:
        default = entry.default_factory()
        return _FieldCodec(entry.name, read, write, required=False, default=default)
    required, switch = entry.default is MISSING, is_switch(bare_type(hint))
    return _FieldCodec(entry.name, read, write, required, entry.default, switch)


def _codec(hint: Any) -> tuple[Reader, Writer]:
    origin = get_origin(hint)
    if origin is Annotated:
        inner, *notes = get_args(hint)
        constraints = [note for note in notes if not isinstance(note, FieldDoc)]
        read, write = _codec(inner)
        if ONE_OR_MORE in constraints:
            read = _one_or_more(read)
        return _constrained(read, constraints), write
    if origin in (Union, types.UnionType):
        (inner,) = (arg for arg in get_args(hint) if arg is not type(None))
        read, write = _codec(inner)
        return (
            lambda value, path: None if value is None else read(value, path),
            lambda value, form: None if value is None else write(value, form),
        )
    if hint == tuple[dependencies.Dependency, ...]:
        read, write = _list(*_codec(dependencies.Dependency))
        return lambda value, path: read(dependencies.long_form(value), path), write
    if origin is tuple:
        return _list(*_codec(get_args(hint)[0]))
    if origin is Mapping:
        key, item = get_args(hint)
        read, write = _codec(item)
        if is_dataclass(item):  # In YAML, an entry without keys is null.
            return _map(_codec(key)[0], lambda v, path: read({} if v is None else v, path), write)
        return _map(_codec(key)[0], read, write)
    if isinstance(hint, NewType):
        return _NEW_TYPES[hint]
    if isinstance(hint, type) and issubclass(hint, Enum):
        return _enum(hint)
    if is_switch(hint):
        return _switch(hint)
    if is_dataclass(hint):
        return (
            lambda value, path: _read_fields(hint, _mapping(value, path), path),  # type: ignore[arg-type]
            _write_fields,
        )
    read_scalar, write_scalar = _SCALARS[hint]
    return read_scalar, write_scalar


def _constrained(read: Reader, constraints: list[Constraint]) -> Reader:
    def read_checked(value: object, path: Path) -> Any:
        parsed = read(value, path)
        for constraint in constraints:
            assert isinstance(constraint, Constraint)
            problem = constraint.check(parsed)
            if problem:
                raise _failed_check(parsed, problem, path)
        return parsed

    return read_checked


def _one_or_more(read: Reader) -> Reader:
    return lambda value, path: read([value] if value and isinstance(value, str) else value, path)


def _list(read: Reader, write: Writer) -> tuple[Reader, Writer]:
    def read_list(value: object, path: Path) -> tuple[Any, ...]:
        if not isinstance(value, list | tuple):
            raise _invalid(value, "is not a list", path)
        return tuple(read(item, (*path, index)) for index, item in enumerate(value))

    return read_list, lambda value, form: [write(item, form) for item in value]


def _map(read_key: Reader, read: Reader, write: Writer) -> tuple[Reader, Writer]:
    def read_map(value: object, path: Path) -> dict[str, Any]:
        entries = _mapping(value, path)
        if entries and redaction.is_sensitive_input(format_path(path)):
            return dict(read_sensitive(key, entries, path) for key in entries)
        return {read_key(key, path): read(item, (*path, key)) for key, item in entries.items()}

    def read_sensitive(key: str, entries: dict[str, object], path: Path) -> tuple[str, Any]:
        try:
            return read_key(key, ()), read(entries[key], (*path, key))
        except InvalidInput as error:
            if entries[key] is None:
                _reject_part_of_value(key, entries, path, "has no value")
            shown = redaction.shown_key(key)
            if shown != key and (entries[key] is None or "=" in key):
                message = f"{shown!r} is not NAME: value"
                raise InvalidInput(message, path=format_path(path)) from None
            if error.path:
                raise
            raise InvalidInput(error.message, path=format_path(path)) from None

    return read_map, lambda value, form: {
        key: write(value[key], form) for key in sorted(value)
    }  # Protobuf maps are unordered, so keys are sorted to keep the output stable.


def _enum(kind: type[Enum]) -> tuple[Reader, Writer]:
    members = {member.value: member for member in kind}

    def read(value: object, path: Path) -> Enum:
        if value is False and "off" in members:
            value = "off"  # YAML parses a bare `off` as false.
        word = value.strip().lower().replace("-", "_") if isinstance(value, str) else ""
        member = members.get(word)
        if member is None:
            raise _invalid(value, f"is not one of {', '.join(members)}", path)
        return member

    return read, lambda value, _form: value.value


def _switch(kind: type) -> tuple[Reader, Writer]:
    def read(value: object, path: Path) -> object:
        if isinstance(value, Mapping):
            return _read_fields(kind, _mapping(value, path), path)
        try:
            return kind() if _boolean(value, path) else None
        except InvalidInput:
            raise _invalid(value, "is not true, false or a mapping of settings", path) from None

    return read, lambda value, form: _write_fields(value, form) or True


def _mapping(value: object, path: Path) -> dict[str, object]:
    """Returns the value as a mapping with string keys. YAML also allows numeric keys."""
    if not isinstance(value, Mapping):
        # The value may be a misplaced secret, as in `registry_auth: user:password`.
        raise InvalidInput(f"{_describe(value)} is not a mapping", path=format_path(path))
    return {_text(key, path): item for key, item in value.items()}


def _text(value: object, path: Path) -> str:
    """Reads a string. A number keeps its original spelling where that is known (`model/typed.py`).

    Otherwise integers are accepted, because templates produce them from `"{{ port }}"`. Floats are
    rejected, because YAML has already turned `1.10` into 1.1.
    """
    value = typed.text_of(value) or value
    if isinstance(value, int) and not isinstance(value, bool):
        return str(value)
    if not isinstance(value, str):
        hint = "; put it in quotes" if isinstance(value, bool | float) else ""
        raise _invalid(value, f"is not a string{hint}", path)
    try:
        value.encode()
    except UnicodeEncodeError:
        raise InvalidInput("is not valid Unicode text", path=format_path(path)) from None
    if "\0" in value:
        raise InvalidInput("contains a NUL character", path=format_path(path))
    return str(value)


def _integer(value: object, path: Path) -> int:
    value = _undo_yaml_misread(value)
    if isinstance(value, str) and re.fullmatch(r"\s*[+-]?[0-9]{1,20}\s*", value):
        value = int(value)
    if not isinstance(value, int) or isinstance(value, bool):
        raise _invalid(value, "is not an integer", path)
    return value


def _number(value: object, path: Path) -> float:
    value = _undo_yaml_misread(value)
    if isinstance(value, str) and re.fullmatch(r"\s*[+-]?[0-9]+(\.[0-9]+)?\s*", value):
        value = float(value)
    # The comparison also rejects NaN, and integers that no float can hold.
    if not isinstance(value, int | float) or isinstance(value, bool) or not abs(value) < 1e308:
        raise _invalid(value, "is not a number", path)
    return float(value)


def _undo_yaml_misread(value: object) -> object:
    """Returns the original text of a number that YAML misreads, such as `0443` (octal for 291)."""
    text = typed.text_of(value)
    return text if text is not None and typed.is_misread(text) else value


def _boolean(value: object, path: Path) -> bool:
    """Reads a boolean, or a YAML or Ansible word for one, because surveys and templates give
    strings.
    """
    if isinstance(value, bool):
        return value
    word = str(value).strip().lower() if isinstance(value, str | int) else ""
    if word not in _BOOLEANS:
        raise _invalid(value, "is not true or false", path)
    return _BOOLEANS[word]


def _size(value: object, path: Path) -> Bytes:
    return Bytes(_quantity(units.parse_bytes, value, path, 0, _INT64_MAX))


def _duration(value: object, path: Path) -> timedelta:
    return _quantity(units.parse_duration, value, path, timedelta(), timedelta(days=36_500))


def _quantity(parse: Callable[[object], Q], value: object, path: Path, low: Q, high: Q) -> Q:
    value = _undo_yaml_misread(value)
    try:
        parsed = parse(value)
    except (ValueError, OverflowError) as error:
        raise _failed_check(value, str(error), path) from None
    if not low <= parsed <= high:
        sense = "negative" if parsed < low else "too large"
        raise _invalid(value, f"is {sense}", path)
    return parsed


def _time(value: object, path: Path) -> datetime:
    try:
        return datetime.fromisoformat(_text(value, path))
    except ValueError:
        message = "must be a time such as 2026-06-01T12:00:00Z"
        raise InvalidInput(message, path=format_path(path)) from None


def _invalid(value: object, problem: str, path: Path) -> InvalidInput:
    """Returns an error that starts with the value as the user wrote it, unless it is sensitive."""
    where = format_path(path)
    shown = _describe(value) if redaction.is_sensitive_input(where) else json_objects.brief(value)
    return InvalidInput(f"{shown} {problem}", path=where)


def _failed_check(value: object, message: str, path: Path) -> InvalidInput:
    """Returns the error for the message of a check, which may start with the value."""
    problem = message.removeprefix(f"{value!r} ")
    if problem != message:
        return _invalid(value, problem, path)
    return InvalidInput(message, path=format_path(path))


def _describe(value: object) -> str:
    """Returns the type of a value for an error message, or the value if it cannot be a secret."""
    if value is None or isinstance(value, bool | list | tuple | Mapping):
        return json_objects.brief(value)
    return "the number" if isinstance(value, int | float) else "the value"


def _as_is(value: Any, _form: Form) -> object:
    return value


def _write_secret(value: Any, form: Form) -> object:
    return value if form.secrets else HIDDEN


def _write_size(value: Any, _form: Form) -> object:
    return units.format_bytes(value)


def _write_duration(value: Any, _form: Form) -> object:
    return units.format_duration(value)


def _write_time(value: Any, _form: Form) -> object:
    return units.format_time(value)


def _write_number(value: Any, _form: Form) -> object:
    return int(value) if value == int(value) else value


_SCALARS: dict[type, tuple[Reader, Writer]] = {
    str: (_text, _as_is),
    int: (_integer, _as_is),
    float: (_number, _write_number),
    bool: (_boolean, _as_is),
    timedelta: (_duration, _write_duration),
    datetime: (_time, _write_time),
}
_NEW_TYPES: dict[Any, tuple[Reader, Writer]] = {
    Bytes: (_size, _write_size),
    Secret: (_text, _write_secret),
    json_objects.JsonObject: (
        lambda value, path: json_objects.encode(value, format_path(path)),
        lambda value, _form: json_objects.decode(value),
    ),
}
