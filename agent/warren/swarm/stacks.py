"""Converts the stacks of a Swarm to Compose projects, with their configs as files.

Services that are not in a stack form one additional stack, so that they can still reach each other.
Configs, secrets and volumes get their Warren names. If several stacks use one, it is declared by
the stack that created it, or else by the first stack by name.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeVar

from warren.compose.converting.names import STACK_MAX
from warren.compose.project import Project
from warren.model.secrets import VALUE_BYTES_MAX
from warren.swarm import host_paths, names, services
from warren.swarm.clusters import (
    STACK_LABEL,
    ApiObject,
    Swarm,
    SwarmConfig,
    container_of,
    items,
    nested,
)
from warren.swarm.scopes import StackScope

T = TypeVar("T")
DEFAULT_STACK = "swarm"
"""The name of the stack for services that are not in a stack."""
CONFIGS = "configs"
"""The directory for a stack's configs, next to its manifest."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MountedVolume:
    """A named volume and the services that mount it."""

    old: str
    """The name in the Swarm."""
    new: str
    """The name in Warren."""
    key: str
    """The name in the stack's Compose file."""
    driver: str = "local"
    options: Mapping[str, str] = field(default_factory=dict)
    labels: Mapping[str, str] = field(default_factory=dict)
    services: tuple[str, ...] = ()
    """The IDs of the services that mount the volume."""

    @property
    def host_path(self) -> str:
        """The directory on the host, if the volume is a bind mount."""
        return host_paths.device_of(self.options)

    @property
    def is_local(self) -> bool:
        """True if the data is in Docker's directory on a node."""
        return self.driver == "local" and not self.options.get("type") and not self.host_path

    @property
    def is_mount(self) -> bool:
        """True for a bind or tmpfs volume, which becomes a direct mount instead of a Warren
        volume.
        """
        return bool(self.host_path) or self.options.get("type") == "tmpfs"


@dataclass(frozen=True, slots=True, kw_only=True)
class SwarmStack:
    """A Swarm stack, whose resources are applied together."""

    name: str
    """The name in Warren, which is also used for the owner and the output directory."""
    old: str
    """The name in the Swarm, or an empty string for services that are not in a stack."""
    services: tuple[str, ...]
    """The IDs of the stack's services."""
    keys: Mapping[str, str] = field(default_factory=dict)
    """The names of the services in `project`, by ID."""
    volumes: tuple[MountedVolume, ...] = ()
    """The volumes that this stack declares."""
    project: Project
    files: Mapping[str, bytes] = field(default_factory=dict)
    """The contents of the stack's configs, by path in its directory."""
    hosts: tuple[str, ...] = ()
    """The host names that the stack's routes serve, including the routes that were refused."""
    proxies: tuple[str, ...] = ()
    """The IDs of the services that serve those host names in the Swarm, and are not imported."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NameMap:
    """Maps Swarm names to Warren names. The mapping does not depend on which stacks are
    selected.
    """

    configs: Mapping[str, str]
    secrets: Mapping[str, str]
    volumes: Mapping[str, str]


def from_swarm(swarm: Swarm, directory: str) -> tuple[SwarmStack, ...]:
    """Returns all stacks, sorted by name. Each gets a subdirectory of `directory`."""
    members: dict[str, list[str]] = {}
    for key, service in swarm.services.items():
        members.setdefault(stack_of(service), []).append(key)
    stack_names = dict(names.labels((each for each in members if each), STACK_MAX))
    stack_names[""] = (
        f"{DEFAULT_STACK}-services" if DEFAULT_STACK in stack_names.values() else DEFAULT_STACK
    )
    known = name_map(swarm)
    return tuple(
        _StackConverter(swarm, known, old, members[old]).stack(
            stack_names[old], f"{directory}/{stack_names[old]}"
        )
        for old in sorted(members)
    )


def name_map(swarm: Swarm) -> NameMap:
    """Returns the Warren names of all configs, secrets and volumes."""
    return NameMap(
        configs=names.labels(each.name for each in swarm.configs.values()),
        secrets=names.labels(each.name for each in swarm.secrets.values()),
        volumes=names.labels(str(mount["Source"]) for _, mount in _mounts(swarm)),
    )


def stack_of(service: ApiObject) -> str:
    """Returns the name of a service's stack, or an empty string if it has none."""
    return str(nested(service, "Spec", "Labels").get(STACK_LABEL) or "")


def volume_groups(volumes: Iterable[MountedVolume]) -> list[list[MountedVolume]]:
    """Groups the local volumes that must be on one host, because services mount them together."""
    return grouped((each for each in volumes if each.is_local), lambda each: set(each.services))


def grouped(values: Iterable[T], keys_of: Callable[[T], set[Any]]) -> list[list[T]]:
    """Groups the items that share a key, directly or through other items."""
    found: list[tuple[set[Any], list[T]]] = []
    for value in values:
        known, group = keys_of(value), [value]
        for each in [each for each in found if each[0] & known]:
            found.remove(each)
            known, group = known | each[0], each[1] + group
        found.append((known, group))
    return [group for _, group in found]


class _StackConverter:
    """Converts the services of one stack to a project."""

    def __init__(self, swarm: Swarm, known: NameMap, old: str, members: Sequence[str]) -> None:
        self._swarm = swarm
        self._names = known
        self._old = old
        self._members = members
        self._scope = StackScope(swarm=swarm, stack=old)

    def stack(self, name: str, place: str) -> SwarmStack:
        found = dict(self._services())
        configs = self._configs(found)
        mounted = list(self._mounted())
        files = {
            f"{CONFIGS}/{self._names.configs[stored.name]}": stored.data
            for stored in configs.values()
            if self._declares("Configs", stored)
        }
        project = Project(
            name=name,
            directory=place,
            services=found,
            networks=self._networks(found),
            volumes={each.key: self._volume(each) for each in mounted},
            configs={key: self._config(stored, place) for key, stored in configs.items()},
            secrets={
                self._short_name(stored): {
                    "name": self._names.secrets[stored.name],
                    "external": True,
                }
                for stored in self._used("Secrets", self._swarm.secrets)
            },
            notes=tuple(self._scope.notes),
        )
        declared = tuple(each for each in mounted if self._declares_volume(each))
        keys = {
            key: services.name_of(self._swarm.services[key], self._scope) for key in self._members
        }
        return SwarmStack(
            name=name,
            old=self._old,
            services=tuple(self._members),
            keys={key: short for key, short in keys.items() if short in found},
            volumes=declared,
            project=project,
            files=files,
        )

    def _services(self) -> Iterator[tuple[str, dict[str, Any]]]:
        for key in self._members:
            service = self._swarm.services[key]
            composed = services.to_compose(service, self._scope)
            if composed is not None:
                yield services.name_of(service, self._scope), composed

    # Configs and secrets.

    def _configs(self, found: Mapping[str, dict[str, Any]]) -> dict[str, SwarmConfig]:
        """Returns the configs that Warren can store, and removes the others from their services."""
        kept = {}
        for stored in self._used("Configs", self._swarm.configs):
            short, size, most = self._short_name(stored), len(stored.data), VALUE_BYTES_MAX
            users = [key for key, each in found.items() if _uses_config(each, short)]
            if 0 < size <= most:
                kept[short] = stored
            else:
                text = (
                    f"{short} is not imported: it has {size:,} bytes, but a config must have 1 to "
                    f"{most:,}"
                )
                self._require_decision(users, f"{text}. Put it in the image or in a volume")
                _remove_config(found, short)
            if stored.templating:
                text = f"{short} contains Swarm placeholders. Replace them with Warren's, and set"
                self._require_decision(
                    users, f"{text} template: true here (see docs/deploy/secrets.md)"
                )
        return kept

    def _require_decision(self, users: Iterable[str], text: str) -> None:
        for key in users:
            self._scope.require_decision(f"services.{key}.configs", text)

    def _config(self, stored: SwarmConfig, place: str) -> dict[str, Any]:
        name = self._names.configs[stored.name]
        if self._declares("Configs", stored):
            return {"name": name, "file": f"{place}/{CONFIGS}/{name}"}
        return {"name": name, "external": True}

    def _used(self, kind: str, known: Mapping[str, SwarmConfig]) -> list[SwarmConfig]:
        found = {
            name
            for key in self._members
            for name in _references(container_of(self._swarm.services[key]), kind)
        }
        return sorted((each for each in known.values() if each.name in found), key=_name)

    def _declares(self, kind: str, stored: SwarmConfig) -> bool:
        users = (
            stack_of(service)
            for service in self._swarm.services.values()
            if stored.name in _references(container_of(service), kind)
        )
        return _owner(users, stored.labels) == self._old

    def _short_name(self, stored: SwarmConfig) -> str:
        return self._scope.short_name(stored.name, stored.labels)

    # Volumes and networks.

    def _mounted(self) -> Iterator[MountedVolume]:
        """Yields the volumes that the stack's services mount."""
        everywhere = list(_mounts(self._swarm))
        mounts = {
            str(mount["Source"]): mount
            for service, mount in reversed(everywhere)
            if service in self._members
        }
        for source, mount in sorted(mounts.items()):
            options, known = nested(mount, "VolumeOptions"), self._swarm.volumes.get(source)
            driver = nested(options, "DriverConfig")
            yield MountedVolume(
                old=source,
                new=self._names.volumes[source],
                key=self._scope.short_name(source, nested(options, "Labels")),
                driver=str(driver.get("Name") or (known.driver if known else "local")),
                options=dict(host_paths.options_of(self._swarm, mount)),
                labels=nested(options, "Labels"),
                services=tuple(key for key, each in everywhere if each["Source"] == source),
            )

    def _declares_volume(self, volume: MountedVolume) -> bool:
        users = (stack_of(self._swarm.services[each]) for each in volume.services)
        return _owner(users, volume.labels) == self._old

    def _volume(self, volume: MountedVolume) -> dict[str, Any]:
        if not self._declares_volume(volume) and not volume.is_mount:
            return {"name": volume.new, "external": True}
        kind = volume.options.get("type")
        if kind and kind not in ("nfs", "nfs4") and not volume.is_mount:
            text = (
                f"Warren does not support volumes of type {kind}, so this one would start empty. "
                "Mount the"
            )
            text += " file system on the hosts, and give its services a bind mount"
            self._scope.require_decision(f"volumes.{volume.key}.driver_opts", text)
        found: dict[str, Any] = {"name": volume.new, "driver": volume.driver}
        return found | ({"driver_opts": dict(volume.options)} if volume.options else {})

    def _networks(self, found: Mapping[str, Mapping[str, Any]]) -> dict[str, dict[str, Any]]:
        used = {name for service in found.values() for name in service.get("networks", {})}
        known = {
            self._scope.short_name(each.name, each.labels): each
            for each in self._swarm.networks.values()
        }
        return {
            name: {"name": known[name].name, "driver": known[name].driver}
            | ({"internal": True} if known[name].internal else {})
            for name in sorted(used & known.keys())
        }


def _references(container: ApiObject, kind: str) -> set[str]:
    """Returns the names of the configs or secrets that a container mounts as files."""
    key = f"{kind.removesuffix('s')}Name"
    return {str(each.get(key)) for each in items(container, kind) if each.get("File")}


def _mounts(swarm: Swarm) -> Iterator[tuple[str, ApiObject]]:
    """Yields each mount of a named volume, with the ID of its service."""
    for key, service in swarm.services.items():
        for mount in items(container_of(service), "Mounts"):
            source = str(mount.get("Source") or "")
            if mount.get("Type", "volume") == "volume" and source and "{{" not in source:
                yield key, mount


def _owner(users: Iterable[str], labels: Mapping[str, str]) -> str:
    found = sorted(set(users))
    return labels[STACK_LABEL] if labels.get(STACK_LABEL) in found else found[0]


def _uses_config(service: Mapping[str, Any], config: str) -> bool:
    return any(each["source"] == config for each in service.get("configs", ()))


def _remove_config(found: Mapping[str, dict[str, Any]], config: str) -> None:
    for service in found.values():
        kept = [each for each in service.get("configs", ()) if each["source"] != config]
        service.pop("configs", None)
        if kept:
            service["configs"] = kept


def _name(stored: SwarmConfig) -> str:
    return stored.name
