"""Merges a project's files in order, resolving `include` and `extends`."""

from collections.abc import Mapping, Sequence
from dataclasses import field, replace
from pathlib import Path
from typing import Any

from warren.compose.project import TRIGGERS
from warren.compose.reading import discovery, inheritance, long_form, merge
from warren.compose.reading.documents import Document
from warren.compose.reading.keys import INCLUDED, PROJECT
from warren.compose.reading.locations import SourceMap
from warren.compose.reading.schemas import check
from warren.compose.reading.sources import LoadContext, documents_in
from warren.model.records import dataclass

SECTIONS = ("services", "networks", "volumes", "configs", "secrets")
VALUE = "x-warren-value"
"""The key that stores the value of a config's or secret's `environment` variable."""
FILES_MAX = 50
"""The maximum depth of nested `include`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Model:
    """The merged content of one or more files, in long syntax."""

    data: dict[str, Any] = field(default_factory=dict)
    locations: SourceMap = field(default_factory=SourceMap)


def build_model(files: Sequence[Path], load_context: LoadContext) -> Model:
    """Merges the files in order, makes paths absolute and adds defaults."""
    return _ModelBuilder({}).model(files, load_context, ())


class _ModelBuilder:
    """Merges files, caching those that are included more than once."""

    def __init__(self, included: dict[object, Model]) -> None:
        self._included = included

    def model(
        self, files: Sequence[Path], load_context: LoadContext, trail: tuple[Path, ...]
    ) -> Model:
        """Merges `files`. `trail` holds the chain of files that included them."""
        model = Model()
        for file in files:
            for document in documents_in(file, load_context):
                check(document.data, PROJECT, "", SourceMap(document.locations), is_partial=True)
                merged = _with_jobs_as_services(document, model)
                model = self._merge_document(model, merged, load_context, (*trail, file))
        data = dict(model.data)
        data["services"] = {
            name: _resolve_service(each, load_context)
            for name, each in data.get("services", {}).items()
        }
        for section in ("configs", "secrets", "volumes"):
            data[section] = {
                name: _resolve_resource(each, load_context)
                for name, each in data.get(section, {}).items()
            }
        return Model(data=data, locations=model.locations)

    def _merge_document(
        self, model: Model, document: Document, load_context: LoadContext, trail: tuple[Path, ...]
    ) -> Model:
        locations = SourceMap(document.locations)
        data = dict(document.data)
        for index, entry in enumerate(data.pop("include", None) or ()):
            path = f"include[{index}]"
            check(entry, INCLUDED, path, locations)
            asked = entry if isinstance(entry, dict) else {"path": entry}
            included = self._include(asked, path, locations, load_context, trail)
            theirs = {key: each for key, each in included.data.items() if key in SECTIONS}
            data = merge.merged(merge.without(theirs, document.removed), data)
            locations = included.locations.overlay(locations)
        if services := data.get("services"):
            origin = inheritance.ExtendsSource(
                file=trail[-1], services=services, locations=locations, removed=document.removed
            )
            data["services"] = inheritance.resolve_extends(origin, load_context)
        locations = model.locations.overlay(locations)
        base = merge.without(model.data, document.removed)
        merged = merge.deduplicate(merge.merged(base, data))
        check(merged, PROJECT, "", locations)
        return Model(data=_in_long_form(merged, locations), locations=locations)

    def _include(
        self,
        entry: Mapping[str, Any],
        path: str,
        locations: SourceMap,
        load_context: LoadContext,
        trail: tuple[Path, ...],
    ) -> Model:
        """Loads an `include` entry. Its files have their own variables and directory."""
        given = _listed(entry.get("path"))
        if not given:
            raise locations.error(path, "has no `path`")
        if addresses := [each for each in given if discovery.is_remote(each)]:
            message = f"`{addresses[0]}` is a remote URL: download the file and use its path"
            raise locations.error(path, message)
        files = tuple(load_context.file(each) for each in given)
        if missing := [each for each in files if not each.is_file()]:
            raise locations.error(
                path, f"file {load_context.display_path(missing[0])} does not exist"
            )
        if files[0] in trail:
            names = map(load_context.display_path, (*trail[trail.index(files[0]) :], files[0]))
            raise locations.error(path, f"forms a cycle: {' includes '.join(names)}")
        if len(trail) > FILES_MAX:
            raise locations.error(path, f"is nested more than {FILES_MAX} files deep")
        home = entry.get("project_directory")
        directory = load_context.file(home) if home else files[0].parent
        env_files = [load_context.file(each) for each in _listed(entry.get("env_file"))]
        chosen = env_files or discovery.default_env_file(directory)
        variables = discovery.with_env_files(load_context.variables, chosen, load_context.start)
        key = (files, directory, frozenset(variables.items()))
        if key not in self._included:
            inner = replace(load_context, directory=directory, variables=variables)
            self._included[key] = self.model(files, inner, trail)
        return self._included[key]


def _with_jobs_as_services(document: Document, earlier: Model) -> Document:
    """Moves the jobs to the services, because they are merged and resolved in the same way."""
    jobs = document.data.get("jobs")
    if not jobs:
        return document
    services = dict(document.data.get("services") or {})
    known = earlier.data.get("services", {})
    for name, job in jobs.items():
        if name in services or (name in known and TRIGGERS not in known[name]):
            message = "has the same name as a service: rename one of them"
            raise SourceMap(document.locations).error(f"jobs.{name}", message)
        keys = dict(job or {})
        if "triggers" not in keys and name not in known:
            message = "has no `triggers`: set `manual: true` or a `schedule` there"
            raise SourceMap(document.locations).error(f"jobs.{name}", message)
        triggers = keys.pop("triggers", None) or {}
        services[name] = {**keys, TRIGGERS: {**triggers, "job": True}}  # It must not be empty.
    data = {key: each for key, each in document.data.items() if key != "jobs"}
    moved = {
        f"services{path.removeprefix('jobs')}": location
        for path, location in document.locations.items()
        if path.startswith("jobs.")
    }
    return Document(
        data={**data, "services": services},
        locations={**document.locations, **moved},
        removed=tuple(
            ("services", *p[1:]) if p[0] == "jobs" and p[1:] else p for p in document.removed
        ),
    )


def _resolve_service(service: Mapping[str, Any], load_context: LoadContext) -> dict[str, Any]:
    """Resolves paths and variables now, because each included project has its own."""
    found = long_form.with_absolute_paths(
        long_form.with_defaults(service), load_context.absolute_path
    )
    if "environment" in found:
        found["environment"] = {
            name: load_context.variables.get(name) if each is None else each
            for name, each in merge.pairs(found["environment"]).items()
        }
    return found


def _resolve_resource(resource: Mapping[str, Any], load_context: LoadContext) -> dict[str, Any]:
    found = long_form.resource_with_absolute_paths(resource, load_context.absolute_path)
    variable = found.get("environment", "")
    return (
        {**found, VALUE: load_context.variables[variable]}
        if variable in load_context.variables
        else found
    )


def _in_long_form(data: Mapping[str, Any], locations: SourceMap) -> dict[str, Any]:
    services = {
        name: long_form.expand_service(each, f"services.{name}", locations)
        for name, each in data.get("services", {}).items()
    }
    resources = {
        section: {
            name: long_form.expand_resource(each, f"{section}.{name}", locations)
            for name, each in data.get(section, {}).items()
        }
        for section in SECTIONS[1:]
    }
    return merge.deduplicate({**data, **resources, "services": services})


def _listed(value: Any) -> list[str]:
    return [value] if isinstance(value, str) else list(value or ())
