"""Converts a project's configs and secrets, and its services' references to them."""

import base64
from collections.abc import Iterator, Mapping
from typing import Any

from warren.compose.converting import builds, names
from warren.compose.converting.files import LocalFile
from warren.compose.converting.scopes import ComposeService, Manifest, ProjectScope, Rule
from warren.model.secrets import SECRETS_ROOT

_MODE = 0o444
"""Compose's default file mode for configs and secrets."""
_WORLD_READABLE = 0o004


def content_of(data: bytes) -> Manifest:
    """Returns the content field of a config manifest.

    Empty content becomes a newline, because Warren does not allow empty configs.
    """
    data = data or b"\n"
    try:
        text = data.decode()
    except UnicodeDecodeError:
        text = "\0"
    if "\0" in text:
        return {"content_base64": base64.b64encode(data).decode()}
    return {"content": text}


# ------------------------------------------------------------------ top-level definitions


def configs(scope: ProjectScope) -> Iterator[Manifest]:
    """Yields the manifests of the configs that the project creates."""
    for name, definition, path in _project_owned(scope, "configs"):
        if definition.get("content") is not None:
            yield {**named(name, definition), **content_of(str(definition["content"]).encode())}
        elif file := _file(definition, path, scope):
            yield {**named(name, definition), **content_of(file.data)}


def secrets(scope: ProjectScope) -> Iterator[Manifest]:
    """Yields the manifests of the project's secrets. A file is referenced by path, not inlined."""
    for_builds = {f"secrets.{key}" for key in builds.build_only_secrets(scope.project)}
    for name, definition, path in _project_owned(scope, "secrets"):
        if path in for_builds:
            continue
        if definition.get("content") is not None:
            yield {**named(name, definition), "value": str(definition["content"])}
        elif _file(definition, path, scope):
            yield {**named(name, definition), "src": str(definition["file"])}


def named(name: str, definition: Mapping[str, Any]) -> Manifest:
    """Returns a manifest with the name and any labels from the definition."""
    labels = {key: str(value) for key, value in (definition.get("labels") or {}).items()}
    return {"name": name, **({"labels": labels} if labels else {})}


def _project_owned(
    scope: ProjectScope, section: str
) -> Iterator[tuple[str, Mapping[str, Any], str]]:
    """Yields the cluster name, definition and path of each object that is not external."""
    for key, definition in getattr(scope.project, section).items():
        path = f"{section}.{key}"
        if definition.get("driver") or definition.get("template_driver"):
            text = "drivers are not supported: use file or external: true"
            scope.diagnostics.rejected(path, text)
        elif not definition.get("external"):
            yield names.resource_name(scope.project, key, definition), definition, path


def _file(definition: Mapping[str, Any], path: str, scope: ProjectScope) -> LocalFile | None:
    """Returns the definition's file, or records an error and returns None."""
    named = definition.get("file")
    if not named:
        variable = definition.get("environment")
        text = f"variable {variable} is not set" if variable else "has neither file nor content"
        scope.diagnostics.rejected(path, f"{text}: set it, or use external: true")
        return None
    found = scope.read_path(str(named))
    if found is not None and "" in found.files:
        return found.files[""]
    why = "does not exist" if found is None else found.error or "is a directory"
    scope.diagnostics.rejected(f"{path}.file", f"{scope.display_path(str(named))} {why}")
    return None


# ------------------------------------------------------------------ service references


def _configs(value: Any, _path: str, service: ComposeService) -> Manifest:
    found = []
    for reference in value:
        key = str(reference["source"])
        target = str(reference.get("target") or key)
        result = _reference(reference, "configs", service)
        found.append({**result, "target": target if target.startswith("/") else f"/{target}"})
    return {"configs": found}


def _secrets(value: Any, _path: str, service: ComposeService) -> Manifest:
    found = []
    for reference in value:
        target = str(reference.get("target") or reference["source"])
        inside = target.removeprefix(f"{SECRETS_ROOT}/")
        result = _reference(reference, "secrets", service)
        found.append({**result, **({"target": inside} if inside != result["name"] else {})})
    return {"secrets": found}


def _reference(reference: Mapping[str, Any], section: str, service: ComposeService) -> Manifest:
    """Converts a reference. A file that is not world-readable is owned by the service's user."""
    project, key = service.scope.project, str(reference["source"])
    definition = getattr(project, section).get(key) or {}
    result: Manifest = {"name": names.resource_name(project, key, definition)}
    mode = _mode(reference.get("mode"))
    user, _, group = str(service.compose.get("user") or "").partition(":")
    owners = {"uid": user, "gid": group} if not mode & _WORLD_READABLE else {}
    for name in ("uid", "gid"):
        number = str(reference.get(name) or owners.get(name) or "")
        if number.isdecimal() and int(number):
            result[name] = int(number)
    return {**result, "mode": f"{mode:04o}"}


def _mode(value: Any) -> int:
    """Parses a file mode. Strings are read as octal."""
    if value is None or value == "":
        return _MODE
    return (value if isinstance(value, int) else int(str(value), 8)) & 0o777


RULES: Mapping[str, Rule] = {"configs": _configs, "secrets": _secrets}
