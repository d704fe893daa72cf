"""The files of a stack that `warren apply` takes, made by the converter of Compose files.

A service of which something is refused would run without it, perhaps without its data. So it goes
into a directory that `warren apply` does not read, until a person has decided.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import yaml

from warren.compose.converting import Converted, convert
from warren.compose.converting.files import Found, FoundFile, Look
from warren.compose.converting.names import declared, within
from warren.compose.project import Note
from warren.swarm.stacks import CONFIGS, Stack

SERVICES = "services.yml"
VOLUMES = "volumes.yml"
"""Apart, as data is copied between their making and the start of services."""
UNDECIDED = "undecided/other-services.yml"
_WIDTH = 100


@dataclass(frozen=True, slots=True, kw_only=True)
class Manifests:
    """What a stack comes to."""

    files: Mapping[str, bytes]
    """By path in the stack's directory."""
    undecided: tuple[str, ...] = ()
    """Services, by their names in Warren, that wait for a person."""
    bind_paths: frozenset[str] = frozenset()
    """Of hosts, which services mount."""
    refusals: tuple[Note, ...] = ()
    """What a person has to decide about these."""
    notes: tuple[Note, ...] = ()
    """What else is not as it was."""


def made_of(stack: Stack, places: Mapping[str, str]) -> Manifests:
    """`places`: the node on which a volume shall be, by its name in Warren."""
    converted = convert(stack.project, _beside(stack), from_swarm=True)
    unclear = _unclear(stack, converted)
    volumes = [_placed(each, places) for each in converted.sections["volumes"]]
    ready, waiting = _parted(map(_in_order, converted.sections["services"]), unclear)
    known, unknown = _parted(volumes, unclear)
    configs = [
        {"name": each["name"], "src": f"{CONFIGS}/{each['name']}"}
        for each in converted.sections["configs"]
    ]
    found = {
        SERVICES: {"services": ready, "configs": configs},
        VOLUMES: {"volumes": known},
        UNDECIDED: {"services": waiting, "volumes": unknown},
    }
    files = {name: _text(stack, name, sections) for name, sections in found.items()}
    return Manifests(
        files={name: text.encode() for name, text in files.items() if text} | dict(stack.files),
        undecided=tuple(each["name"] for each in waiting),
        bind_paths=frozenset(
            mount["source"]
            for service in converted.sections["services"]
            for mount in service.get("mounts") or ()
            if mount.get("type") == "bind"
        ),
        refusals=converted.refusals,
        notes=converted.others,
    )


def _beside(stack: Stack) -> Look:
    """The stack's configs are the only files here. What services mount are paths of nodes, whatever
    this host has there."""
    contents = {f"{stack.project.directory}/{name}": data for name, data in stack.files.items()}

    def look(path: str) -> Found | None:
        return Found(files={"": FoundFile(data=contents[path])}) if path in contents else None

    return look


def _unclear(stack: Stack, converted: Converted) -> set[str]:
    """Names of the services and volumes of which something is refused, and of the services that
    mount such a volume."""
    project = stack.project
    names = {f"services.{key}": within(project, key) for key in project.services}
    names |= {
        f"volumes.{key}": declared(project, key, each) for key, each in project.volumes.items()
    }
    refused = [f"{each.path}." for each in converted.refusals]
    found = {
        name
        for path, name in names.items()
        if any(each.startswith((f"{path}.", f"{path}[")) for each in refused)
    }
    return found | {
        service["name"]
        for service in converted.sections["services"]
        if any(mount.get("source") in found for mount in service.get("mounts") or ())
    }


def _parted(
    manifests: Iterable[Any], unclear: set[str]
) -> tuple[Sequence[Mapping[str, Any]], Sequence[Mapping[str, Any]]]:
    """Those that are clear, and the others."""
    found = list(manifests)
    clear = [each for each in found if each["name"] not in unclear]
    return clear, [each for each in found if each["name"] in unclear]


def _in_order(service: Mapping[str, Any]) -> dict[str, Any]:
    """What it is comes first, for who reads the file."""
    return {key: service[key] for key in ("name", "stack", "image") if key in service} | dict(
        service
    )


def _placed(volume: Mapping[str, Any], places: Mapping[str, str]) -> Mapping[str, Any]:
    node = places.get(volume["name"])
    return {**volume, "node": node} if node is not None else volume


def _text(stack: Stack, name: str, sections: Mapping[str, Sequence[Any]]) -> str:
    """As YAML; nothing if there is nothing in it."""
    filled = {section: manifests for section, manifests in sections.items() if manifests}
    if not filled:
        return ""
    written = yaml.safe_dump(filled, sort_keys=False, allow_unicode=True, width=_WIDTH)
    return "\n".join([*_heading(stack, name), written])


def _heading(stack: Stack, name: str) -> Iterator[str]:
    what = f"stack {' '.join(stack.old.split())}" if stack.old else "services of no stack"
    if name == UNDECIDED:
        yield f"# Of the {what} in the Swarm, these are not as they were: PLAN.md says why."
        yield "# Change them, and put this file beside the stack's others."
    else:
        yield f"# The {what} of the Swarm: warren apply -f {stack.name} --owner {stack.name}"
