"""Limits a deployment to some of a project's services, and applies the other options of `up`.

A partial deployment replaces no task of another service. Its only change to another service is to
admit the deployed services in `allow_from`, as their networks require.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import field, replace
from datetime import timedelta
from enum import Enum
from typing import Any

from warren.api import request_versions
from warren.client import Client
from warren.compose import members
from warren.compose.converting import ConvertedProject, modes, names, snapshots
from warren.compose.converting.projects import Selection
from warren.compose.converting.scopes import Manifest
from warren.compose.project import Note, Project
from warren.model import kinds
from warren.model.errors import InvalidInput, NotFound
from warren.model.provenance import ObjectKey
from warren.model.records import dataclass
from warren.model.services import ServiceSpec
from warren.model.views import ServiceView
from warren.reports.stack_reports import owner_of

_RESOURCES = ("volumes", "configs", "secrets")
_SPARE_SINCE = request_versions.FIELDS_SINCE["ApplyDeclarationRequest", "spare"]


class Recreate(Enum):
    """When the tasks of a deployed service are replaced. With AUTO, only a change does that."""

    AUTO = "auto"
    ALWAYS = "always"
    NEVER = "never"


@dataclass(frozen=True, slots=True, kw_only=True)
class Choices:
    """The user's choices for one deployment."""

    services: Sequence[str] = ()
    """The names in the file, or empty for all."""
    dependencies: bool = True
    recreate: Recreate = Recreate.AUTO
    recreate_dependencies: bool = False
    remove_orphans: bool = False
    """True to remove what the files lack even in a partial deployment."""
    scale: Mapping[str, int] = field(default_factory=dict)
    """The replica counts that `scaled` has put into the project."""
    stop_timeout: timedelta | None = None
    keep_disabled: bool = False
    """True to keep the deployed services whose profiles are not enabled, as Docker does."""

    @property
    def is_partial(self) -> bool:
        return bool(self.services) or self.recreate is Recreate.NEVER


def scaled(project: Project, replicas: Mapping[str, int]) -> Project:
    """Returns the project with these replica counts, by the names in the file."""
    services = dict(project.services)
    for key, count in replicas.items():
        service = services.get(key)
        if service is None:
            raise NotFound(f"no such service: {key}")
        services[key] = {**service, "scale": count}
        if "deploy" in service:
            services[key] = {**services[key], "deploy": {**service["deploy"], "replicas": count}}
    return replace(project, services=services)


def select(
    client: Client, converted: ConvertedProject, project: Project, choices: Choices
) -> ConvertedProject:
    """Returns what to deploy. A project with errors is returned as it is."""
    if converted.refusals:
        return converted
    for key, count in choices.scale.items():
        manifest = _manifest_of(converted, key)
        if not modes.has_replicas(manifest) or manifest.get("replicas", 1) != count:
            message = f"{key} is a job or a global service, or x-warren sets its replicas"
            raise InvalidInput(message, path="scale")
    may_spare = choices.keep_disabled and project.disabled
    views = client.list_services(summary=True) if choices.is_partial or may_spare else ()
    can_spare = not may_spare or client.get_cluster().commands_version >= _SPARE_SINCE
    return _selected(converted, project, choices, views, can_spare)


def _selected(
    converted: ConvertedProject,
    project: Project,
    choices: Choices,
    views: Sequence[ServiceView],
    can_spare: bool,
) -> ConvertedProject:
    if unknown := [key for key in choices.services if key not in project.services]:
        raise NotFound(f"no such service: {unknown[0]}")
    manifests = {each["name"]: each for each in converted.sections["services"]}
    named = {_manifest_of(converted, key)["name"] for key in choices.services} or set(manifests)
    needs = {name: _needed(each, converted) for name, each in manifests.items()}
    chosen = members.reachable(named, needs) & manifests.keys() if choices.dependencies else named
    recreated = set(named if choices.recreate is Recreate.ALWAYS else ())
    recreated |= chosen - named if choices.recreate_dependencies else set()
    selection = Selection(recreated=frozenset(recreated), stop_timeout=choices.stop_timeout)
    result = replace(converted, selection=selection)
    if choices.is_partial:
        result = _partial(result, project, chosen, choices, views)
    elif disabled := _deployed_disabled(converted, project, views):
        result = _with_disabled(result, disabled, _deployed(converted, views), can_spare)
    if (again := converted.with_images) is None:
        return result
    return replace(
        result,
        with_images=lambda found: _selected(again(found), project, choices, views, can_spare),
    )


def _with_disabled(
    converted: ConvertedProject,
    disabled: Sequence[str],
    deployed: Mapping[str, ServiceSpec],
    can_spare: bool,
) -> ConvertedProject:
    """Keeps the deployed services whose profiles are not enabled, and their connections."""
    text = f"kept {', '.join(disabled)}, whose profiles are not enabled"
    text += "" if can_spare else ". Nothing else is removed either, until the managers are upgraded"
    manifests = converted.sections["services"]
    services = [_with_callers(each, deployed.get(each["name"]), disabled) for each in manifests]
    spared = _keys({"services": disabled}) if can_spare else ()
    return replace(
        converted,
        sections={**converted.sections, "services": services},
        notes=(*converted.notes, Note(path="profiles", text=text)),
        selection=replace(converted.selection, prunes=can_spare, spared=spared),
    )


def _keys(names: Mapping[str, Iterable[str]]) -> tuple[ObjectKey, ...]:
    """Returns the keys of the objects with these names, which are grouped by section."""
    pairs = ((kind.key, name) for kind in kinds.OWNED for name in names.get(kind.section, ()))
    return tuple(ObjectKey(kind=kind, name=name) for kind, name in pairs)


def _deployed_disabled(
    converted: ConvertedProject, project: Project, views: Sequence[ServiceView]
) -> list[str]:
    disabled = {names.project_scoped(project, key) for key in project.disabled}
    return sorted(disabled & _deployed(converted, views).keys())


def _deployed(converted: ConvertedProject, views: Sequence[ServiceView]) -> dict[str, ServiceSpec]:
    own = (e for e in views if owner_of(e) == converted.name and not e.service.removing)
    return {view.service.spec.name: view.service.spec for view in own}


def _manifest_of(converted: ConvertedProject, key: str) -> Manifest:
    """Returns the manifest of a service in the file, or of the one whose sidecar it became."""
    found = converted.sections["services"]
    own = (each for each in found if each["name"] == names.label(f"{converted.name}-{key}"))
    hosts = (e for e in found for s in e.get("sidecars") or () if s["name"] == names.label(key))
    manifest: Manifest | None = next(own, None) or next(hosts, None)
    if manifest is None:
        raise InvalidInput(f"{key} is not deployed as a service: see the notes on the file")
    return manifest


def _needed(manifest: Manifest, converted: ConvertedProject) -> set[str]:
    """Returns the services that this one waits for. They may be outside of the project."""
    waits = (manifest.get("depends_on"), (manifest.get("placement") or {}).get("with"))
    written = set(_texts(waits)).union(*(each for each in waits if isinstance(each, Mapping)))
    return written.union(converted.dependencies.get(manifest["name"], ()))


def _partial(
    converted: ConvertedProject,
    project: Project,
    chosen: Collection[str],
    choices: Choices,
    views: Sequence[ServiceView],
) -> ConvertedProject:
    deployed = _deployed(converted, views)
    manifests = {each["name"]: each for each in converted.sections["services"]}
    disabled = set(_deployed_disabled(converted, project, views))
    absent = manifests.keys() - {view.service.spec.name for view in views} - set(chosen)
    kept = deployed.keys() & chosen if choices.recreate is Recreate.NEVER else set()
    services = [
        {key: each[key] for key in ("name", "replicas") if key in each}
        if name in kept
        else _with_callers(_without(each, absent), deployed.get(name), disabled)
        for name, each in manifests.items()
        if name in chosen
    ]
    sections = _with_resources(converted, services)
    callers = _new_callers(manifests, deployed, set(chosen) - kept)
    others = {
        k: [e["name"] for e in converted.sections.get(k, ())] for k in ("routes", *_RESOURCES)
    }
    others["services"] = sorted((manifests.keys() - chosen) | kept | disabled)
    volumes = {each["name"]: each for each in sections["volumes"]}
    stems = {e["labels"][snapshots.LABEL] for e in volumes.values() if snapshots.is_snapshot(e)}
    notes = (
        Note(path=name, text=f"now also accepts connections from {', '.join(added)}")
        for name, added in callers.items()
    )
    return replace(
        converted,
        sections=sections,
        notes=(*converted.notes, *notes),
        dependencies={
            name: {other: each for other, each in conditions.items() if other in chosen}
            for name, conditions in converted.dependencies.items()
            if name in chosen
        },
        fills={name: each for name, each in converted.fills.items() if name in volumes},
        superseded=tuple(e for e in converted.superseded if e.rpartition("-")[0] in stems),
        selection=replace(
            converted.selection,
            is_partial=True,
            kept=frozenset(kept),
            allow_from={n: (*deployed[n].allow_from, *added) for n, added in callers.items()},
            prunes=choices.remove_orphans,
            spared=_keys(others) if choices.remove_orphans else (),
        ),
    )


def _without(manifest: Manifest, absent: Collection[str]) -> Manifest:
    """Drops the references to services that do not exist, because it would wait for them."""
    found = dict(manifest)
    if isinstance(listed := found.get("depends_on"), list):
        found["depends_on"] = [e for e in listed if set(_texts(e)).isdisjoint(absent)]
    if others := (found.get("placement") or {}).get("with"):
        found["placement"] = {**found["placement"], "with": [e for e in others if e not in absent]}
    if callers := found.get("allow_from"):  # An empty list would admit everyone.
        found["allow_from"] = [e for e in callers if e not in absent] or [manifest["name"]]
    return found


def _with_callers(
    manifest: Manifest, deployed: ServiceSpec | None, disabled: Collection[str]
) -> Manifest:
    """Keeps admitting the services whose profiles are not enabled now."""
    if deployed is None or not manifest.get("allow_from"):
        return manifest
    kept = (each for each in deployed.allow_from if each in disabled)
    return {**manifest, "allow_from": list(dict.fromkeys((*manifest["allow_from"], *kept)))}


def _new_callers(
    manifests: Mapping[str, Manifest], deployed: Mapping[str, ServiceSpec], applied: Collection[str]
) -> dict[str, list[str]]:
    """Returns the `applied` services that each other service has yet to admit."""
    found = {
        name: [
            caller
            for caller in manifests[name].get("allow_from") or ()
            if caller in applied and caller not in spec.allow_from
        ]
        for name, spec in deployed.items()
        if name in manifests and name not in applied and spec.allow_from
    }
    return {name: added for name, added in found.items() if added}


def _with_resources(converted: ConvertedProject, services: list[Manifest]) -> dict[str, list[Any]]:
    """Returns the sections without the routes, volumes, configs and secrets of other services."""
    found = {key: list(each) for key, each in converted.sections.items()} | {"services": services}
    others = {e["name"] for e in converted.sections["services"]} - {e["name"] for e in services}
    if "routes" in found:
        found["routes"] = [each for each in found["routes"] if each.get("service") not in others]
    used = set(_texts([each for key, each in found.items() if key not in _RESOURCES]))
    return found | {key: [e for e in found[key] if e["name"] in used] for key in _RESOURCES}


def _texts(value: Any) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping | list | tuple):
        for each in value.values() if isinstance(value, Mapping) else value:
            yield from _texts(each)
