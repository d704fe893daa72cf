"""Turns each service with `network_mode: service:NAME` into a sidecar of the named service.

Compose starts such a service after the one whose network it joins, whereas a sidecar starts before
it. A service for which that or any other difference matters is rejected with the reason.
"""

from collections.abc import Iterator, Mapping
from dataclasses import fields
from typing import Any

from warren.compose.converting import modes, names
from warren.compose.converting.scopes import Manifest, ProjectScope
from warren.compose.converting.waves import Conditions
from warren.model import capabilities
from warren.model.dependencies import DependencyCondition
from warren.model.sidecars import RESERVED_NAMES, Sidecar

_PREFIX = "service:"
_KEYS = (*(each.name for each in fields(Sidecar)), "build")
_DROPPED = ("stack", "open_ports", "hostname_aliases", "aliases", "labels", "restart", "replicas")
"""The fields that a sidecar does not need. Docker gives such a container no DNS name either."""
_ADVICE = "define it in the sidecars of x-warren, or connect by name instead of localhost"


def fold(
    scope: ProjectScope, manifests: Mapping[str, Manifest], depends: Mapping[str, Conditions]
) -> tuple[dict[str, Manifest], dict[str, Conditions]]:
    """Returns the manifests and dependencies with the sidecars moved into their services.

    Both are keyed by the services' names in the file.
    """
    result, hosts = dict(manifests), {}
    for key, manifest in manifests.items():
        host = _host_of(scope.project.services[key])
        if not host:
            continue
        path = f"services.{key}.network_mode"
        if obstacle := next(_obstacles(scope, key, host, manifests, depends[key]), ""):
            text = f"{key} cannot become a sidecar of {host}, because {obstacle}: {_ADVICE}"
            scope.diagnostics.rejected(path, text)
            continue
        scope.diagnostics.converted(path, f"becomes a sidecar of {host}, and starts before it")
        sidecar = {name: manifest[name] for name in _KEYS if name in manifest}
        known = result[host].get("sidecars") or ()
        result[host] = result[host] | {"sidecars": [*known, sidecar | {"name": names.label(key)}]}
        hosts[key] = host
        del result[key]
    return result, _merged_dependencies(depends, hosts)


def _host_of(compose: Mapping[str, Any]) -> str:
    mode = str(compose.get("network_mode") or "")
    return mode.removeprefix(_PREFIX) if mode.startswith(_PREFIX) else ""


def _obstacles(
    scope: ProjectScope, key: str, host: str, manifests: Mapping[str, Manifest], depends: Conditions
) -> Iterator[str]:
    """Yields the reasons why the service would behave differently as a sidecar."""
    own, other = manifests[key], manifests.get(host)
    if other is None or _host_of(scope.project.services[host]):
        yield f"{host} is not a service with a network of its own"
        return
    if _may_configure_network(other.get("security") or {}):
        yield f"it would start before {host} has set up the network, such as a VPN"
    if (
        depends.get(host, DependencyCondition.SERVICE_STARTED)
        is not DependencyCondition.SERVICE_STARTED
    ):
        yield f"it waits for {host}, but a sidecar starts first"
    if "health" in own:
        yield f"{host} would not start until its healthcheck passes"
    if key in scope.awaited or (own.get("restart") or {}).get("condition", "any") != "any":
        yield "a sidecar is always restarted (set restart: always)"
    if any(not modes.has_replicas(each) or each.get("replicas", 1) != 1 for each in (own, other)):
        yield "only services with one replica share a network in Compose"
    if names.label(key) in RESERVED_NAMES:
        yield "its name is reserved (rename it)"
    if (own.get("security") or {}).get("sysctls"):
        yield f"its sysctls would also apply to {host}"
    for name in sorted(own.keys() - {*_KEYS, *_DROPPED}):
        if own[name] != other.get(name):
            yield f"a sidecar cannot have its own {name}"


def _may_configure_network(security: Mapping[str, Any]) -> bool:
    added = (security.get("capabilities") or {}).get("add") or ()
    is_admin = {capabilities.name(str(each)) for each in added} & {"NET_ADMIN", capabilities.ALL}
    return bool(is_admin or security.get("privileged"))


def _merged_dependencies(
    depends: Mapping[str, Conditions], hosts: Mapping[str, str]
) -> dict[str, Conditions]:
    """Moves the dependencies of and on each sidecar to its service. The stricter condition wins."""
    found: dict[str, dict[str, DependencyCondition]] = {
        key: {} for key in depends if key not in hosts
    }
    for key, conditions in depends.items():
        own = hosts.get(key, key)
        for name, condition in conditions.items():
            other = hosts.get(name, name)
            is_internal = other == own and name != key
            if (
                not is_internal
                and found[own].get(other, DependencyCondition.SERVICE_STARTED)
                is DependencyCondition.SERVICE_STARTED
            ):
                found[own][other] = condition
    return dict(found)
