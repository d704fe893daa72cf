# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Provides connection options and error handling for the modules that call the cluster API.

The `warren` Python package does the work. Its import is guarded, so that a missing package produces
a clear error.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.reserved_keys import escape_keys
from ansible_collections.warren.core.plugins.module_utils.api.selectors import selector

try:
    from warren.client import Client, connect
    from warren.model.errors import InvalidInput, WarrenError
    from warren.model.leases import LeaseClaim, parse_claim
    from warren.model.units import parse_duration
except ImportError as error:
    imports.failed(error)

_ALTERNATIVES = {
    "move_volumes": "in Warren's playbooks, set maintain_move_volumes",
    "prune_keys": "in deploy-service.yml, set deploy_prune_keys or deploy_forget_keys",
    "prune_volumes": "without that option, use warren volume rm",
    "take_over": "in deploy-service.yml, set deploy_take_over",
}

ERRORS = "warren.model.errors"
"""The module whose error class names are reported to users. Subclasses report their base's name."""
_COLOR = re.compile(r"\x1b\[[0-9;:]{0,40}m")
_CONTROL_CHARACTER = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")
"""The terminal control characters, copied from `warren.cli.output.terminal`, which older agents
lack.
"""

CONNECTION_ARGUMENTS: dict[str, Any] = {
    "endpoints": {"type": "list", "elements": "str"},
    "ca_cert": {"type": "path"},
    "client_cert": {"type": "path"},
    "client_key": {"type": "path", "no_log": False},
    "context": {"type": "str"},
    "timeout": {"type": "float", "default": 10.0},
    "origin": {"type": "str"},
    "show_values": {"type": "bool", "default": False},
    "fail_on_exposure": {"type": "bool", "default": False},
}

WAIT_ARGUMENTS: dict[str, Any] = {
    "wait": {"type": "bool", "default": True},
    "wait_timeout": {"type": "float", "default": 300.0},
}


class WarrenModule(AnsibleModule):
    """An Ansible module with cluster connection options. `warren` errors fail it with one line."""

    started_at = time.monotonic()
    """The start time of the running module, which can be long after this file was imported."""

    def __init__(self, argument_spec: dict[str, Any], **settings: Any) -> None:
        self._clients: list[Client] = []
        self._gate: Any = None
        together = [*settings.pop("required_together", ()), ("client_cert", "client_key")]
        super().__init__(
            {**CONNECTION_ARGUMENTS, **argument_spec},
            supports_check_mode=True,
            required_together=together,
            **settings,
        )
        require_warren(self)

    def exit_json(self, **result: Any) -> None:
        """Exits with the exposure diff in the result. In check mode, the gate fails here."""
        if (gate := self._gate) is not None:
            result = _with_exposure(result, gate.lines, is_plan=self.check_mode)
            try:
                gate.check()
            except WarrenError as error:
                kind = type(error).__name__
                self.fail_json(**{**result, "msg": str(error), "error": kind, "path": ""})
        super().exit_json(**result)

    def fail_json(self, msg: str, **result: Any) -> None:
        """Fails with a sanitized message, because Ansible prints untrusted text in it verbatim.

        The result is `changed` if the module changed the cluster before it failed. Ansible prints
        all of it, so sensitive values are hidden.
        """
        result = {key: self.redacted(value) for key, value in result.items()}
        if any(getattr(each, "has_changed", False) for each in self._clients):
            result["changed"] = True
        super().fail_json(sanitize(with_alternatives(msg)), **result)

    def warn(self, warning: str, **more: Any) -> None:
        """Emits a warning that is sanitized as in `fail_json`."""
        super().warn(sanitize(with_alternatives(warning)), **more)

    def redacted(self, data: Any) -> Any:
        """Returns an object or a list of changes as a person may see it, given `show_values`."""
        if getattr(self, "params", {}).get("show_values"):
            return data
        try:
            from warren.model.redaction import redact_data
        except ImportError:  # An older agent runs only the modules that manage its host.
            return data
        return redact_data(data)

    def require_state(
        self, states: Mapping[str, Sequence[str]], *, even_zero: Sequence[str] = ()
    ) -> None:
        """Rejects options that are valid only with other values of `state`.

        A value of 0 counts as omitted, except for the options in `even_zero`.
        """
        for option, allowed in states.items():
            value = self.params[option]
            is_given = value is not None if option in even_zero else value
            if is_given and self.params["state"] not in allowed:
                which = " or ".join(f"state: {state}" for state in allowed)
                self.fail_json(
                    msg=f"{option}: only valid with {which}", error="InvalidInput", path=option
                )

    def client(self) -> Client:
        """Returns a client that is configured from the options, the environment, or this host."""
        origin = self.params["origin"]
        more = {"origin": origin} if origin else {}  # Older agents do not accept `origin`.
        client = connect(
            endpoints=self.params["endpoints"] or (),
            ca_cert=self.params["ca_cert"] or "",
            client_cert=self.params["client_cert"] or "",
            client_key=self.params["client_key"] or "",
            context=self.params["context"] or "",
            timeout=self.params["timeout"],
            **more,
        )
        fail_on = ("exposure",) if self.params["fail_on_exposure"] else ()
        try:
            from warren.client.exposure import ExposureGate

            self._gate = self._gate or ExposureGate(fail_on, shows_plan=self.check_mode)
            client.exposure = self._gate
        except ImportError:  # An older agent cannot apply the gate.
            if fail_on:
                message = "requires a newer warren-cluster package"
                raise InvalidInput(message, path="fail_on_exposure") from None
        self._clients.append(client)
        return client

    def duration(self, option: str) -> timedelta:
        """Parses a duration option, such as `90d`. Raises InvalidInput with the option's name."""
        try:
            return parse_duration(self.params[option])
        except ValueError as error:
            raise InvalidInput(str(error), path=option) from None

    def claim(self, option: str) -> LeaseClaim | None:
        """Parses a lease claim option. Raises InvalidInput with the option's name.

        Returns None if the option is omitted or empty, as it is in check mode.
        """
        text = self.params[option]
        try:
            return parse_claim(text) if text else None
        except ValueError as error:
            raise InvalidInput(str(error), path=option) from None


def _with_exposure(result: dict[str, Any], lines: list[str], *, is_plan: bool) -> dict[str, Any]:
    """Adds the lines to a result, to its diff, and to the summary of a plan."""
    if not lines:
        return result
    shown = [f"exposure: {sanitize(line)}" for line in lines]
    text, diff = "".join(f"{line}\n" for line in shown), result.get("diff") or {}
    if isinstance(diff, list):
        headers = dict.fromkeys(("before_header", "after_header"), "exposure")
        diff = [*diff, {**headers, "before": "", "after": "", "prepared": text}]
    else:
        diff = {**diff, "prepared": diff.get("prepared", "") + text}
    has_lines = is_plan and isinstance(result.get("summary"), list)
    summary = {"summary": [*result["summary"], *shown]} if has_lines else {}
    return {**result, "exposure": lines, "diff": diff, **summary}


def sanitize(text: str) -> str:
    """Strips color codes and escapes other terminal control sequences, such as `\\x1b[2J`."""
    plain = _COLOR.sub("", text)
    return _CONTROL_CHARACTER.sub(lambda found: found[0].encode("unicode_escape").decode(), plain)


SELECTOR_ARGUMENTS: dict[str, Any] = {
    "label_selectors": {"type": "list", "elements": "str", "default": []},
}


def label_matcher(module: WarrenModule) -> Callable[[Mapping[str, str]], bool]:
    """Returns a predicate for `label_selectors`. Raises InvalidInput for an invalid selector."""
    try:
        return selector(module.params["label_selectors"])
    except ValueError as error:
        raise InvalidInput(str(error), path="label_selectors") from None


def require_warren(module: AnsibleModule) -> None:
    """Starts a module's clock. Fails if the `warren` package is missing or incompatible."""
    WarrenModule.started_at = time.monotonic()
    problem = imports.problem()
    if problem:
        module.fail_json(msg=problem)


def run(module: AnsibleModule, work: Callable[[], dict[str, Any]]) -> None:
    """Exits the module with the result of `work`, or fails it with the error that `work` raises."""
    try:
        result = work()
    except WarrenError as error:
        fail(module, error)
    else:
        module.exit_json(**escape_keys(result, module.warn), duration=elapsed())


def fail(module: AnsibleModule, error: WarrenError, **result: Any) -> None:
    """Fails the module with the error's message, class name and field path."""
    path = error.path if isinstance(error, InvalidInput) else ""
    kind = next(base.__name__ for base in type(error).__mro__ if base.__module__ == ERRORS)
    result = escape_keys(result, module.warn)
    module.fail_json(msg=str(error), error=kind, path=path, duration=elapsed(), **result)


def with_alternatives(text: str) -> str:
    """Adds to a hint such as `set take_over` what to do in a playbook that hides the option."""
    found = (way for option, way in _ALTERNATIVES.items() if f"set {option} " in text)
    return text + "".join(f" ({way})" for way in found)


def elapsed() -> float:
    """Returns the seconds since the module started."""
    return round(time.monotonic() - WarrenModule.started_at, 3)
