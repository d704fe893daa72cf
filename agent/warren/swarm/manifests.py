"""Generates a stack's manifest files for `warren apply`, using the Compose converter.

A service with an unsupported setting would run without it, and possibly without its data. Such
services go into a directory that `warren apply` does not read, until the user has reviewed them.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import yaml

from warren.compose.converting import ConvertedProject, Diagnostic, convert
from warren.compose.converting.files import LocalFile, PathContents, PathReader
from warren.compose.converting.names import project_scoped, resource_name
from warren.compose.converting.proxies.ingress import Ingress
from warren.compose.project import Note
from warren.swarm import jobs, placements
from warren.swarm.clusters import Swarm
from warren.swarm.placements import Placements
from warren.swarm.stacks import CONFIGS, MountedVolume, SwarmStack

SERVICES = "services.yml"
VOLUMES = "volumes.yml"
"""The file for volumes. It is separate because data is copied before the services start."""
UNDECIDED = "undecided/other-services.yml"
_USERS = "users"
"""The directory for the password hashes that the labels of a proxy contained."""
_WIDTH = 100


@dataclass(frozen=True, slots=True, kw_only=True)
class Manifests:
    """The manifest files of one stack, and the notes about its conversion."""

    files: Mapping[str, bytes]
    """The file contents, by path in the stack's directory."""
    undecided: tuple[str, ...] = ()
    """The Warren names of the services that need a decision from the user."""
    bind_paths: frozenset[str] = frozenset()
    """The host paths that services mount."""
    uses_host_network: bool = False
    refusals: tuple[Note, ...] = ()
    """The problems that the user must resolve."""
    notes: tuple[Note, ...] = ()
    """The other differences from the Swarm."""


ManifestsByStack = Mapping[str, Manifests]
"""The manifests of all stacks, by stack name."""


def generate(
    swarm: Swarm,
    stack: SwarmStack,
    requirements: Placements,
    places: Mapping[str, str],
    *,
    has_edges: bool = False,
) -> Manifests:
    """Generates a stack's manifests. `places` maps Warren volume names to their target nodes."""
    ingress = Ingress(has_edges=has_edges)
    converted = convert(stack.project, config_lookup([stack]), from_swarm=True, ingress=ingress)
    undecided_services, undecided_volumes = _undecided_names(stack, converted)
    shared = {volume.new for volume in stack.volumes if _has_foreign_users(stack, volume)}
    volumes = [
        _with_node(each, places) | ({"shared": True} if each["name"] in shared else {})
        for each in converted.sections["volumes"]
    ]
    keys = {project_scoped(stack.project, name): key for key, name in stack.keys.items()}
    services = [
        _service(swarm, each, keys[each["name"]], requirements)
        for each in converted.sections["services"]
    ]
    ready, waiting = _partition(services, undecided_services)
    known, unknown = _partition(volumes, undecided_volumes)
    configs = [
        {"name": each["name"], "src": f"{CONFIGS}/{each['name']}"}
        for each in converted.sections["configs"]
    ]
    users = {each["name"]: each["value"] for each in converted.sections["secrets"]}
    secrets = [{"name": name, "src": f"{_USERS}/{name}"} for name in users]
    found = {
        SERVICES: {"services": ready, "configs": configs, "secrets": secrets},
        VOLUMES: {"volumes": known},
        UNDECIDED: {"services": waiting, "volumes": unknown},
    }
    files = {name: _text(stack, name, sections) for name, sections in found.items()}
    files |= {f"{_USERS}/{name}": text for name, text in users.items()}
    return Manifests(
        files={name: text.encode() for name, text in files.items() if text} | dict(stack.files),
        undecided=tuple(each["name"] for each in waiting),
        bind_paths=frozenset(
            mount["source"]
            for service in converted.sections["services"]
            for mount in service.get("mounts") or ()
            if mount.get("type") == "bind"
        ),
        uses_host_network=any(each.get("network_mode") == "host" for each in services),
        refusals=converted.refusals,
        notes=tuple(note for note in converted.warnings if not _is_about_mode(note)),
    )


def _service(
    swarm: Swarm, converted: Mapping[str, Any], key: str, requirements: Placements
) -> dict[str, Any]:
    """Completes a service manifest with the settings that Compose cannot express."""
    found, placement = _order_keys(converted), requirements[key]
    if jobs.is_job(swarm.services[key]):
        hosts = sum(swarm.nodes[host].ready for host in placement.eligible)
        found = jobs.manifest(found, swarm.services[key], hosts)
    # The plan assigns each volume to a node. With `with`, a task would also wait for a service that
    # may have no task.
    rules = {name: value for name, value in found.pop("placement", {}).items() if name != "with"}
    if names := [node.name for node in placements.nodes_of(swarm, placement.pinned)]:
        pin = f"node.name {'in' if len(names) > 1 else '=='} {', '.join(names)}"
        rules["constraints"] = list(dict.fromkeys([*rules.get("constraints", ()), pin]))
    return found | ({"placement": rules} if rules else {})


def _has_foreign_users(stack: SwarmStack, volume: MountedVolume) -> bool:
    """Returns True if other stacks use the volume. The converter counts only writers in one
    stack.
    """
    return not set(volume.services) <= set(stack.services)


def _is_about_mode(note: Note) -> bool:
    """Returns True for the converter's note that a job becomes a service, which `_service`
    undoes.
    """
    return isinstance(note, Diagnostic) and note.path.endswith(".deploy.mode")


def config_lookup(stacks: Iterable[SwarmStack]) -> PathReader:
    """Returns a file lookup that finds only the stacks' configs.

    The paths that services mount are on the nodes, so files at those paths on this host are
    irrelevant.
    """
    contents = {
        f"{stack.project.directory}/{name}": data
        for stack in stacks
        for name, data in stack.files.items()
    }

    def look(path: str) -> PathContents | None:
        return (
            PathContents(files={"": LocalFile(data=contents[path])}) if path in contents else None
        )

    return look


def _undecided_names(stack: SwarmStack, converted: ConvertedProject) -> tuple[set[str], set[str]]:
    """Returns the names of the undecided services and of the undecided volumes.

    They are separate sets because a service and a volume can have the same name.
    """
    project = stack.project
    refused = [f"{each.path}." for each in converted.refusals]

    def is_refused(path: str) -> bool:
        return any(each.startswith((f"{path}.", f"{path}[")) for each in refused)

    volumes = {
        resource_name(project, key, each)
        for key, each in project.volumes.items()
        if is_refused(f"volumes.{key}")
    }
    services = {
        project_scoped(project, key) for key in project.services if is_refused(f"services.{key}")
    }
    services |= {
        service["name"]
        for service in converted.sections["services"]
        if any(mount.get("source") in volumes for mount in service.get("mounts") or ())
    }
    return services, volumes


def _partition(
    manifests: Iterable[Any], undecided: set[str]
) -> tuple[Sequence[Mapping[str, Any]], Sequence[Mapping[str, Any]]]:
    """Splits manifests into those that are ready to apply and those that are undecided."""
    found = list(manifests)
    clear = [each for each in found if each["name"] not in undecided]
    return clear, [each for each in found if each["name"] in undecided]


def _order_keys(service: Mapping[str, Any]) -> dict[str, Any]:
    """Moves the identifying keys to the front, for readability."""
    return {key: service[key] for key in ("name", "stack", "image") if key in service} | dict(
        service
    )


def _with_node(volume: Mapping[str, Any], places: Mapping[str, str]) -> dict[str, Any]:
    node = places.get(volume["name"])
    return {**volume, "node": node} if node is not None else dict(volume)


def _text(stack: SwarmStack, name: str, sections: Mapping[str, Sequence[Any]]) -> str:
    """Returns the file's content as YAML, or an empty string if it has no manifests."""
    filled = {section: manifests for section, manifests in sections.items() if manifests}
    if not filled:
        return ""
    written = yaml.safe_dump(filled, sort_keys=False, allow_unicode=True, width=_WIDTH)
    return "\n".join([*_heading(stack, name), written])


def _heading(stack: SwarmStack, name: str) -> Iterator[str]:
    what = (
        (f"Swarm stack {' '.join(stack.old.split())}")
        if stack.old
        else ("Swarm services that are not in a stack")
    )
    if name == UNDECIDED:
        yield (
            f"# Parts of the {what} that could not be fully converted. See PLAN.md for the reasons."
        )
        yield "# Edit them, then move this file next to the stack's other files."
    else:
        yield (
            f"# Imported from the {what}. Apply with: warren apply -f {stack.name} --owner "
            f"{stack.name}"
        )
