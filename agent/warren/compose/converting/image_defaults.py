"""Looks up the settings of a service's image, and fills in the ports of its EXPOSE."""

import re
from collections.abc import Iterable, Mapping
from typing import Any

from warren.compose.converting import builds, networks
from warren.compose.converting.scopes import ComposeService
from warren.compose.project import Project
from warren.model.image_settings import ImageSettings

PENDING = ImageSettings(ports=("80/tcp",))
"""Stands for the settings of an image that is yet to be built or inspected.

It has a port, so that the checks before a build accept a route that relies on EXPOSE.
"""
_PORT = re.compile(r"([0-9]{1,5})(/tcp)?")
_SSH_PORT = 22


def image_of(project: Project, key: str) -> str:
    """Returns the name of a service's image."""
    return str(overrides_of(project.services[key]).get("image") or builds.image_of(project, key))


def settings(project: Project, key: str) -> ImageSettings | None:
    """Returns the settings of a service's image, or None if they are unknown."""
    return project.images(image_of(project, key))


def is_pending(project: Project, key: str) -> bool:
    """Returns True if the conversion will be repeated with the settings of the service's image."""
    return settings(project, key) is PENDING


def may_have_check(project: Project, key: str) -> bool:
    """Returns False if the service will have no health check."""
    found = settings(project, key)
    own = project.services[key].get("healthcheck") or {}
    return bool(own.get("test") or found is PENDING or (found and found.test))


def web_port(exposed: Iterable[int], usual: int = 80) -> int:
    """Returns the exposed port that most likely serves HTTP, or `usual` if there is none."""
    return min(exposed, key=lambda port: (port != usual, port == _SSH_PORT, port), default=usual)


def exposed_ports(project: Project, key: str) -> list[int]:
    """Returns the TCP ports of the image's EXPOSE, lowest first."""
    found = settings(project, key)
    matches = (_PORT.fullmatch(each.lower()) for each in (found.ports if found else ()))
    ports = {int(each[1]) for each in matches if each}
    return sorted(port for port in ports if 0 < port < 65536)


def with_exposed_ports(service: ComposeService, compose: Mapping[str, Any]) -> Mapping[str, Any]:
    """Lists the image's ports if the service needs some. Otherwise, every port is open anyway."""
    project, overrides = service.scope.project, overrides_of(compose)
    if compose.get("ports") or compose.get("expose") or "ports" in overrides:
        return compose
    health = overrides.get("health")
    checks = (health.get(kind) for kind in ("http", "tcp")) if isinstance(health, Mapping) else ()
    has_default = overrides.get("routes") or any(
        isinstance(each, Mapping) and not each.get("port") for each in checks
    )
    tcp = exposed_ports(project, service.key)
    if not tcp or not (has_default or networks.has_proxy(overrides)):
        return compose
    first = web_port(tcp)
    if has_default and len(tcp) > 1:
        service.diagnostics.converted(
            f"services.{service.key}",
            f"the image exposes several ports, and {first} is used: set expose for another",
        )
    return {**compose, "expose": [str(port) for port in dict.fromkeys((first, *tcp))]}


def overrides_of(compose: Mapping[str, Any]) -> Mapping[str, Any]:
    """Returns the Warren fields that a service sets in `x-warren`."""
    found = compose.get("x-warren")
    return found if isinstance(found, Mapping) else {}
