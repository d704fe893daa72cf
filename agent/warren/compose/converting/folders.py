"""Names the volumes that replace a project's host folders. It performs no I/O.

A name is derived from the path as written in the file, so it does not depend on who deploys.
Earlier releases derived it from the expanded path, so an existing volume with such a name is
reused.
"""

import posixpath
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import field
from typing import Any

from warren.compose.converting import names
from warren.compose.project import Project, clean_path
from warren.model.records import dataclass
from warren.model.volumes import MountKind, MountSpec

_COMMON_MIN = 2
"""The number of leading directories that an outside path must share to be near the project."""
_HOMES = r"home-.+|root|tmp-.+|run-user-.+"
"""Matches the directories in which an earlier release turned a folder into a volume."""
_HASHED = re.compile(r".{55,56}-[0-9a-f]{6}")


@dataclass(frozen=True, slots=True, kw_only=True)
class DeployedState:
    """The mounts and volumes that already exist in the cluster."""

    mounts: Mapping[tuple[str, str], MountSpec] = field(default_factory=dict)
    """The mounts, keyed by service name and target."""
    volumes: frozenset[str] = frozenset()
    """The volumes that do not belong to another owner."""
    snapshots: Mapping[str, str] = field(default_factory=dict)
    """The project's snapshots (`snapshots.py`), with the value of their label."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Folder:
    """A host path that services mount. It may also be a file."""

    written: str
    """The path as written in the file. It begins with `./`, `../`, `~` or `/`."""
    is_writable: bool
    """True if at least one service mounts it without `:ro`."""
    volume: str
    exists: bool = False
    """True if the volume exists in the cluster."""
    is_mounted: bool = False
    """True if a deployed service mounts the volume in place of the folder."""
    became_read_only: bool = False
    """True if the file has added `:ro` to each mount through which a deployed service writes."""
    file: str = ""
    """The file that a deployed service mounts from the volume, if the path is a file."""
    candidates: tuple[str, ...] = ()
    """The volumes that might hold the folder's data, if there are several and none is mounted."""
    node_path: str = ""
    """The node path that a deployed service bind-mounts in place of the folder, if any."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Use:
    written: str
    is_writable: bool
    deployed: MountSpec | None


def resolve(project: Project, deployed: DeployedState) -> Mapping[str, Folder]:
    """Returns the project's host folders, keyed by normalized absolute path."""
    uses: defaultdict[str, list[_Use]] = defaultdict(list)
    for key, source, mount in binds(project):
        target = clean_path(str(mount.get("target") or ""))
        use = _Use(
            written=_written(project, source),
            is_writable=not mount.get("read_only"),
            deployed=deployed.mounts.get((names.project_scoped(project, key), target)),
        )
        uses[clean_path(source)].append(use)
    written = {source: min((u.written for u in uses[source]), key=_rank) for source in uses}
    own = _names(project, written)
    declared = {names.resource_name(project, key, each) for key, each in project.volumes.items()}
    unclaimed = deployed.volumes - declared - set(own.values())
    return {
        source: _folder(project, source, uses[source], own[source], deployed.volumes, unclaimed)
        for source in uses
    }


def binds(project: Project) -> Iterator[tuple[str, str, Mapping[str, Any]]]:
    """Yields the service, the host path and the mount, also for volumes with `o: bind`."""
    for key, service in project.services.items():
        for mount in service.get("volumes") or ():
            source = str(mount.get("source") or "")
            options = (project.volumes.get(source) or {}).get("driver_opts") or {}
            if mount.get("type") == "bind":
                yield key, source, mount
            elif "bind" in str(options.get("o") or "").split(","):
                yield key, str(options.get("device") or ""), mount


def is_near(project: Project, path: str) -> bool:
    """Returns True if the path is in the project's directory, or next to it like `../config`."""
    if not path.startswith("/"):
        return False
    common = posixpath.commonpath((path, project.directory))
    return common == project.directory or len(common.split("/")) > _COMMON_MIN


def _written(project: Project, source: str) -> str:
    """Returns the path as written. One below the project's directory (`${PWD}/…`) is made
    relative.
    """
    written = project.written.get(source, source)
    if written.startswith("~"):
        return clean_path(f"~/{written[1:]}")
    if source in project.written or f"{source}/".startswith(f"{project.directory.rstrip('/')}/"):
        relative = posixpath.relpath(source, project.directory)
        return relative if f"{relative}/".startswith("../") else f"./{relative}"
    return clean_path(source)


def _rank(written: str) -> tuple[bool, str]:
    return not written.startswith("./"), written


def _names(project: Project, written: Mapping[str, str]) -> dict[str, str]:
    """Returns a unique volume name for each folder.

    `./data`, `../data` and a volume called `data` would otherwise all get the same name.
    """
    taken = {
        names.resource_name(project, key, definition)
        for key, definition in project.volumes.items()
        if "device" not in (definition.get("driver_opts") or {})
    }
    found = {}
    for source in sorted(written, key=lambda source: _rank(written[source])):
        name = _plain_name(project, written[source])
        found[source] = names.with_hash(name, written[source]) if name in taken else name
        taken.add(name)
    return found


def _plain_name(project: Project, written: str) -> str:
    return names.project_scoped(project, re.sub("^~", "home", written))


def _folder(
    project: Project,
    source: str,
    uses: Collection[_Use],
    name: str,
    volumes: Collection[str],
    unclaimed: Collection[str],
) -> Folder:
    written = min((use.written for use in uses), key=_rank)
    mounts = [use.deployed for use in uses if use.deployed is not None]

    def is_former(volume: str) -> bool:
        return _is_former_name(project, source, written, volume)

    mounted = sorted(
        each.source
        for each in mounts
        if each.type is MountKind.VOLUME and (each.source == name or is_former(each.source))
    )
    stored = [name] if name in volumes else sorted(filter(is_former, unclaimed))
    paths = (each.source for each in mounts if each.type is MountKind.BIND)
    same = (path for path in paths if _is_expansion(written, path))
    return Folder(
        written=written,
        is_writable=any(use.is_writable for use in uses),
        volume=next(iter(mounted or stored), name),
        exists=bool(mounted or stored),
        is_mounted=bool(mounted),
        became_read_only=not any(use.is_writable for use in uses)
        and any(each.source in mounted and not each.read_only for each in mounts),
        file=next((each.file for each in mounts if each.source in mounted), ""),
        candidates=tuple(stored) if len(stored) > 1 and not mounted else (),
        node_path=next(same, ""),
    )


def _is_expansion(written: str, path: str) -> bool:
    """Returns True if the written path could have expanded to this node path for some user."""
    if written.startswith(("~", "../")):
        return path.endswith(f"/{_tail(written)}")
    return path == written


def _is_former_name(project: Project, source: str, written: str, volume: str) -> bool:
    """Returns True if an earlier release could have given the folder this name for some user."""
    if volume == _plain_name(project, written):
        return True
    if written.startswith("./"):
        return False
    # The name came from the relative path if the user's project was near the folder, and from the
    # absolute path otherwise.
    paths = [source]
    if is_near(project, source):
        paths.append(posixpath.relpath(source, project.directory))
    if not written.startswith("/") or written.startswith(("/home/", "/root/")):
        parts = _tail(written).split("/")
        paths += ("/".join(parts[start:]) for start in range(len(parts)))
    if volume in (names.project_scoped(project, path) for path in paths):
        return True
    return not written.startswith("/") and _is_home_based_name(project, written, volume)


def _is_home_based_name(project: Project, written: str, volume: str) -> bool:
    stack, tail = names.stack(project), names.label(_tail(written), longest=1000)
    if not _HASHED.fullmatch(volume):
        return bool(re.fullmatch(f"{stack}-(?:{_HOMES})-{tail}", volume))
    # A long name was truncated, so only the beginning of the path can be compared.
    cut = volume[:-7]
    homes = (cut[:end] for end, each in enumerate(cut) if each == "-")
    return any(
        re.fullmatch(f"{stack}-(?:{_HOMES})", home) and f"{home}-{tail}".startswith(cut)
        for home in homes
    )


def _tail(written: str) -> str:
    """Returns the path without the prefix that depends on who deploys."""
    return re.sub(r"^(~/?|\.\./|\./|/)+", "", written)
