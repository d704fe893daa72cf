"""The stacks of a Swarm as projects, each with the files that its configs are.

Services that belong to no stack come as one more, so that they find each other as before. Configs,
secrets and volumes get the names that Warren will know them by. One that several stacks use is
declared with one of them: that which made it, else the first by name.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, TypeVar

from warren.compose.converting.names import STACK_MAX
from warren.compose.project import Project
from warren.model.secrets import VALUE_BYTES_MAX
from warren.swarm import host_paths, names, services
from warren.swarm.clusters import STACK, Data, Stored, Swarm, container_of, items, part
from warren.swarm.scopes import Scope

T = TypeVar("T")
ALONE = "swarm"
"""What the services of no stack are called together."""
CONFIGS = "configs"
"""Directory of a stack's configs, beside its manifest."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Mounted:
    """A named volume, and who has it."""

    old: str
    """Name in the Swarm."""
    new: str
    """Name in Warren."""
    key: str
    """Name in the stack's file."""
    driver: str = "local"
    options: Mapping[str, str] = field(default_factory=dict)
    labels: Mapping[str, str] = field(default_factory=dict)
    services: tuple[str, ...] = ()
    """Ids."""

    @property
    def host_path(self) -> str:
        """The directory on the host, if the volume is a bind mount."""
        return host_paths.device_of(self.options)

    @property
    def is_local(self) -> bool:
        """Its data is in Docker's directory on a node."""
        return self.driver == "local" and not self.options.get("type") and not self.host_path

    @property
    def is_mount(self) -> bool:
        """Services mount its host path or tmpfs directly, so Warren has no volume for it."""
        return bool(self.host_path) or self.options.get("type") == "tmpfs"


@dataclass(frozen=True, slots=True, kw_only=True)
class Stack:
    """All that is applied together."""

    name: str
    """In Warren: of its owner, and of its directory."""
    old: str
    """In the Swarm; empty for services of no stack."""
    services: tuple[str, ...]
    """Ids."""
    keys: Mapping[str, str] = field(default_factory=dict)
    """The names of the services in `project`, by ID."""
    volumes: tuple[Mounted, ...] = ()
    """Those that are declared with it."""
    project: Project
    files: Mapping[str, bytes] = field(default_factory=dict)
    """Contents of its configs, by path in its directory."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Names:
    """What Warren calls the things of the Swarm, by their names there: the same whichever stacks
    are wanted."""

    configs: Mapping[str, str]
    secrets: Mapping[str, str]
    volumes: Mapping[str, str]


def found_in(swarm: Swarm, directory: str) -> tuple[Stack, ...]:
    """All stacks, by name; `directory` is where each gets one of its own."""
    members: dict[str, list[str]] = {}
    for key, service in swarm.services.items():
        members.setdefault(stack_of(service), []).append(key)
    called = dict(names.labels((each for each in members if each), STACK_MAX))
    called[""] = f"{ALONE}-services" if ALONE in called.values() else ALONE
    known = names_in(swarm)
    return tuple(
        _Reader(swarm, known, old, members[old]).stack(called[old], f"{directory}/{called[old]}")
        for old in sorted(members)
    )


def names_in(swarm: Swarm) -> Names:
    """Those of everything that has one."""
    return Names(
        configs=names.labels(each.name for each in swarm.configs.values()),
        secrets=names.labels(each.name for each in swarm.secrets.values()),
        volumes=names.labels(str(mount["Source"]) for _, mount in _mounts(swarm)),
    )


def stack_of(service: Data) -> str:
    """Name of the service's stack, or nothing."""
    return str(part(service, "Spec", "Labels").get(STACK) or "")


def volume_groups(volumes: Iterable[Mounted]) -> list[list[Mounted]]:
    """Groups the local volumes that must be on one host, because services mount them together."""
    return grouped((each for each in volumes if each.is_local), lambda each: set(each.services))


def grouped(things: Iterable[T], marks: Callable[[T], set[Any]]) -> list[list[T]]:
    """Groups the items that share a mark, directly or through other items."""
    found: list[tuple[set[Any], list[T]]] = []
    for thing in things:
        known, group = marks(thing), [thing]
        for each in [each for each in found if each[0] & known]:
            found.remove(each)
            known, group = known | each[0], each[1] + group
        found.append((known, group))
    return [group for _, group in found]


class _Reader:
    """Of one stack."""

    def __init__(self, swarm: Swarm, known: Names, old: str, members: Sequence[str]) -> None:
        self._swarm = swarm
        self._names = known
        self._old = old
        self._members = members
        self._scope = Scope(swarm=swarm, stack=old)

    def stack(self, name: str, place: str) -> Stack:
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
                self._short(stored): {"name": self._names.secrets[stored.name], "external": True}
                for stored in self._used("Secrets", self._swarm.secrets)
            },
            notes=tuple(self._scope.notes),
        )
        declared = tuple(each for each in mounted if self._declares_volume(each))
        keys = {
            key: services.name_of(self._swarm.services[key], self._scope) for key in self._members
        }
        return Stack(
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
            composed = services.composed(service, self._scope)
            if composed is not None:
                yield services.name_of(service, self._scope), composed

    # ------------------------------------------------------------ configs and secrets

    def _configs(self, found: Mapping[str, dict[str, Any]]) -> dict[str, Stored]:
        """Those that Warren can have; the others go from the services that name them."""
        kept = {}
        for stored in self._used("Configs", self._swarm.configs):
            short, size, most = self._short(stored), len(stored.data), VALUE_BYTES_MAX
            users = [key for key, each in found.items() if _has(each, short)]
            if 0 < size <= most:
                kept[short] = stored
            else:
                text = f"{short} is left out: it has {size:,} bytes, and a config 1 to {most:,}"
                self._refuse(users, f"{text}: put it into the image, or into a volume")
                _forget(found, short)
            if stored.templating:
                text = f"{short} has placeholders of Swarm: write those of Warren into it, and"
                self._refuse(users, f"{text} template: true here (docs/secrets.md)")
        return kept

    def _refuse(self, users: Iterable[str], text: str) -> None:
        for key in users:
            self._scope.refuse(f"services.{key}.configs", text)

    def _config(self, stored: Stored, place: str) -> dict[str, Any]:
        name = self._names.configs[stored.name]
        if self._declares("Configs", stored):
            return {"name": name, "file": f"{place}/{CONFIGS}/{name}"}
        return {"name": name, "external": True}

    def _used(self, kind: str, known: Mapping[str, Stored]) -> list[Stored]:
        found = {
            name
            for key in self._members
            for name in _references(container_of(self._swarm.services[key]), kind)
        }
        return sorted((each for each in known.values() if each.name in found), key=_name)

    def _declares(self, kind: str, stored: Stored) -> bool:
        users = (
            stack_of(service)
            for service in self._swarm.services.values()
            if stored.name in _references(container_of(service), kind)
        )
        return _owner(users, stored.labels) == self._old

    def _short(self, stored: Stored) -> str:
        return self._scope.short(stored.name, stored.labels)

    # ------------------------------------------------------------ volumes and networks

    def _mounted(self) -> Iterator[Mounted]:
        """The volumes that its services mount."""
        everywhere = list(_mounts(self._swarm))
        mounts = {
            str(mount["Source"]): mount
            for service, mount in reversed(everywhere)
            if service in self._members
        }
        for source, mount in sorted(mounts.items()):
            options, known = part(mount, "VolumeOptions"), self._swarm.volumes.get(source)
            driver = part(options, "DriverConfig")
            yield Mounted(
                old=source,
                new=self._names.volumes[source],
                key=self._scope.short(source, part(options, "Labels")),
                driver=str(driver.get("Name") or (known.driver if known else "local")),
                options=dict(host_paths.options_of(self._swarm, mount)),
                labels=part(options, "Labels"),
                services=tuple(key for key, each in everywhere if each["Source"] == source),
            )

    def _declares_volume(self, volume: Mounted) -> bool:
        users = (stack_of(self._swarm.services[each]) for each in volume.services)
        return _owner(users, volume.labels) == self._old

    def _volume(self, volume: Mounted) -> dict[str, Any]:
        if not self._declares_volume(volume) and not volume.is_mount:
            return {"name": volume.new, "external": True}
        kind = volume.options.get("type")
        if kind and kind not in ("nfs", "nfs4") and not volume.is_mount:
            text = f"Warren has no volumes of type {kind}, so this one would start empty. Mount the"
            text += " file system on the hosts, and give its services a bind mount"
            self._scope.refuse(f"volumes.{volume.key}.driver_opts", text)
        found: dict[str, Any] = {"name": volume.new, "driver": volume.driver}
        return found | ({"driver_opts": dict(volume.options)} if volume.options else {})

    def _networks(self, found: Mapping[str, Mapping[str, Any]]) -> dict[str, dict[str, Any]]:
        used = {name for service in found.values() for name in service.get("networks", {})}
        known = {
            self._scope.short(each.name, each.labels): each
            for each in self._swarm.networks.values()
        }
        return {
            name: {"name": known[name].name, "driver": known[name].driver}
            | ({"internal": True} if known[name].internal else {})
            for name in sorted(used & known.keys())
        }


def _references(container: Data, kind: str) -> set[str]:
    """Names of the configs, or secrets, that it has as files."""
    key = f"{kind.removesuffix('s')}Name"
    return {str(each.get(key)) for each in items(container, kind) if each.get("File")}


def _mounts(swarm: Swarm) -> Iterator[tuple[str, Data]]:
    """Each named volume of a service, with the service's id."""
    for key, service in swarm.services.items():
        for mount in items(container_of(service), "Mounts"):
            source = str(mount.get("Source") or "")
            if mount.get("Type", "volume") == "volume" and source and "{{" not in source:
                yield key, mount


def _owner(users: Iterable[str], labels: Mapping[str, str]) -> str:
    found = sorted(set(users))
    return labels[STACK] if labels.get(STACK) in found else found[0]


def _has(service: Mapping[str, Any], config: str) -> bool:
    return any(each["source"] == config for each in service.get("configs", ()))


def _forget(found: Mapping[str, dict[str, Any]], config: str) -> None:
    for service in found.values():
        kept = [each for each in service.get("configs", ()) if each["source"] != config]
        service.pop("configs", None)
        if kept:
            service["configs"] = kept


def _name(stored: Stored) -> str:
    return stored.name
