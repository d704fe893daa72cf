"""Converts Swarm's templates, such as `{{.Task.Slot}}`, to placeholders and per-slot volumes.

Swarm expands them in the environment, the host name and volume names. Docker Compose does not, so
in a Compose file they stay literal unless the service sets `x-warren: {placeholders: true}`.
"""

import re
from collections.abc import Mapping
from typing import Any

from warren.compose.converting import names
from warren.compose.converting.scopes import ComposeService, Manifest
from warren.model import placeholders

_PLACEHOLDERS = {
    "Task.Slot": placeholders.SLOT,
    "Task.Name": placeholders.TASK,
    "Task.ID": placeholders.TASK_ID,
    "Service.Name": placeholders.SERVICE,
    "Node.Hostname": placeholders.NODE,
    "Node.ID": placeholders.NODE_ID,
}
_IN_HOST_NAMES = ("Task.Slot", "Service.Name", "Node.Hostname")
_TEMPLATE = re.compile(rf"\{{\{{\s*\.({'|'.join(map(re.escape, _PLACEHOLDERS))})\s*\}}\}}")
SUPPORTED = ", ".join(f"{{{{.{name}}}}}" for name in _PLACEHOLDERS)


def is_convertible(text: str) -> bool:
    """Returns whether Warren has a placeholder for each of the text's templates."""
    return "{{" not in _TEMPLATE.sub("", text)


def is_expanded(text: str, path: str, service: ComposeService) -> bool:
    """Returns whether the text has templates to convert, and reports those that stay literal."""
    found = _TEMPLATE.search(text)
    if found is None:
        return False
    overrides = service.compose.get("x-warren")
    if service.scope.from_swarm or (
        isinstance(overrides, Mapping) and overrides.get("placeholders")
    ):
        return True
    advice = "to expand it as Swarm does, set x-warren: {placeholders: true}"
    service.diagnostics.converted(path, f"{found[0]} is not expanded: {advice}")
    return False


def environment(env: Mapping[str, str], path: str, service: ComposeService) -> Manifest:
    """Returns the `env` field, with `placeholders` if a variable needs them."""
    converted = {
        name: _TEMPLATE.sub(lambda found: placeholders.reference(_PLACEHOLDERS[found[1]]), text)
        for name, text in env.items()
        if is_expanded(text, f"{path}.{name}", service)
    }
    return {"env": {**env, **converted}} | ({"placeholders": True} if converted else {})


def hostname(text: str, path: str, service: ComposeService) -> Manifest:
    """Returns the fields for a host name with templates. Other characters become hyphens."""
    parts = _TEMPLATE.split(text)
    if not is_convertible(text) or not set(parts[1::2]) <= set(_IN_HOST_NAMES):
        valid = ", ".join(f"{{{{.{name}}}}}" for name in _IN_HOST_NAMES)
        service.diagnostics.ignored(
            path, f"{text}: a host name can have only the templates {valid}"
        )
        return {}
    name = "".join(
        placeholders.reference(_PLACEHOLDERS[part]) if index % 2 else _label_part(part)
        for index, part in enumerate(parts)
    ).strip("-")
    if any(part != _label_part(part) for part in parts[::2]):
        message = f"the hostname becomes {name}, because it must be a single DNS label"
        service.diagnostics.converted(path, message)
    return {"hostname": name, "placeholders": True}


def _label_part(text: str) -> str:
    return re.sub(r"[^a-z0-9-]+", "-", text.lower())


def slot_volume_source(text: str, service_name: str) -> str:
    """Returns the `source` of the per-slot mount for a volume name, or "" if there is none."""
    used = set(_TEMPLATE.findall(text))
    if not is_convertible(text) or used - {"Service.Name"} != {"Task.Slot"}:
        return ""
    rest = _TEMPLATE.sub(lambda found: service_name if found[1] == "Service.Name" else "-", text)
    return names.label(rest, names.LABEL_MAX - len("-10000"))


def volume_name(source: Any, definition: Mapping[str, Any]) -> str:
    """Returns a volume's name as it is written, which is where Swarm expands templates."""
    return str(definition.get("name") or source or "")
