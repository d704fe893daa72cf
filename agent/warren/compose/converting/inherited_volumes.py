"""Rewrites `volumes_from` as the mounts that it stands for."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from warren.compose.converting import names, namespaces
from warren.compose.converting.diagnostics import Diagnostics
from warren.compose.project import Project, clean_path

_Mounts = list[Mapping[str, Any]]


def expand(project: Project, diagnostics: Diagnostics) -> Project:
    """Returns the project in which each service lists the mounts that it inherits."""
    services, volumes = dict(project.services), dict(project.volumes)

    def mounts_of(key: str, users: tuple[str, ...]) -> _Mounts:
        found = {each["target"]: each for each in project.services[key].get("volumes") or ()}
        for index, entry in enumerate(project.services[key].get("volumes_from") or ()):
            path = f"services.{key}.volumes_from[{index}]"
            source, is_read_only = _parse(project, str(entry))
            if not source or source in (*users, key):
                text = f"{entry} is not another service of this project: list its volumes instead"
                diagnostics.rejected(path, text)
                continue
            inherited = [e for e in mounts_of(source, (*users, key)) if e.get("type") != "tmpfs"]
            _report(path, source, inherited, diagnostics)
            for mount in inherited:
                named = _named(project, source, mount, volumes)
                found.setdefault(mount["target"], named | is_read_only)
        return list(found.values())

    for key, service in project.services.items():
        if service.get("volumes_from"):
            services[key] = {**service, "volumes": mounts_of(key, ())}
    return replace(project, services=services, volumes=volumes)


def _parse(project: Project, entry: str) -> tuple[str, dict[str, bool]]:
    """Returns the service in an entry such as `db:ro`, and the mount option that it sets."""
    reference = entry.removesuffix(":ro").removesuffix(":rw")
    if not reference.startswith("container:"):
        reference = f"service:{reference}"
    options = {"read_only": True} if entry.endswith(":ro") else {}
    return namespaces.key_of(project, reference), options


def _named(
    project: Project, key: str, mount: Mapping[str, Any], volumes: dict[str, Mapping[str, Any]]
) -> dict[str, Any]:
    """Returns the mount. An anonymous volume is declared under its name from `mounts.py`."""
    if mount.get("type") != "volume" or mount.get("source"):
        return dict(mount)
    name = names.project_scoped(project, f"{key}-{clean_path(mount['target'])}")
    volumes.setdefault(name, {"name": name})
    return {**mount, "source": name}


def _report(path: str, source: str, inherited: _Mounts, diagnostics: Diagnostics) -> None:
    advice = f"volumes that only the image of {source} declares are not shared"
    if inherited:
        targets = ", ".join(each["target"] for each in inherited)
        diagnostics.converted(path, f"mounts {targets}; {advice}")
    else:
        diagnostics.rejected(path, f"{advice}: list their paths under its volumes")
