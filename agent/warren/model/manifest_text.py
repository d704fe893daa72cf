"""Loads manifests from YAML files, for `manifest.py` to parse.

A file can be a plain manifest or a variables file for `deploy-service.yml`, in any Unicode
encoding. Numbers keep their original spelling (`typed.py`), because only the manifest parser knows
which fields are strings.
"""

import codecs
import json
from collections.abc import Iterator, Mapping
from contextlib import suppress
from difflib import get_close_matches
from typing import Any

import yaml

from warren.model import json_objects, manifest, yaml_errors
from warren.model.declarations import SECTIONS
from warren.model.errors import InvalidInput
from warren.model.typed import TypedFloat, TypedInt

_SERVICE = "service"
_CLUSTER = "cluster"
_DIGITS_MAX = 4300
_SECTION_KEYS = (_SERVICE, *SECTIONS)
_BYTE_ORDER_MARKS = (
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)


def manifests_in(data: bytes, path: str) -> list[Any]:
    """Returns the services in a YAML file, at the top level or under `service` or `services`."""
    found = sections_in(data, path).get("services", [])
    if not found:
        raise InvalidInput("contains no service manifest", path=path)
    return found


def sections_in(data: bytes, path: str) -> dict[str, list[Any]]:
    """Returns all manifests in a YAML file, by section.

    A manifest without a section is a service. Other keys are playbook variables and are ignored.
    """
    found: dict[str, list[Any]] = {}
    for document in filter(None, _documents(decode(data, path), path)):
        for section, manifests in _sections_of(document):
            found.setdefault(section, []).extend(manifests)
    return found


def document_in(data: bytes, path: str) -> object:
    """Returns the only document in a YAML or JSON file."""
    text = decode(data, path)
    with suppress(ValueError, RecursionError):  # YAML would read JSON's 1e5 as a string.
        if isinstance(found := json.loads(text, parse_float=json_objects.typed_float), dict):
            return found
    documents = [each for each in _documents(text, path) if each is not None]
    if len(documents) != 1:
        raise InvalidInput(f"must have one document, but has {len(documents)}", path=path)
    return documents[0]


def _documents(text: str, path: str) -> list[Any]:
    try:
        with yaml_errors.explained(text, path):
            return list(yaml.load_all(text, _Loader))
    except _VaultValueError as error:
        message = (
            f"line {error.args[0]} is encrypted with ansible-vault; pass such values in the "
            "options of the warren_apply module"
        )
        raise InvalidInput(message, path=path) from None


def decode(data: bytes, path: str) -> str:
    """Decodes a file, or raises InvalidInput with the first line that is in another encoding."""
    encoding = next((name for mark, name in _BYTE_ORDER_MARKS if data.startswith(mark)), "")
    if not encoding:
        zeros = data[:2].find(0)
        encoding = {0: "utf-16-be", 1: "utf-16-le"}.get(zeros, "utf-8")
    try:
        return data.decode(encoding)
    except UnicodeDecodeError as error:
        line = data.count(b"\n", 0, error.start) + 1
        byte = data[error.start]
        seen = bytes((byte,)).decode("cp1252", "replace")
        message = (
            f"is not UTF-8 text: line {line} has byte 0x{byte:02X}, which is {seen} in "
            "Windows-1252; save the file as UTF-8"
        )
        raise InvalidInput(message, path=path) from None


def named(services: Mapping[object, object], path: str) -> list[Any]:
    """Converts a Compose-style mapping of manifests by name to a list."""
    found: list[Any] = []
    for name, spec in services.items():
        if manifest.is_extension(str(name)):
            continue
        entries = {} if spec is None else spec
        if not isinstance(entries, Mapping):
            raise InvalidInput("is not a mapping", path=f"{path}.{name}")
        found.append({"name": name, **entries})
    return found


def manifests_of(value: object, section: str) -> list[Any]:
    """Returns the manifests of a section, which is a list, a mapping by name, or a single
    manifest.
    """
    if value is None:
        return []
    if isinstance(value, Mapping) and section != _CLUSTER:
        return named(value, section)
    return value if isinstance(value, list) else [value]


def _sections_of(document: Any) -> Iterator[tuple[str, list[Any]]]:
    if not isinstance(document, dict) or "name" in document:
        yield "services", [document]
        return
    if "image" in document and not document.keys() & {_SERVICE, "services"}:
        yield "services", [document]  # The parser will report the missing name.
        return
    sections = [key for key in document if key in _SECTION_KEYS]
    for key, value in document.items():
        if key not in _SECTION_KEYS and (not sections or _is_misspelled_section(str(key), value)):
            raise manifest.unknown_key(str(key), (*_SECTION_KEYS, "name"), ())
    for key in sections:
        if key == _SERVICE:
            value = document[key]
            yield "services", value if isinstance(value, list) else [value]
        else:
            yield key, manifests_of(document[key], key)


def _is_misspelled_section(key: str, value: object) -> bool:
    """Returns True if the key looks like a misspelled section rather than a playbook variable."""
    known = _SECTION_KEYS if isinstance(value, dict | list) else (_SERVICE, "services")
    return bool(get_close_matches(key, known, n=1, cutoff=0.8))


class _VaultValueError(Exception):
    """A `!vault` value was found. The argument is its line number."""


class _Loader(yaml.SafeLoader):
    """A YAML loader that preserves the spelling of numbers and loads dates as strings."""

    def construct_object(self, node: yaml.Node, deep: bool = False) -> Any:
        """Converts Python's errors, as for `!!int a`, which have the value and no line."""
        try:
            return super().construct_object(node, deep)
        except (ValueError, LookupError):
            problem = "the value is not of the type that it seems to have; put it in quotes"
            raise yaml.constructor.ConstructorError(None, None, problem, node.start_mark) from None


def _construct_int(loader: yaml.SafeLoader, node: yaml.ScalarNode) -> int:
    text = str(loader.construct_scalar(node))
    if len(text) > _DIGITS_MAX:  # Python refuses to convert it.
        problem = f"a number has more than {_DIGITS_MAX} digits; put it in quotes"
        raise yaml.constructor.ConstructorError(None, None, problem, node.start_mark)
    value = loader.construct_yaml_int(node)
    return value if text == str(value) else TypedInt(value, text)


def _construct_float(loader: yaml.SafeLoader, node: yaml.ScalarNode) -> float:
    return TypedFloat(loader.construct_yaml_float(node), str(loader.construct_scalar(node)))


def _construct_string(loader: yaml.SafeLoader, node: yaml.ScalarNode) -> str:
    return str(loader.construct_scalar(node))


def _reject_vault(_loader: yaml.SafeLoader, node: yaml.Node) -> None:
    raise _VaultValueError(node.start_mark.line + 1)


_Loader.add_constructor("tag:yaml.org,2002:value", _construct_string)  # This is a bare `=`.
_Loader.add_constructor("!vault", _reject_vault)
_Loader.add_constructor("tag:yaml.org,2002:int", _construct_int)
_Loader.add_constructor("tag:yaml.org,2002:float", _construct_float)
_Loader.add_constructor("tag:yaml.org,2002:timestamp", _construct_string)
