"""Expands a service's short syntax to the long syntax, and adds Compose's defaults.

`expand_service` runs after each file, so that the next file merges with the long syntax.
`with_defaults` and `with_absolute_paths` run once, at the end.
"""

from collections.abc import Callable, Mapping
from typing import Any

from warren.compose.project import clean_path
from warren.compose.reading import discovery, merge, short_forms
from warren.compose.reading.keys import CONTAINER
from warren.compose.reading.locations import SourceMap
from warren.compose.reading.merge import pairs
from warren.compose.reading.scalars import is_true

_STARTED = {"condition": "service_started", "required": True}


def expand_service(service: Mapping[str, Any], path: str, locations: SourceMap) -> dict[str, Any]:
    """Returns the service in long syntax. Raises InvalidInput for invalid short syntax."""
    found = dict(service)
    for key, rule in _RULES.items():
        if key in found:
            try:
                found[key] = rule(found[key])
            except ValueError as error:
                raise locations.error(f"{path}.{key}", str(error)) from None
    for key, expand in _SHORT.items():
        if key in found:
            entries: list[Any] = []
            for index, each in enumerate(found[key]):
                if isinstance(each, dict):
                    entries.append(each)
                    continue
                try:
                    entries += expand(str(each))
                except ValueError as error:
                    raise locations.error(f"{path}.{key}[{index}]", str(error)) from None
            found[key] = entries
    if "pre_start" in found:
        found["pre_start"] = [
            expand_service(each, f"{path}.pre_start[{index}]", locations)
            for index, each in enumerate(found["pre_start"])
        ]
    return found


def expand_resource(resource: Any, path: str, locations: SourceMap) -> dict[str, Any]:
    """Expands a resource's legacy `external: {name: x}` to separate `external` and `name` keys."""
    found = dict(resource or {})
    if isinstance(external := found.get("external"), dict):
        if found.get("name", external.get("name")) != external.get("name"):
            raise locations.error(
                f"{path}.external", "has a name that conflicts with `name`: keep only one"
            )
        found = {**external, **found, "external": True}
    return found


def with_defaults(service: Mapping[str, Any]) -> dict[str, Any]:
    """Adds the defaults for builds, secrets, ports and volumes."""
    found = dict(service)
    if isinstance(found.get("build"), dict):
        found["build"] = {"context": ".", **found["build"]}
    if "secrets" in found:
        found["secrets"] = [
            {"target": f"/run/secrets/{each.get('source')}", **each} for each in found["secrets"]
        ]
    if "ports" in found:
        found["ports"] = [{"protocol": "tcp", "mode": "ingress", **each} for each in found["ports"]]
    if "volumes" in found:
        found["volumes"] = [_cleaned(each) for each in found["volumes"]]
    return found


def with_derived_values(service: Mapping[str, Any]) -> dict[str, Any]:
    """Adds the values that depend on the complete service, once all files are merged."""
    found = dict(service)
    if isinstance(found.get("build"), dict) and "dockerfile_inline" not in found["build"]:
        found["build"] = {"dockerfile": "Dockerfile", **found["build"]}
    if found.get("pull_policy") == "if_not_present":
        found["pull_policy"] = "missing"
    if not any(key in found for key in ("provider", "network_mode")):
        found["networks"] = found.get("networks") or {"default": None}
    if dependencies := {**_implied_dependencies(found), **found.get("depends_on", {})}:
        found["depends_on"] = dependencies
    if "pre_start" in found:
        inherited = {key: found[key] for key in CONTAINER if key in found and key != "volumes"}
        found["pre_start"] = [merge.service(inherited, each) for each in found["pre_start"]]
    return found


def with_absolute_paths(
    service: Mapping[str, Any], make_absolute: Callable[[str], str]
) -> dict[str, Any]:
    """Returns the service with its relative paths made absolute."""
    found = dict(service)
    if isinstance(build := found.get("build"), dict):
        found["build"] = _build_with_absolute_paths(build, make_absolute)
    if "env_file" in found:
        found["env_file"] = [
            {**each, "path": make_absolute(each["path"])} for each in found["env_file"]
        ]
    if "label_file" in found:
        found["label_file"] = [make_absolute(each) for each in found["label_file"]]
    if "volumes" in found:
        found["volumes"] = [
            {**each, "source": make_absolute(each["source"])}
            if each.get("type") == "bind" and "source" in each
            else each
            for each in found["volumes"]
        ]
    if isinstance(extends := found.get("extends"), dict) and "file" in extends:
        found["extends"] = {**extends, "file": make_absolute(extends["file"])}
    if "pre_start" in found:
        found["pre_start"] = [
            with_absolute_paths(each, make_absolute) for each in found["pre_start"]
        ]
    return found


def resource_with_absolute_paths(
    resource: Mapping[str, Any], make_absolute: Callable[[str], str]
) -> dict[str, Any]:
    """Makes the paths of a config, a secret or a bind volume absolute."""
    found = dict(resource)
    if "file" in found:
        found["file"] = make_absolute(found["file"])
    options = found.get("driver_opts") or {}
    if found.get("driver") == "local" and options.get("o") == "bind" and "device" in options:
        found["driver_opts"] = {**options, "device": make_absolute(str(options["device"]))}
    return found


def _build_with_absolute_paths(
    build: Mapping[str, Any], make_absolute: Callable[[str], str]
) -> dict[str, Any]:
    found = dict(build)
    if isinstance(found.get("context"), str):
        found["context"] = _context(found["context"], make_absolute)
    if isinstance(found.get("additional_contexts"), dict):
        found["additional_contexts"] = {
            name: _context(str(each), make_absolute)
            for name, each in found["additional_contexts"].items()
        }
    return found


def _context(text: str, make_absolute: Callable[[str], str]) -> str:
    is_name = "://" in text or text.startswith("service:") or discovery.is_remote(text)
    return text if is_name else make_absolute(text)


def _cleaned(volume: Mapping[str, Any]) -> dict[str, Any]:
    target = volume.get("target")
    found = {**volume, "target": clean_path(target)} if target else dict(volume)
    if "bind" in found:
        found["bind"] = {"create_host_path": True, **(found["bind"] or {})}
    return found


def _implied_dependencies(service: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the dependencies that keys such as `links` and `volumes_from` imply."""
    found: dict[str, Any] = {}
    for link in service.get("links", ()):
        found[link.partition(":")[0]] = {**_STARTED, "restart": True}
    for key in ("network_mode", "ipc", "pid", "uts", "cgroup"):
        kind, _, name = str(service.get(key, "")).partition(":")
        if kind == "service":
            found[name] = {**_STARTED, "restart": True}
    for source in service.get("volumes_from", ()):
        if not source.startswith("container:"):
            found.setdefault(source.partition(":")[0], {**_STARTED, "restart": False})
    return found


def _list(value: Any) -> Any:
    return [value] if isinstance(value, str) else value


def _by_name(value: Any) -> Any:
    return dict.fromkeys(value) if isinstance(value, list) else value


def _env_files(value: Any) -> list[dict[str, Any]]:
    files = [each if isinstance(each, dict) else {"path": each} for each in _list(value)]
    return [{**each, "required": is_true(each.get("required", True))} for each in files]


def _dependencies(value: Any) -> dict[str, Any]:
    if isinstance(value, list):
        return {name: dict(_STARTED) for name in value}
    return {name: {**_STARTED, **each} for name, each in value.items()}


def _devices(value: Any) -> list[dict[str, Any]]:
    """Expands device requests, which are either `all` or a list."""
    requests = [{"count": "all"}] if isinstance(value, str) else value
    return [
        each if "count" in each or "device_ids" in each else {**each, "count": "all"}
        for each in requests
    ]


def _deploy(value: Any) -> Any:
    reservations = ((value or {}).get("resources") or {}).get("reservations") or {}
    if "devices" not in reservations:
        return value
    asked = {**reservations, "devices": _devices(reservations["devices"])}
    return {**value, "resources": {**value["resources"], "reservations": asked}}


def _build(value: Any) -> Any:
    found = {"context": value} if isinstance(value, str) else dict(value)
    if "secrets" in found:
        found["secrets"] = [
            each if isinstance(each, dict) else {"source": each} for each in found["secrets"]
        ]
    for key in ("additional_contexts", "ssh"):
        if key in found:
            found[key] = pairs(found[key])
    return found


def _file(name: str) -> list[dict[str, Any]]:
    return [{"source": name}]


_RULES: Mapping[str, Callable[[Any], Any]] = {
    "build": _build,
    "depends_on": _dependencies,
    "deploy": _deploy,
    "dns": _list,
    "env_file": _env_files,
    "extends": lambda value: {"service": value} if isinstance(value, str) else value,
    "gpus": _devices,
    "label_file": _list,
    "models": _by_name,
    "networks": _by_name,
}
_SHORT: Mapping[str, Callable[[str], list[dict[str, Any]]]] = {
    "configs": _file,
    "devices": short_forms.device,
    "ports": short_forms.ports,
    "secrets": _file,
    "volumes": short_forms.volume,
}
"""The function that expands a short-syntax entry, for each key that holds a list."""
