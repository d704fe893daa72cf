# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Manages secrets and configs for modules. A secret's value never appears in a result."""

from __future__ import annotations

import base64
import binascii
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.diffs import changed_lines
from ansible_collections.warren.core.plugins.module_utils.api.services import logs
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, fail

try:
    from warren.client import rollouts
    from warren.client.readiness import imported_files
    from warren.model.errors import InvalidInput, NotFound
    from warren.model.manifest import parse_config, parse_secret
    from warren.reports import change_reports, config_reports, secret_reports
except ImportError as error:
    imports.failed(error)

if TYPE_CHECKING:
    from collections.abc import Callable

    from warren.client import Client
    from warren.client.readiness.imported_files import A
    from warren.model.views import ConfigApplied, ConfigView, SecretApplied, SecretView

PEER_ARGUMENTS = {
    "export_to": {"type": "list", "elements": "str"},
    "from": {"type": "str"},
    "delay": {"type": "str"},
}
SPEC_OPTIONS = ("labels", "keep_versions", *PEER_ARGUMENTS)


def value_of(params: dict[str, Any], plain: str, encoded: str) -> bytes | None:
    """Returns the value from the plain, `src` or base64 option, or None if none is set."""
    if params[plain] is not None:
        return str(params[plain]).encode()
    if params["src"] is not None:
        try:
            with open(params["src"], "rb") as file:  # noqa: PTH123 - as Ansible modules do
                return file.read()
        except OSError as error:
            raise InvalidInput(f"cannot read: {error.strerror}", path=params["src"]) from None
    if params[encoded] is None:
        return None
    try:
        return base64.b64decode("".join(params[encoded].split()), validate=True)
    except (binascii.Error, ValueError):
        path = f"{params['name']}.{encoded}"
        raise InvalidInput("is not valid base64", path=path) from None


def secret_present(module: WarrenModule, value: bytes | None) -> dict[str, Any]:
    """Creates or updates the secret, and rolls it out to services that track the latest version."""
    spec, fields = parse_secret(_manifest(module.params))
    with module.client() as client:
        applied = client.apply_secret(
            spec,
            fields,
            value,
            expected_version=module.params["expected_version"],
            dry_run=module.check_mode,
        )
        applied = _arrived(module, applied, client.get_secret)
        before, after = changed_lines(applied.changes, module)
        result = _result("secret", applied, {"before": before, "after": after})
        return _wait_and_report(module, client, applied, result, current_secret)


def config_present(module: WarrenModule, value: bytes | None) -> dict[str, Any]:
    """Creates or updates the config like `secret_present`, but shows its contents in the diff."""
    spec, fields = parse_config(_manifest(module.params))
    with module.client() as client:
        applied = client.apply_config(
            spec,
            fields,
            value,
            expected_version=module.params["expected_version"],
            dry_run=module.check_mode,
        )
        applied = _arrived(module, applied, client.get_config)
        result = _result("config", applied, config_diff(applied, module))
        return _wait_and_report(module, client, applied, result, current_config)


def config_diff(applied: ConfigApplied, module: WarrenModule) -> dict[str, str]:
    """Returns a diff of the config's changed fields and its contents."""
    spec_changes = tuple(change for change in applied.changes if change.path != "value")
    before, after = changed_lines(spec_changes, module)
    return {
        "before": before + _text(applied.data_before),
        "after": after + _text(applied.data_after),
    }


def current_secret(client: Client, name: str) -> dict[str, Any]:
    """Returns the secret's metadata, or an empty dictionary if it does not exist."""
    try:
        return secret_reports.report(client.get_secret(name))
    except NotFound:
        return {}


def current_config(client: Client, name: str) -> dict[str, Any]:
    """Returns the config, or an empty dictionary if it does not exist."""
    try:
        return config_reports.report(client.get_config(name))
    except NotFound:
        return {}


def absent(module: WarrenModule, noun: str) -> dict[str, Any]:
    """Deletes the secret or config if it exists."""
    return objects.absent(module, noun, rollouts={}, **{noun: {}})


def _manifest(params: dict[str, Any]) -> dict[str, Any]:
    given = {name: params[name] for name in SPEC_OPTIONS if params[name] is not None}
    return {"name": params["name"], **given}


def _arrived(module: WarrenModule, applied: A, get: Callable[[str], SecretView | ConfigView]) -> A:
    """With `wait`, waits for the first version of an imported file. Emits the warnings."""
    if module.params["wait"] and not module.check_mode:
        timeout = timedelta(seconds=module.params["wait_timeout"])
        applied = imported_files.wait_first_version(applied, get, timeout)
    for warning in applied.warnings:
        module.warn(warning)
    return applied


def _result(
    noun: str, applied: SecretApplied | ConfigApplied, diff: dict[str, str]
) -> dict[str, Any]:
    if applied.rollouts:
        diff = {**diff, "prepared": f"starts a rollout of {', '.join(sorted(applied.rollouts))}\n"}
    return {
        "changed": applied.changed,
        "number": applied.number,
        "changes": change_reports.changes(applied.changes),
        "rollouts": dict(applied.rollouts),
        "diff": {**_headers(noun, applied.after.name), **diff},
        "noun": noun,
    }


def _wait_and_report(
    module: WarrenModule,
    client: Client,
    applied: SecretApplied | ConfigApplied,
    result: dict[str, Any],
    get_current: Callable[[Client, str], dict[str, Any]],
) -> dict[str, Any]:
    """Returns the final result. With `wait`, first waits for the rollouts that the change
    started.
    """
    noun = result.pop("noun")
    name = applied.after.name
    states = dict.fromkeys(applied.rollouts, "planned" if module.check_mode else "running")
    if module.params["wait"] and not module.check_mode:
        timeout = timedelta(seconds=module.params["wait_timeout"])
        try:
            last = rollouts.wait_followers(client, applied.rollouts, timeout=timeout)
        except rollouts.RolloutWaitFailed as error:
            error = rollouts.explained(client, error)
            fail(module, error, **result, **{noun: get_current(client, name)}, logs=logs(error))
        states = {service: view.rollout.state.value for service, view in last.items()}
    return {**result, noun: get_current(client, name), "rollout_states": states}


def _headers(noun: str, name: str) -> dict[str, str]:
    return {"before_header": f"{noun} {name}", "after_header": f"{noun} {name}"}


def _text(data: bytes) -> str:
    """Decodes the data for a diff, which requires a trailing newline."""
    text = data.decode(errors="replace")
    return text if not text or text.endswith("\n") else f"{text}\n"
