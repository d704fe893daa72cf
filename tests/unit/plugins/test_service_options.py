"""Tests that every service field is available in every interface and in the wire format.

`ServiceSpec` is the source of truth. A new field is either derived from its annotation, or reported
here as missing.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import fields, is_dataclass
from importlib import import_module
from pathlib import Path
from typing import Any, get_args, get_origin, get_type_hints

import pytest
import yaml
from ansible_collections.warren.core.plugins.module_utils.api.service_arguments import (
    SERVICE_ARGUMENTS,
)
from ansible_collections.warren.core.plugins.modules import warren_service
from warren.api import convert, warren_pb2
from warren.cli.main import build_parser
from warren.cli.options import service_options
from warren.model.field_docs import bare_type, described
from warren.model.services import ServiceSpec, TaskTemplate
from warren.state import versions

_DOCS = Path(__file__).parents[3] / "docs/deploy/services.md"
_FRAGMENTS = "ansible_collections.warren.core.plugins.doc_fragments"
NOT_TAKEN = ("registry_auth", "one_off")
"""The field that is no longer accepted, and the one that only `warren compose run` sets."""
FILES_ONLY = {"restart.backoff", "restart.max_delay", "restart.window"}
"""The fields that are needed too rarely to have a CLI flag."""
FIRST = {
    *("name", "image", "command", "args", "env", "user", "working_dir", "resources", "restart"),
    *("placement", "pull", "registry_auth", "stop_signal", "stop_grace_period", "drain_delay"),
    *("health", "replicas", "ports", "affinity", "labels"),
    # These are lists of newer types, which are versioned themselves.
    *("secrets", "configs", "mounts"),
}
"""The fields that every manager supports. Never add to this set."""


def test_every_service_field_is_in_every_interface() -> None:
    missing = [
        *_missing_on_the_wire(ServiceSpec, {}),
        *_missing_in_versions(),
        *_missing_arguments(),
        *_missing_in_documentation(),
        *_missing_flags(),
        *_missing_rows(),
    ]

    assert not missing, "\n".join(["", *missing])


@pytest.mark.parametrize("name", sorted({field.name for field in fields(ServiceSpec)} - FIRST))
def test_a_field_omitted_by_older_versions_gets_its_default(name: str) -> None:
    """An omitted field is 0, empty or the enum's default on the wire, so the default must match."""
    default = getattr(ServiceSpec(name="web", image="web:1"), name)

    spec = convert.from_message(warren_pb2.ServiceSpec(), ServiceSpec)

    assert getattr(spec, name) == default


def _missing_on_the_wire(kind: Any, seen: dict[type, None]) -> Iterator[str]:
    """Yields the fields of `kind` and its nested types that the wire format lacks."""
    if kind in seen:
        return
    seen[kind] = None
    message = getattr(warren_pb2, kind.__name__, None)
    known = set(message.DESCRIPTOR.fields_by_name) if message else set()
    for name, hint in get_type_hints(kind).items():
        if name not in known:
            yield f"{kind.__name__}.{name}: not in warren.proto, run `make generate`"
        inner = _object_in(hint)
        if inner is not None:
            yield from _missing_on_the_wire(inner, seen)


def _missing_in_versions() -> Iterator[str]:
    for kind in (ServiceSpec, TaskTemplate):
        for field in fields(kind):
            if field.name not in FIRST and (kind, field.name) not in versions.FIELDS_SINCE:
                yield f"({kind.__name__}, {field.name!r}): not in FIELDS_SINCE of state/versions.py"


def _missing_arguments() -> Iterator[str]:
    for name in _names() ^ set(SERVICE_ARGUMENTS):
        yield f"{name}: module_utils/api/service_arguments.py differs, run `make generate`"


def _missing_in_documentation() -> Iterator[str]:
    own = yaml.safe_load(warren_service.DOCUMENTATION)
    options = dict(own["options"])
    for fragment in own["extends_documentation_fragment"]:
        name = fragment.removeprefix("warren.core.").partition(".")[0]
        text = import_module(f"{_FRAGMENTS}.{name}").ModuleDocFragment.DOCUMENTATION
        options |= yaml.safe_load(text).get("options") or {}
    for path in _undocumented(ServiceSpec, options, ""):
        if path not in ("name", *NOT_TAKEN):
            yield f"{path}: not in the documentation of warren_service; give the field a FieldDoc"


def _undocumented(kind: Any, options: Mapping[str, Any], path: str) -> Iterator[str]:
    for field, hint in get_type_hints(kind).items():
        name = field.rstrip("_")  # Manifests omit the trailing underscore.
        if name not in options:
            yield f"{path}{name}"
            continue
        inner = _object_in(hint)
        # The others refer to another option.
        if inner is not None and "suboptions" in options[name]:
            yield from _undocumented(inner, options[name]["suboptions"], f"{path}{name}.")


def _missing_flags() -> Iterator[str]:
    options = build_parser().parse_args(["service", "create", "web", "web:1"])
    known = service_options._manifest(options, "web")
    for name, hint in get_type_hints(ServiceSpec).items():
        inner = get_type_hints(bare_type(hint)) if is_dataclass(bare_type(hint)) else {}
        for path in (name, *(f"{name}.{each.rstrip('_')}" for each in inner)):
            value: Any = known
            for step in path.split("."):
                value = value.get(step, ...) if isinstance(value, dict) else ...
            if value is ... and path not in FILES_ONLY and not path.startswith(NOT_TAKEN):
                yield f"{path}: no flag of `warren service create`; give the field a FieldDoc"


def _missing_rows() -> Iterator[str]:
    table = _DOCS.read_text().partition("\n## Field reference\n\n")[2].partition("\n\n")[0]
    keys = " ".join(re.findall(r"^\| ([^|]*) \|", table, re.MULTILINE))
    objects = {field.name: field.inner for field in described(ServiceSpec) if field.is_object}
    inside = {f"{name}.{each.name}" for name, inner in objects.items() for each in inner}
    for path in sorted(_names() | inside):
        if not re.search(rf"`{re.escape(path)}[`.]", keys):
            yield f"{path}: no row in the table of docs/deploy/services.md"


def _names() -> set[str]:
    return {field.name for field in fields(ServiceSpec)} - {"name", *NOT_TAKEN}


def _object_in(hint: Any) -> Any:
    """Returns the dataclass of a field or of its list elements, if there is one."""
    bare = bare_type(hint)
    element = bare_type(get_args(bare)[0]) if get_origin(bare) is tuple else bare
    return element if is_dataclass(element) else None
