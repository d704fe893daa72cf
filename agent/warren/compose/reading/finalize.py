"""Finalizes a merged project: profiles, container variables, resource names and normalization."""

from collections import ChainMap
from collections.abc import Container, Iterator, Mapping
from pathlib import Path
from typing import Any

from warren.compose.project import Note, Project
from warren.compose.reading import discovery, env_files, long_form, validation
from warren.compose.reading.commands import is_truncated
from warren.compose.reading.keys import PROJECT
from warren.compose.reading.merge import pairs
from warren.compose.reading.models import SECTIONS, VALUE, Model
from warren.compose.reading.scalars import Timestamp, as_text
from warren.compose.reading.schemas import normalize
from warren.compose.reading.sources import LoadContext
from warren.model import redaction
from warren.model.typed import text_of


def project(
    name: str, model: Model, load_context: LoadContext, profiles: frozenset[str]
) -> Project:
    """Returns the project with the services that `profiles` enable, and the resources they use."""
    disabled = {
        each: service["profiles"]
        for each, service in model.data["services"].items()
        if service.get("profiles") and not profiles & {"*", *service["profiles"]}
    }
    finalizer = _Finalizer(model, load_context)
    data = {**model.data, "services": finalizer.services(disabled)}
    if any("default" in (each.get("networks") or ()) for each in data["services"].values()):
        data["networks"] = {"default": {}, **data["networks"]}
    data = {"services": {}, **normalize(data, PROJECT, "", model.locations)}
    validation.validate_project(data, disabled, model.locations)
    data["services"] = {
        key: _finalize_service(each, data) for key, each in data["services"].items()
    }
    sections = finalizer.named(_used(data), name)
    return Project(
        name=name,
        directory=str(load_context.directory),
        written=load_context.written,
        extension=_extension(model),
        disabled=tuple(disabled),
        file_variables=finalizer.file_variables,
        notes=(*_unset(load_context), *finalizer.notes),
        locations=model.locations.for_sections(sections),
        **sections,
    )


def _extension(model: Model) -> Mapping[str, Any]:
    found = model.data.get("x-warren")
    return found if isinstance(found, Mapping) else {}  # It may only hold a YAML anchor.


def _unset(load_context: LoadContext) -> Iterator[Note]:
    """Yields the first note for each unset variable."""
    seen: set[str] = set()
    for (variable, _), note in load_context.notes.items():
        if variable not in seen:
            yield note
        seen.add(variable)


class _Finalizer:
    def __init__(self, model: Model, load_context: LoadContext) -> None:
        self._data = model.data
        self._locations = model.locations
        self._load_context = load_context
        self.notes: list[Note] = []
        self.file_variables: dict[str, dict[str, str]] = {}

    def services(self, disabled: Container[str]) -> dict[str, Any]:
        """Returns the enabled services, as Compose would start them."""
        return {
            name: self._service(name, each)
            for name, each in self._data["services"].items()
            if name not in disabled
        }

    def named(self, sections: dict[str, dict[str, Any]], project: str) -> dict[str, Any]:
        """Gives resources their default names, and fills in content that comes from variables."""
        found: dict[str, Any] = dict(sections)
        for section in SECTIONS[1:]:
            found[section] = {
                key: self._resource(section, key, each, project)
                for key, each in sections[section].items()
            }
        return found

    def _resource(
        self, section: str, key: str, resource: Mapping[str, Any], project: str
    ) -> dict[str, Any]:
        name = key if resource.get("external") else f"{project}_{key}"
        found = {"name": name, **resource}
        written = self._data[section].get(key, {})
        if VALUE in written:
            found["content"] = written[VALUE]
        elif "environment" in found:
            text = f"the variable {found['environment']} is not set, so there is no content"
            self.note(f"{section}.{key}", text)
        return found

    def _service(self, name: str, service: Mapping[str, Any]) -> dict[str, Any]:
        path = f"services.{name}"
        found = long_form.with_derived_values(service)
        for key in ("entrypoint", "command"):
            if isinstance(text := found.get(key), str) and is_truncated(text):
                message = "Compose drops everything after an unquoted ; & | < or >: use a list"
                self.note(f"{path}.{key}", message)
        for key in ("environment", "labels", "annotations", "sysctls"):
            self._note_rewritten(found.get(key), f"{path}.{key}")
        if isinstance(build := found.get("build"), dict):
            found["build"] = {**build, "args": self._arguments(build)}
        if "pre_start" in found:
            found["pre_start"] = [
                self._with_files(each, f"{path}.pre_start[{index}]")
                for index, each in enumerate(found["pre_start"])
            ]
        return self._with_files(found, path)

    def _with_files(self, service: Mapping[str, Any], path: str) -> dict[str, Any]:
        return {
            **{key: each for key, each in service.items() if key not in ("env_file", "label_file")},
            "environment": self._environment(service, path),
            "labels": self._labels(service, path),
        }

    def _arguments(self, build: Mapping[str, Any]) -> dict[str, Any]:
        """Returns the build arguments. One without a value comes from a variable, or is omitted."""
        variables = self._load_context.variables
        return {
            key: variables[key] if each is None else each
            for key, each in pairs(build.get("args")).items()
            if each is not None or key in variables
        }

    def _note_rewritten(self, value: Any, path: str) -> None:
        for key, each in value.items() if isinstance(value, dict) else ():
            typed = each.typed if isinstance(each, Timestamp) else text_of(each)
            if typed is not None and typed != as_text(each):
                here = f"{path}.{key}"
                text = f"{typed} is read as {as_text(each)}"
                if redaction.is_sensitive_input(here):
                    text = f"is read as a {'date' if isinstance(each, Timestamp) else 'number'}"
                self.note(here, f"{text}: put it in quotes to keep it unchanged")

    def note(self, path: str, text: str) -> None:
        """Records a note about a key."""
        self.notes.append(Note(path=path, text=text, location=self._locations.of(path)))

    def _environment(self, service: Mapping[str, Any], path: str) -> dict[str, Any]:
        outside = dict(self._load_context.variables)
        own = {
            key: outside.get(key) if each is None else each
            for key, each in pairs(service.get("environment")).items()
        }
        given = {key: as_text(each) for key, each in own.items() if each is not None}
        found: dict[str, str] = {}
        for index, file in enumerate(service.get("env_file", ())):
            here = f"{path}.env_file[{index}]"
            if text := self._text(file["path"], here, required=file["required"]):
                read = env_files.READERS.get(file.get("format", ""))
                if read is None:
                    message = f"`{file['format']}` is not a valid format: use `raw`, or omit it"
                    raise self._locations.error(f"{here}.format", message)
                read(found, text, ChainMap(outside, given), self._display_path(file["path"]))
        self.file_variables[path] = found
        return {**given, **found, **own}

    def _labels(self, service: Mapping[str, Any], path: str) -> dict[str, Any]:
        found: dict[str, str] = {}
        for index, file in enumerate(service.get("label_file", ())):
            read: dict[str, str] = {}
            text = self._text(file, f"{path}.label_file[{index}]")
            env_files.read_into(read, text, found, self._display_path(file))
            found |= read
        return {**found, **pairs(service.get("labels"))}

    def _text(self, file: str, path: str, *, required: bool = True) -> str:
        if not Path(file).exists():
            if required:
                raise self._locations.error(path, f"file {self._display_path(file)} does not exist")
            return ""
        return discovery.text(Path(file), self._load_context.start)

    def _display_path(self, file: str) -> str:
        return self._load_context.display_path(file)


def _finalize_service(service: Mapping[str, Any], data: Mapping[str, Any]) -> dict[str, Any]:
    """Drops optional dependencies on disabled services, and copies `scale` to `deploy.replicas`."""
    found = dict(service)
    if "depends_on" in found:
        dependencies = found.pop("depends_on")
        if kept := {name: dependencies[name] for name in dependencies if name in data["services"]}:
            found["depends_on"] = kept
    if "scale" in found and "deploy" in found:
        found["deploy"] = {**found["deploy"], "replicas": found["scale"]}
    return found


def _used(data: Mapping[str, Any]) -> dict[str, dict[str, Any]]:
    """Returns each section without unused resources, which Compose does not create either."""
    names = {section: set[str]() for section in SECTIONS}
    for service in data["services"].values():
        for section, name in _names_in(service):
            names[section].add(name)
    return {
        section: {
            name: each
            for name, each in data.get(section, {}).items()
            if section == "services" or name in names[section]
        }
        for section in SECTIONS
    }


def _names_in(service: Mapping[str, Any]) -> Iterator[tuple[str, str]]:
    yield from (("networks", each) for each in service.get("networks", ()))
    for each in service.get("volumes", ()):
        if each["type"] == "volume" and "source" in each:
            yield "volumes", each["source"]
    for section in ("configs", "secrets"):
        for each in service.get(section, ()):
            yield section, each.get("source", "")
    for each in service.get("build", {}).get("secrets", ()):
        yield "secrets", each.get("source", "")
