"""Converts one Compose service to a manifest, key by key, using the table in `keys.py`."""

import re
from collections.abc import Mapping, Sequence
from typing import Any

from warren.compose.converting import (
    containers,
    deployments,
    devices,
    env_files,
    healthchecks,
    image_defaults,
    modes,
    mounts,
    names,
    namespaces,
    networks,
    references,
    volumes,
)
from warren.compose.converting.keys import SERVICE, Support
from warren.compose.converting.scopes import ComposeService, Manifest, Rule, merged, nest
from warren.model import builds, manifest
from warren.model.errors import InvalidInput

EXTENSION_KEY = "x-warren"
"""The extension key whose Warren fields override the converted ones."""
RULES: Mapping[str, Rule] = {
    **healthchecks.RULES,
    **containers.RULES,
    **deployments.RULES,
    **devices.RULES,
    **mounts.RULES,
    **namespaces.RULES,
    **networks.RULES,
    **references.RULES,
}
HANDLED_ELSEWHERE = (
    "cpu_period",
    "depends_on",
    "env_file",
    "extends",
    "gpus",
    "label_file",
    "profiles",
    "use_api_socket",
    "volumes_from",
)
"""The converted keys that have no rule here, because the loader or another step handles them."""
_SOURCES = {
    "env": "environment",
    "args": "command",
    "command": "entrypoint",
    "health": "healthcheck",
    "mounts": "volumes",
    "security.capabilities.add": "cap_add",
    "security.capabilities.drop": "cap_drop",
    "security.ulimits": "ulimits",
    "security.sysctls": "sysctls",
    "security.devices": "devices",
    "security.groups": "group_add",
    "architectures": "platform",
    "placement": "deploy.placement",
    "update": "deploy.update_config",
    "resources": "deploy.resources",
    "restart": "restart",
}
"""The Compose key that each Warren field comes from, for reporting errors."""


def convert_service(service: ComposeService, aliases: Sequence[str]) -> Manifest:
    """Returns the service's manifest, with only the fields that the file sets."""
    path = f"services.{service.key}"
    compose = image_defaults.with_exposed_ports(service, _with_route_ports(service.compose))
    found: Manifest = {"name": service.name, "stack": names.stack(service.scope.project)}
    if compose.get("image"):
        found["image"] = compose["image"]
    # shm_size comes first, because the size of a tmpfs at /dev/shm overrides it.
    for key, value in sorted(compose.items(), key=lambda item: item[0] != "shm_size"):
        if not key.startswith("x-"):
            found = merged(found, _field(key, value, f"{path}.{key}", service))
    found = merged(found, deployments.default_restart(service))
    found = merged(found, devices.convert(service))
    # As in Docker, services can connect to each other on any port, and `sudo` works.
    security = {"no_new_privileges": False, **found.get("security", {})}
    found |= {"security": security, "open_ports": True} | networks.hostname_aliases(service)
    if networks.uses_host_network(compose):
        del found["open_ports"]
    if found.get("host_ipc") and found.pop("shm_size", None):
        service.diagnostics.ignored(f"{path}.shm_size", "ipc: host uses the /dev/shm of the node")
    if aliases:
        found["aliases"] = list(aliases)
    found = volumes.with_slot_owners(found)
    overrides = compose.get(EXTENSION_KEY)
    if isinstance(overrides, Mapping):
        overrides = {key: each for key, each in overrides.items() if key != env_files.SWITCH}
        found = _closed_for_proxy(found, overrides, service)
        found = overlay(modes.adapt(found, overrides, service), overrides)
        if found.get("replicas", 0) is None:
            del found["replicas"]
    elif overrides is not None:
        service.diagnostics.rejected(
            f"{path}.{EXTENSION_KEY}", "must be a mapping of Warren service fields"
        )
    if found.get("image"):
        _check(found, service)
    elif not compose.get("provider"):
        service.diagnostics.rejected(path, "has no image: specify one")
    return env_files.with_secrets(found, service)


def _closed_for_proxy(
    found: Manifest, overrides: Mapping[str, Any], service: ComposeService
) -> Manifest:
    """Turns off `open_ports` if the service has a sidecar proxy, which must know each port."""
    if not found.get("open_ports") or not networks.has_proxy(overrides):
        return found
    path = f"services.{service.key}.{EXTENSION_KEY}.proxy"
    if overrides.get("ports", found.get("ports")):
        text = "other services reach only the ports that are listed in ports or expose"
        service.diagnostics.converted(path, text)
    elif "ports" not in overrides and (dependents := _dependents(service)):
        service.diagnostics.rejected(
            path,
            f"{', '.join(dependents)} could not connect, because a proxy needs to know the "
            "ports: list them in expose, or set ports: [] under x-warren if it has none",
        )
    else:
        text = "no other service can connect, because no port is listed in ports or expose"
        service.diagnostics.converted(path, text)
    return {**found, "open_ports": False}


def _dependents(service: ComposeService) -> list[str]:
    """Returns the services that depend on this one while it runs."""
    return [
        key
        for key, other in service.scope.project.services.items()
        if (dependency := (other.get("depends_on") or {}).get(service.key)) is not None
        and dependency.get("condition") != "service_completed_successfully"
    ]


def _with_route_ports(compose: Mapping[str, Any]) -> Mapping[str, Any]:
    """Exposes the ports that the routes name by number, because Compose files often list none."""
    overrides = compose.get(EXTENSION_KEY)
    routes = overrides.get("routes") if isinstance(overrides, Mapping) else None
    if not isinstance(routes, list):
        return compose
    ports = (str(each.get("port")) for each in routes if isinstance(each, Mapping))
    return {**compose, "expose": [*(compose.get("expose") or ()), *filter(str.isdecimal, ports)]}


def _field(key: str, value: Any, path: str, service: ComposeService) -> Manifest:
    entry = SERVICE.get(key)
    if entry is None:
        service.diagnostics.rejected(path, "this Compose key is not supported: remove it")
        return {}
    if value is False or value in (None, "", [], {}, *entry.accepted_values):
        return {}
    match entry.support:
        case Support.DIRECT:
            return nest(entry.text, value)
        case Support.CONVERTED if key not in HANDLED_ELSEWHERE:
            try:
                return RULES[key](value, path, service)
            except ValueError as error:
                service.diagnostics.rejected(path, f"is invalid: {error}")
        case Support.IGNORED:
            service.diagnostics.ignored(path, entry.text)
        case Support.REJECTED:
            service.diagnostics.rejected(path, entry.text)
    return {}


def overlay(found: Mapping[str, Any], other: Mapping[str, Any]) -> Manifest:
    """Merges mappings recursively. Any other value in `other` replaces the one in `found`."""
    result = dict(found)
    for key, value in other.items():
        before = result.get(key)
        if isinstance(before, Mapping) and isinstance(value, Mapping):
            value = overlay(before, value)
        result[key] = value
    return result


def _check(found: Manifest, service: ComposeService) -> None:
    """Validates the manifest, and reports each error at the Compose key that caused it."""
    found = dict(found)
    while True:
        try:
            manifest.parse_service(builds.split(found)[0])
        except InvalidInput as error:
            _, _, field = error.path.partition(".")
            message = error.message.removeprefix(f"{error.path}: ")
            service.diagnostics.rejected(_source(field, service), message)
            first = re.split(r"[.\[]", field)[0]
            if found.pop(first, None) is None or first in ("name", "image"):
                return
        else:
            return


def _source(field: str, service: ComposeService) -> str:
    """Maps a Warren field to its Compose path, such as `services.web.ulimits.nofile`."""
    path = f"services.{service.key}"
    overrides = service.compose.get(EXTENSION_KEY)
    if isinstance(overrides, Mapping) and re.split(r"[.\[]", field)[0] in overrides:
        return f"{path}.{EXTENSION_KEY}.{field}"
    for known, source in _SOURCES.items():
        if re.match(rf"{re.escape(known)}(?![\w-])", field):
            rest = field.removeprefix(known)
            return f"{path}.{source}{rest}" if source in service.compose else f"{path}.{source}"
    return f"{path}.{field}" if field else path
