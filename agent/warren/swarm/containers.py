"""Converts a service's `ContainerSpec` from the Docker API to Compose keys.

Settings that Compose cannot express or Warren does not support become notes that say what to do
instead.
"""

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from warren.compose.converting import templates
from warren.compose.quantities import duration_text
from warren.model import image_names
from warren.swarm import host_paths
from warren.swarm.clusters import ApiObject, Swarm, SwarmConfig, nested
from warren.swarm.scopes import StackScope

_TEMPLATE = "{{"
_DIRECT_KEYS = {
    "Image": "image",
    "Command": "entrypoint",
    "Args": "command",
    "Dir": "working_dir",
    "User": "user",
    "Groups": "group_add",
    "Init": "init",
    "StopSignal": "stop_signal",
    "TTY": "tty",
    "OpenStdin": "stdin_open",
    "ReadOnly": "read_only",
    "Sysctls": "sysctls",
    "OomScoreAdj": "oom_score_adj",
}
"""The API keys whose values have the same format in Compose, mapped to their Compose keys."""
_DNS = {"Nameservers": "dns", "Search": "dns_search", "Options": "dns_opt"}
_HEALTH_TIMES = {
    "Interval": "interval",
    "Timeout": "timeout",
    "StartPeriod": "start_period",
    "StartInterval": "start_interval",
}
_TEMPLATE_HINT = f"Warren has placeholders only for {templates.SUPPORTED}"


def to_compose(spec: ApiObject, path: str, scope: StackScope) -> dict[str, Any]:
    """Converts a container spec to Compose keys. `path` is the service's path, for notes."""
    spec = {**spec, "Healthcheck": health_check(scope.swarm, spec)}
    found = {
        name: spec[key] for key, name in _DIRECT_KEYS.items() if spec.get(key) not in (None, "", [])
    }
    for key, name in (("TTY", "tty"), ("OpenStdin", "stdin_open"), ("ReadOnly", "read_only")):
        if not spec.get(key):
            found.pop(name, None)
    for key, read in _CONVERTERS.items():
        if spec.get(key):
            found |= read(spec[key], path, scope)
    for key in sorted(spec.keys() - _DIRECT_KEYS.keys() - _CONVERTERS.keys()):
        if spec[key] and (key, spec[key]) != ("Isolation", "default"):
            text = f"the Swarm key {key} is not imported: check whether the service needs it"
            scope.require_decision(path, text)
    return found


def health_check(swarm: Swarm, spec: ApiObject) -> ApiObject | None:
    """Returns the check that Docker runs: the image's HEALTHCHECK fills in what the service omits.

    Returns None if the service names no command and the image is not on the manager.
    """
    own = {key: value for key, value in nested(spec, "Healthcheck").items() if value}
    image = swarm.images.get(image_names.full_name(spec.get("Image", "")))
    if image is None:
        return own if own.get("Test") else None
    return own if own.get("Test") == ["NONE"] else {**nested(image, "Healthcheck"), **own}


def _environment(value: Any, path: str, scope: StackScope) -> dict[str, Any]:
    found: dict[str, str | None] = {}
    for entry in value:
        name, given, text = entry.partition("=")
        if not templates.is_convertible(text):
            reason = f"is not imported, because its value has a template. {_TEMPLATE_HINT}"
            scope.require_decision(f"{path}.environment.{name}", reason)
        else:
            found[name] = text if given else None
    return {"environment": found} if found else {}


def _hostname(value: str, path: str, scope: StackScope) -> dict[str, Any]:
    if templates.is_convertible(value):
        return {"hostname": value}
    text = f"{value} is not imported: tasks get hostnames from the service name, such as web.1"
    scope.note(f"{path}.hostname", text)
    return {}


def _labels(value: Any, _path: str, _scope: StackScope) -> dict[str, Any]:
    found = own_labels(value)
    return {"labels": found} if found else {}


def own_labels(labels: Mapping[str, str]) -> dict[str, str]:
    """Returns the labels without those that `docker stack deploy` adds."""
    return {key: each for key, each in labels.items() if not key.startswith("com.docker.stack.")}


def _grace(value: int, _path: str, _scope: StackScope) -> dict[str, Any]:
    return {"stop_grace_period": duration_text(value)}


def _health(value: Any, _path: str, _scope: StackScope) -> dict[str, Any]:
    found: dict[str, Any] = {"test": value["Test"]} if value.get("Test") else {}
    found |= {
        name: duration_text(value[key]) for key, name in _HEALTH_TIMES.items() if value.get(key)
    }
    if value.get("Retries"):
        found["retries"] = value["Retries"]
    return {"healthcheck": found} if found else {}


def _hosts(value: Any, _path: str, _scope: StackScope) -> dict[str, Any]:
    """Converts host entries, each an address followed by its names as in `/etc/hosts`."""
    lines = [line.split() for line in value]
    return {"extra_hosts": [f"{name}={address}" for address, *names in lines for name in names]}


def _dns(value: Any, _path: str, _scope: StackScope) -> dict[str, Any]:
    return {name: value[key] for key, name in _DNS.items() if value.get(key)}


def _capabilities(name: str) -> Callable[[Any, str, StackScope], dict[str, Any]]:
    return lambda value, _path, _scope: {name: [each.removeprefix("CAP_") for each in value]}


def _ulimits(value: Any, _path: str, _scope: StackScope) -> dict[str, Any]:
    return {
        "ulimits": {
            each["Name"]: {"soft": each.get("Soft", 0), "hard": each.get("Hard", 0)}
            for each in value
        }
    }


def _privileges(value: Any, path: str, scope: StackScope) -> dict[str, Any]:
    options = ["no-new-privileges:true"] if value.get("NoNewPrivileges") else []
    seccomp = nested(value, "Seccomp").get("Mode")
    if seccomp == "unconfined":
        options.append("seccomp:unconfined")
    elif seccomp == "custom":
        text = (
            "the custom seccomp profile is not imported: recreate it (see "
            "docs/security/container-security.md)"
        )
        scope.require_decision(f"{path}.security_opt", text)
    if nested(value, "AppArmor").get("Mode") == "disabled":
        options.append("apparmor:unconfined")
    if any(nested(value, "SELinuxContext").values()):
        scope.note(
            f"{path}.security_opt", "the SELinux context is not imported: Warren does not set one"
        )
    if any(nested(value, "CredentialSpec").values()):
        text = "is not imported: it applies to Windows containers, and Warren supports only Linux"
        scope.require_decision(f"{path}.credential_spec", text)
    return {"security_opt": options} if options else {}


# Configs, secrets and mounts.


def _files(kind: str) -> Callable[[Any, str, StackScope], dict[str, Any]]:
    """Returns the converter for `kind`, which is `configs` or `secrets`."""

    def read(value: Any, _path: str, scope: StackScope) -> dict[str, Any]:
        found = list(_references(kind, value, scope))
        return {kind: found} if found else {}

    return read


def _references(kind: str, value: Any, scope: StackScope) -> Iterator[dict[str, Any]]:
    stored: Mapping[str, SwarmConfig] = getattr(scope.swarm, kind)
    labels = {each.name: each.labels for each in stored.values()}
    for each in value:
        name, file = str(each.get(f"{kind.removesuffix('s').title()}Name", "")), each.get("File")
        source = scope.short_name(name, labels.get(name, {}))
        if not file:  # This is a Windows credential spec, which `_privileges` reports.
            continue
        target = str(file.get("Name") or source)
        if kind == "configs" and not target.startswith("/"):
            target = f"/{target}"
        yield {
            "source": source,
            "target": target,
            "uid": str(file.get("UID") or "0"),
            "gid": str(file.get("GID") or "0"),
            "mode": f"{file.get('Mode', 0o444) & 0o7777:04o}",
        }


def _mounts(value: Any, path: str, scope: StackScope) -> dict[str, Any]:
    found = [
        mount
        for index, each in enumerate(value)
        for mount in _mount(each, f"{path}.volumes[{index}]", scope)
    ]
    return {"volumes": found} if found else {}


def _mount(value: ApiObject, path: str, scope: StackScope) -> Iterator[dict[str, Any]]:
    kind, source = value.get("Type", "volume"), str(value.get("Source") or "")
    target = str(value.get("Target") or "")
    if _TEMPLATE in source and not (kind == "volume" and templates.slot_volume_source(source, "-")):
        text = f"{source} is not imported: give each task its own volume or directory"
        scope.require_decision(path, text)
        return
    if kind not in ("volume", "bind", "tmpfs"):
        text = (
            f"the {kind} mount at {target} is not imported: Warren supports volume, bind and tmpfs"
        )
        scope.require_decision(path, text)
        return
    if host_paths.is_within(on_host := host_paths.from_mount(scope.swarm, value), host_paths.HOMES):
        text = (
            f"{on_host} is not imported, because Warren cannot mount a home directory. Move the "
            "data"
        )
        scope.require_decision(
            path, f"{text} to a path such as /srv/NAME, and mount that at {target}"
        )
        return
    mount: dict[str, Any] = {"type": kind, "target": target}
    if kind == "volume" and source:
        source = scope.short_name(source, nested(value, "VolumeOptions", "Labels"))
    if source:
        mount["source"] = source
    if value.get("ReadOnly"):
        mount["read_only"] = True
    yield mount | _mount_options(kind, value)


def _mount_options(kind: str, value: ApiObject) -> dict[str, Any]:
    if kind == "tmpfs":
        options = nested(value, "TmpfsOptions")
        size, mode = options.get("SizeBytes"), options.get("Mode")
        found = ({"size": str(size)} if size else {}) | ({"mode": mode & 0o7777} if mode else {})
        return {"tmpfs": found} if found else {}
    if kind == "bind":
        propagation = nested(value, "BindOptions").get("Propagation")
        return {"bind": {"propagation": propagation}} if propagation else {}
    options = nested(value, "VolumeOptions")
    found = {"nocopy": True} if options.get("NoCopy") else {}
    found |= {"subpath": options["Subpath"]} if options.get("Subpath") else {}
    return {"volume": found} if found else {}


_CONVERTERS: Mapping[str, Callable[[Any, str, StackScope], dict[str, Any]]] = {
    "Env": _environment,
    "Hostname": _hostname,
    "Labels": _labels,
    "StopGracePeriod": _grace,
    "Healthcheck": _health,
    "Hosts": _hosts,
    "DNSConfig": _dns,
    "CapabilityAdd": _capabilities("cap_add"),
    "CapabilityDrop": _capabilities("cap_drop"),
    "Ulimits": _ulimits,
    "Privileges": _privileges,
    "Configs": _files("configs"),
    "Secrets": _files("secrets"),
    "Mounts": _mounts,
}
"""The converters for keys whose values have a different format in Compose."""
