"""Removes a proxy from a project, with the services and resources that only it needs."""

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from typing import Any

from warren.compose.converting.proxies.containers import Container
from warren.compose.project import Project

_COMPANION = re.compile(r"acme-companion|.*nginx-proxy-companion|docker-gen")


def companions(proxies: Sequence[Container], containers: Sequence[Container]) -> list[Container]:
    """Returns the services that exist only for the proxies."""
    others = [each for each in containers if each not in proxies]
    has_nginx = any("nginx" in each.image or not each.image for each in proxies)
    found = [each for each in others if has_nginx and _COMPANION.fullmatch(each.image)]
    others = [each for each in others if each not in found]
    return found + [
        each
        for each in others
        if each.is_socket_proxy
        and not each.compose.get("ports")
        and not any(_refers_to(other, each) for other in others if other is not each)
    ]


def _refers_to(container: Container, other: Container) -> bool:
    texts = [*container.environment.values(), *container.words]
    texts += [*(container.compose.get("depends_on") or ()), *(container.compose.get("links") or ())]
    words = {word for text in texts for word in re.split(r"[^\w.-]+", str(text).lower())}
    networks = (set(each.compose.get("networks") or ()) for each in (container, other))
    # Its own configuration file may name the other service.
    shares_network = set.intersection(*networks) - {"default"}
    is_private = any((other.project.networks.get(n) or {}).get("internal") for n in shares_network)
    return bool(words & other.host_names) or is_private


def without(project: Project, keys: Collection[str]) -> Project:
    """Returns the project without these services, and without what only they use."""
    gone = [project.services[key] for key in keys]
    kept = {key: _detached(each, keys) for key, each in project.services.items() if key not in keys}
    sections: dict[str, Any] = {}
    for section in ("networks", "volumes", "configs", "secrets"):
        unused = _used(gone, section) - _used(list(kept.values()), section)
        sections[section] = {k: v for k, v in getattr(project, section).items() if k not in unused}
    return replace(project, services=kept, **sections)


def _detached(service: Mapping[str, Any], keys: Collection[str]) -> dict[str, Any]:
    found = dict(service)
    if "depends_on" in found:
        found["depends_on"] = {k: v for k, v in found["depends_on"].items() if k not in keys}
    if "links" in found:
        found["links"] = [each for each in found["links"] if each.partition(":")[0] not in keys]
    return found


def _used(services: Sequence[Mapping[str, Any]], section: str) -> set[str]:
    entries = [entry for each in services for entry in each.get(section) or ()]
    if section == "secrets":
        entries += [
            entry for each in services for entry in (each.get("build") or {}).get(section) or ()
        ]
    return {entry if isinstance(entry, str) else str(entry.get("source")) for entry in entries}
