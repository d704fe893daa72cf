"""Resolves `extends`, within a file and across files."""

from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any, NoReturn, TypeAlias

from warren.compose.reading import discovery, long_form, merge
from warren.compose.reading.keys import SERVICE
from warren.compose.reading.locations import SourceMap
from warren.compose.reading.schemas import check
from warren.compose.reading.sources import LoadContext, documents_in
from warren.model.records import dataclass

STEPS_MAX = 100

_Trail: TypeAlias = tuple[tuple[Path, str], ...]
"""The chain of files and services that are being resolved."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ExtendsSource:
    """A file in which `extends` looks up services."""

    file: Path
    services: Mapping[str, Any]
    locations: SourceMap
    removed: tuple[tuple[str, ...], ...] = ()
    is_external: bool = False
    """True for a file that is read only for `extends`. Its paths are relative to its directory."""


def resolve_extends(origin: ExtendsSource, load_context: LoadContext) -> dict[str, Any]:
    """Returns the file's services with `extends` resolved."""
    resolver = _ExtendsResolver(load_context)
    return {name: resolver.service(name, origin, ()) for name in origin.services}


class _ExtendsResolver:
    """Resolves `extends`, caching each file that it reads and each service that it resolves."""

    def __init__(self, load_context: LoadContext) -> None:
        self._load_context = load_context
        self._origins: dict[Path, ExtendsSource] = {}
        self._found: dict[tuple[Path, str], Any] = {}

    def service(self, name: str, origin: ExtendsSource, trail: _Trail) -> Any:
        step = (origin.file, name)
        if step in trail:
            names = " extends ".join(each for _, each in (*trail[trail.index(step) :], step))
            self._reject(name, origin, f"forms a cycle: {names}")
        if len(trail) > STEPS_MAX:
            self._reject(name, origin, f"the chain is longer than {STEPS_MAX} services")
        if step not in self._found:
            self._found[step] = self._resolved(name, origin, (*trail, step))
        return self._found[step]

    def _resolved(self, name: str, origin: ExtendsSource, trail: _Trail) -> Any:
        path = f"services.{name}"
        service = origin.services[name]
        if origin.is_external and isinstance(service, dict):
            service = self._expand_external(service, path, origin)
        extends = service.get("extends") if isinstance(service, dict) else None
        if not extends:
            return service
        wanted, file = (extends, "") if isinstance(extends, str) else map(extends.get, _KEYS)
        if not wanted:
            self._reject(name, origin, "has no `service`")
        source = self._origin(str(file), name, origin) if file else origin
        if wanted not in source.services:
            where = f" in {self._load_context.display_path(source.file)}" if file else ""
            self._reject(name, origin, f"service `{wanted}` is not defined{where}")
        origin.locations.add_fallback(path, source.locations, f"services.{wanted}")
        base = {"services": {name: self.service(str(wanted), source, trail) or {}}}
        kept = merge.without(base, origin.removed)["services"].get(name, {})
        own = {key: each for key, each in service.items() if key != "extends"}
        return merge.service(kept, own)

    def _expand_external(self, service: Any, path: str, origin: ExtendsSource) -> dict[str, Any]:
        check(service, SERVICE, path, origin.locations, is_partial=True)
        found = long_form.expand_service(service, path, origin.locations)
        return long_form.with_absolute_paths(
            found, partial(self._load_context.absolute_path, directory=origin.file.parent)
        )

    def _origin(self, path: str, name: str, by: ExtendsSource) -> ExtendsSource:
        if discovery.is_remote(path):
            self._reject(name, by, f"`{path}` is a remote URL: download the file and use its path")
        file = self._load_context.file(path)
        if not file.is_file():
            self._reject(name, by, f"file {self._load_context.display_path(file)} does not exist")
        if file not in self._origins:
            self._origins[file] = self._read(file)
        return self._origins[file]

    def _read(self, file: Path) -> ExtendsSource:
        services: dict[str, Any] = {}
        locations = SourceMap()
        removed: tuple[tuple[str, ...], ...] = ()
        for document in documents_in(file, self._load_context):
            own = SourceMap(document.locations)
            found = document.data.get("services") or {}
            if not isinstance(found, dict):
                raise own.error("services", "must be a mapping")
            services = merge.without({"services": services}, document.removed)["services"]
            services = merge.merged({"services": services}, {"services": found})["services"]
            locations = locations.overlay(own)
            removed += document.removed
        return ExtendsSource(
            file=file, services=services, locations=locations, removed=removed, is_external=True
        )

    def _reject(self, name: str, origin: ExtendsSource, message: str) -> NoReturn:
        raise origin.locations.error(f"services.{name}.extends", message)


_KEYS = ("service", "file")
