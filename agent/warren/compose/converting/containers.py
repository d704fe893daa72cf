"""Converts the keys that define a service's container: its process, user and privileges."""

from collections.abc import Mapping
from typing import Any

from warren.compose.converting import builds, devices, names, templates
from warren.compose.converting.scopes import ComposeService, Manifest, Rule
from warren.compose.project import clean_path
from warren.model import capabilities, sysctls

_PULL_POLICIES = {
    "missing": "missing",
    "if_not_present": "missing",
    "always": "always",
    "never": "never",
}
_HOST = ("host-gateway",)


def _command(value: Any, _path: str, service: ComposeService) -> Manifest:
    """Converts `command` to `args`, or to `command` if an empty entrypoint clears the image's."""
    words = [str(word) for word in value]
    return {"command" if service.compose.get("entrypoint") == [] else "args": words}


def _entrypoint(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    return {"command": [str(word) for word in value]}


def _environment(value: Any, path: str, service: ComposeService) -> Manifest:
    """Converts `environment`. A variable without a value is left unset."""
    env = {name: _text(text) for name, text in value.items() if text is not None}
    return templates.environment(env, path, service)


def _text(value: Any) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def labels(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    return {"labels": {name: _text(text or "") for name, text in value.items()}}


def _user(value: Any, path: str, service: ComposeService) -> Manifest:
    """Converts `user`. `${UID}:${GID}` often has empty parts, as shells do not export these."""
    user, _, group = str(value).partition(":")
    if value and not user:
        text = f"'{value}' names no user, so tasks run as root, as in Docker"
        service.diagnostics.converted(path, text)
        return {"user": f"0:{group}" if group else "0"}
    return {"user": value} if value else {}


def _platform(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    _, _, architecture = str(value).partition("/")
    return {"architectures": [architecture.partition("/")[0]]} if architecture else {}


def _hostname(value: Any, path: str, service: ComposeService) -> Manifest:
    if service.compose.get("network_mode") == "host":
        service.diagnostics.ignored(path, "tasks in the host network have their node's host name")
        return {}
    if templates.is_expanded(str(value), path, service):
        return templates.hostname(str(value), path, service)
    name = names.label(str(value).partition(".")[0])
    if name != value:
        service.diagnostics.converted(
            path, f"the hostname becomes {name}, because it must be a single DNS label"
        )
    return {"hostname": name}


def _pull_policy(value: Any, path: str, service: ComposeService) -> Manifest:
    if builds.is_built(service.compose):
        return {}
    if value == "build":
        service.diagnostics.ignored(path, "the service has nothing to build")
        return {}
    if value not in _PULL_POLICIES:
        service.diagnostics.converted(
            path, f"{value} becomes always: every up looks for a newer image"
        )
    return {"pull": _PULL_POLICIES.get(str(value), "always")}


# ------------------------------------------------------------------ privileges


def _security_options(value: Any, path: str, service: ComposeService) -> Manifest:
    found: Manifest = {}
    for index, option in enumerate(value):
        name, _, setting = str(option).replace("=", ":", 1).partition(":")
        where = f"{path}[{index}]"
        if name == "no-new-privileges":
            found["no_new_privileges"] = setting != "false"
        elif (name, setting) == ("seccomp", "unconfined"):
            found["seccomp"] = "unconfined"
        elif name == "seccomp":
            text = "use a profile without them, as described in docs/security/container-security.md"
            service.diagnostics.rejected(
                where, f"Docker's seccomp profiles use conditions, which are not supported: {text}"
            )
        elif (name, setting) == ("apparmor", "docker-default"):
            found["apparmor"] = "default"
        elif name == "apparmor" and setting:
            found["apparmor"] = setting
            note_node_policy(service, where, f"warren_allow_apparmor_profiles: [{setting}]")
        elif name in ("apparmor", "label"):
            service.diagnostics.ignored(where, f"Warren does not set {name} for tasks")
        else:
            service.diagnostics.rejected(where, f"the option {option} is not supported: remove it")
    return {"security": found}


def _added_capabilities(value: Any, path: str, service: ComposeService) -> Manifest:
    restricted = [name for name in map(capabilities.name, value) if name not in capabilities.USUAL]
    if restricted:
        note_node_policy(service, path, f"warren_allow_capabilities: [{', '.join(restricted)}]")
    return {"security": {"capabilities": {"add": [str(name) for name in value]}}}


def _privileged(value: Any, path: str, service: ComposeService) -> Manifest:
    note_node_policy(service, path, "warren_allow_privileged: true")
    return {"security": {"privileged": bool(value)}}


def _groups(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    return {"security": {"groups": [str(group) for group in value]}}


def _sysctls(value: Any, path: str, service: ComposeService) -> Manifest:
    restricted = [name for name in value if name not in sysctls.SAFE]
    if restricted:
        note_node_policy(service, path, f"warren_allow_sysctls: [{', '.join(restricted)}]")
    return {"security": {"sysctls": {name: str(setting) for name, setting in value.items()}}}


def _devices(value: Any, path: str, service: ComposeService) -> Manifest:
    found = []
    for index, device in enumerate(value):
        source = str(device.get("source"))
        if devices.cdi_kind(source):
            continue
        if not source.startswith("/dev/"):
            text = f"{source} is not a device file: list the device files instead, such as /dev/dri"
            service.diagnostics.rejected(f"{path}[{index}]", text)
            continue
        result: Manifest = {"path": clean_path(source)}
        if (target := clean_path(device.get("target") or source)) != result["path"]:
            result["target"] = target
        if "w" not in (device.get("permissions") or "rwm"):
            result["read_only"] = True
        found.append(result)
    if found:
        paths = ", ".join(device["path"] for device in found)
        note_node_policy(service, path, f"warren_allow_devices: [{paths}]")
    return {"security": {"devices": found}} if found else {}


def note_node_policy(service: ComposeService, path: str, setting: str) -> None:
    """Notes that the key needs a permission from the owner of a node."""
    text = f"tasks run only on nodes whose inventory has {setting}"
    service.diagnostics.converted(path, text)


def _ulimits(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    limits = {
        name: f"{limit['soft']}:{limit['hard']}" if isinstance(limit, Mapping) else str(limit)
        for name, limit in value.items()
    }
    return {"security": {"ulimits": limits}}


def _extra_hosts(value: Any, path: str, service: ComposeService) -> Manifest:
    if isinstance(value, Mapping):
        value = [f"{name}={address}" for name, address in value.items()]
    found: dict[str, str] = {}
    for index, line in enumerate(value):
        name, _, address = str(line).replace("=", ":", 1).partition(":")
        if address in _HOST:
            text = f"tasks can run on any node: specify an IP address for {name}"
            service.diagnostics.ignored(f"{path}[{index}]", text)
        else:
            found[name] = address.strip("[]")
    return {"extra_hosts": found}


RULES: Mapping[str, Rule] = {
    "annotations": labels,
    "build": builds.convert,
    "cap_add": _added_capabilities,
    "command": _command,
    "devices": _devices,
    "entrypoint": _entrypoint,
    "environment": _environment,
    "extra_hosts": _extra_hosts,
    "group_add": _groups,
    "hostname": _hostname,
    "labels": labels,
    "platform": _platform,
    "privileged": _privileged,
    "pull_policy": _pull_policy,
    "security_opt": _security_options,
    "sysctls": _sysctls,
    "ulimits": _ulimits,
    "user": _user,
}
