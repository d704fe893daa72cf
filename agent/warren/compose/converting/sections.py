"""Reads the objects that the top-level `x-warren` declares, such as imports.

These are the kinds that a declaration can own and that Compose has no key for. Their manifests are
those of `warren apply`, so their names get no prefix. Other keys are allowed, because the mapping
also holds switches, and may be a YAML anchor for the `x-warren` of services.
"""

from collections.abc import Iterator, Mapping
from dataclasses import fields
from difflib import get_close_matches
from typing import Any

from warren.compose.converting import names
from warren.compose.converting.diagnostics import Diagnostics
from warren.compose.converting.scopes import Manifest
from warren.compose.project import Project
from warren.model import declarations, kinds, manifest_text
from warren.model.errors import InvalidInput
from warren.model.kinds import Kind
from warren.model.services import ServiceSpec

_COMPOSE_KEYS = {each.name for each in fields(Project)}
KINDS = {each.section: each for each in kinds.OWNED if each.section not in _COMPOSE_KEYS}
_SERVICE_FIELDS = {each.name for each in fields(ServiceSpec)}


def declared(project: Project, diagnostics: Diagnostics) -> dict[str, list[Manifest]]:
    """Returns the manifests of each section that the project has."""
    found = {}
    for key, value in project.extension.items():
        path = f"x-warren.{key}"
        if value is None or _is_service_field(key, value):
            continue
        if key in KINDS:
            try:
                found[key] = list(_manifests(KINDS[key], value, names.stack(project)))
            except InvalidInput as error:
                diagnostics.rejected(path, str(error))
        elif key in declarations.SECTIONS:
            diagnostics.ignored(path, "declare it with warren apply")
        elif similar := get_close_matches(str(key), KINDS, cutoff=0.8):
            diagnostics.ignored(path, f"did you mean {similar[0]}?")
    return found


def with_defaults(section: str, manifest: Manifest) -> Manifest:
    """Sets the omitted fields to null, which resets them."""
    return {each.name.rstrip("_"): None for each in fields(KINDS[section].spec)} | manifest


def _is_service_field(key: str, value: Any) -> bool:
    """Tells a service's `routes`, which are a list without names, from standalone routes."""
    if key not in _SERVICE_FIELDS:
        return False
    if isinstance(value, list):
        return key not in KINDS or not any(isinstance(e, Mapping) and "name" in e for e in value)
    return key not in declarations.SECTIONS


def _manifests(kind: Kind, value: Any, stack: str) -> Iterator[Manifest]:
    if not isinstance(value, Mapping | list):
        raise InvalidInput("must be a mapping by name, or a list")
    own = {"stack": stack} if any(each.name == "stack" for each in fields(kind.spec)) else {}
    for each in manifest_text.manifests_of(value, kind.section):
        declarations.parse_one(kind, each, _read_nothing)  # Fails with the other notes.
        yield {**own, **each}


def _read_nothing(path: str) -> bytes:
    raise AssertionError(f"only secrets and configs name a file: {path}")
