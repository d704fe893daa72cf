"""Stores the values of `env_file` as secrets, if `x-warren` has `env_file_secrets: true`.

Each variable of each service gets a secret of its own, whose name does not depend on the value or
on the other variables. A new value is then a new version of that secret, which starts a rollout.
"""

from collections.abc import Mapping
from difflib import get_close_matches

from warren.compose.converting import names
from warren.compose.converting.scopes import ComposeService, Manifest
from warren.compose.reading.scalars import is_true
from warren.model import placeholders
from warren.model.secrets import VARIABLE_LABEL

SWITCH = "env_file_secrets"
_COPY_LENGTH_MIN = 8
"""The length from which a value is reported in other variables. Shorter ones occur by chance."""


def with_secrets(found: Manifest, service: ComposeService) -> Manifest:
    """Moves the values that come from `env_file` out of `env`, and declares their secrets."""
    env, references = found.get("env") or {}, found.get("secrets") or []
    if not (_is_enabled(service) and isinstance(env, Mapping) and isinstance(references, list)):
        return found
    path = f"services.{service.key}"
    moved = {}
    for variable, value in sorted(service.scope.project.file_variables.get(path, {}).items()):
        if not value or variable not in env:  # A secret cannot be empty.
            continue
        if found.get("placeholders") and _has_placeholder(str(env[variable])):
            text = f"{variable} stays readable, because a secret cannot have placeholders"
            service.diagnostics.converted(path, text)
        elif env[variable] == value:
            moved[variable] = value
    kept = {variable: value for variable, value in env.items() if variable not in moved}
    _report_copies(kept, moved, service)
    added = [{"name": _declare(name, value, service), "env": name} for name, value in moved.items()]
    return found | {"env": kept, "secrets": [*references, *added]} if moved else found


def _is_enabled(service: ComposeService) -> bool:
    """Returns the setting of the service, or else that of the project."""
    project, is_enabled = service.scope.project.extension, False
    for key in project.keys() - {SWITCH}:
        # Other keys are allowed there, but a typo would leave the values readable.
        if get_close_matches(key, [SWITCH], cutoff=0.8):
            service.diagnostics.rejected(f"x-warren.{key}", f"unknown key (did you mean {SWITCH}?)")
    own = service.compose.get("x-warren")
    for path, extension in (("", project), (f"services.{service.key}.", own)):
        if isinstance(extension, Mapping) and extension.get(SWITCH) is not None:
            try:
                is_enabled = is_true(extension[SWITCH])
            except ValueError as error:
                service.diagnostics.rejected(f"{path}x-warren.{SWITCH}", str(error))
    return is_enabled


def _has_placeholder(value: str) -> bool:
    return placeholders.expand(value, {}) != value or bool(placeholders.names_in(value))


def _report_copies(
    kept: Mapping[str, object], moved: Mapping[str, str], service: ComposeService
) -> None:
    """Reports variables that contain a moved value, as after `URL: db://${PASSWORD}@db`."""
    for variable, value in moved.items():
        for other, text in kept.items():
            if len(value) >= _COPY_LENGTH_MIN and value in str(text):
                note = (
                    f"{other} stays readable, and has the value of {variable}: move it to env_file"
                )
                service.diagnostics.converted(f"services.{service.key}.environment", note)


def _declare(variable: str, value: str, service: ComposeService) -> str:
    """Declares the secret of a variable, and returns its name."""
    readable = names.label(f"{service.name}-{variable}")
    name = names.with_hash(readable, f"{service.name}={variable}")
    if name in service.scope.secrets:
        text = f"the secret of {variable} would be named {name}, like another one: rename either"
        service.diagnostics.rejected(f"services.{service.key}", text)
    service.scope.secrets[name] = {
        "name": name,
        "labels": {VARIABLE_LABEL: variable},
        "value": value,
    }
    return name
