# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""What every module that speaks to a cluster shares: connection options, and errors as results.

The work is done by the Python package `warren`; importing it is guarded here and nowhere else.
"""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Mapping, Sequence
from datetime import timedelta
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.reserved_keys import escape_keys
from ansible_collections.warren.core.plugins.module_utils.selectors import selector

try:
    from warren.client import Client, connect
    from warren.model.errors import InvalidInput, NotFound, WarrenError
    from warren.model.leases import LeaseClaim, parse_claim
    from warren.model.units import parse_duration
except ImportError as error:
    imports.failed(error)

ERRORS = "warren.model.errors"
"""Names of the errors that users meet are those of this module, not of classes below them."""
_COLOUR = re.compile(r"\x1b\[[0-9;:]{0,40}m")
_COMMAND = re.compile(r"[\x00-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")
"""To a terminal, as `warren.cli.terminal` has them, which agents of older versions lack."""

CONNECTION_ARGUMENTS: dict[str, Any] = {
    "endpoints": {"type": "list", "elements": "str"},
    "ca_cert": {"type": "path"},
    "client_cert": {"type": "path"},
    "client_key": {"type": "path", "no_log": False},
    "context": {"type": "str"},
    "timeout": {"type": "float", "default": 10.0},
    "origin": {"type": "str"},
}

WAIT_ARGUMENTS: dict[str, Any] = {
    "wait": {"type": "bool", "default": True},
    "wait_timeout": {"type": "float", "default": 300.0},
}


class WarrenModule(AnsibleModule):
    """A module that may speak to a cluster. Errors of `warren` end it with one clear line."""

    began = time.monotonic()
    """When the module of this process did, which may have imported this file long before."""

    def __init__(self, argument_spec: dict[str, Any], **settings: Any) -> None:
        WarrenModule.began = time.monotonic()
        together = [*settings.pop("required_together", ()), ("client_cert", "client_key")]
        super().__init__(
            {**CONNECTION_ARGUMENTS, **argument_spec},
            supports_check_mode=True,
            required_together=together,
            **settings,
        )
        require_warren(self)

    def fail_json(self, msg: str, **result: Any) -> None:
        """Ansible prints the sentence as it is, and it may quote what programs and users wrote."""
        super().fail_json(as_text(msg), **result)

    def warn(self, warning: str, **more: Any) -> None:
        """Likewise."""
        super().warn(as_text(warning), **more)

    def only_with(self, states: Mapping[str, Sequence[str]]) -> None:
        """Refuse options that mean something with other values of `state` only."""
        for option, allowed in states.items():
            if self.params[option] and self.params["state"] not in allowed:
                which = " or ".join(f"state: {state}" for state in allowed)
                self.fail_json(
                    msg=f"{option}: only with {which}", error="InvalidInput", path=option
                )

    def client(self) -> Client:
        """A client for the options, the environment, or this host."""
        origin = self.params["origin"]
        more = {"origin": origin} if origin else {}  # agents of older versions have none
        return connect(
            endpoints=self.params["endpoints"] or (),
            ca_cert=self.params["ca_cert"] or "",
            client_cert=self.params["client_cert"] or "",
            client_key=self.params["client_key"] or "",
            context=self.params["context"] or "",
            timeout=self.params["timeout"],
            **more,
        )

    def duration(self, option: str) -> timedelta:
        """What an option says, such as `90d`. InvalidInput names it."""
        try:
            return parse_duration(self.params[option])
        except ValueError as error:
            raise InvalidInput(str(error), path=option) from None

    def claim(self, option: str) -> LeaseClaim | None:
        """To a lease; None where the option is left out, or empty as in check mode. InvalidInput
        names the option."""
        text = self.params[option]
        try:
            return parse_claim(text) if text else None
        except ValueError as error:
            raise InvalidInput(str(error), path=option) from None


def as_text(text: str) -> str:
    """Without colours, and with commands to a terminal as text: `\\x1b[2J`."""
    plain = _COLOUR.sub("", text)
    return _COMMAND.sub(lambda found: found[0].encode("unicode_escape").decode(), plain)


SELECTOR_ARGUMENTS: dict[str, Any] = {
    "label_selectors": {"type": "list", "elements": "str", "default": []},
}
INFO_ARGUMENTS: dict[str, Any] = {
    "name": {"type": "str"},
    "stale": {"type": "bool", "default": False},
    **SELECTOR_ARGUMENTS,
}


def find(
    module: WarrenModule,
    get: Callable[..., Any],
    list_all: Callable[..., Any],
    spec_of: Callable[[Any], Any] = lambda view: view.spec,
) -> Any:
    """The views that an info module asks for by INFO_ARGUMENTS: of one name, if there is one, or
    all, and of these the ones whose labels fit."""
    name, stale, fits = module.params["name"], module.params["stale"], fitting(module)
    try:
        views = (get(name, stale=stale),) if name else list_all(stale=stale)
    except NotFound:
        return ()
    return tuple(view for view in views if fits(spec_of(view).labels))


def fitting(module: WarrenModule) -> Callable[[Mapping[str, str]], bool]:
    """Whether labels are those of `label_selectors`. InvalidInput quotes what is no selector."""
    try:
        return selector(module.params["label_selectors"])
    except ValueError as error:
        raise InvalidInput(str(error), path="label_selectors") from None


def require_warren(module: AnsibleModule) -> None:
    """Fail, saying how to get it, when the package `warren` is not there or does not suit."""
    problem = imports.problem()
    if problem:
        module.fail_json(msg=problem)


def run(module: AnsibleModule, work: Callable[[], dict[str, Any]]) -> None:
    """End the module with what `work` returns, or with its error and what it carries."""
    try:
        result = work()
    except WarrenError as error:
        fail(module, error)
    else:
        module.exit_json(**escape_keys(result, module.warn), duration=elapsed())


def fail(module: AnsibleModule, error: WarrenError, **result: Any) -> None:
    """End the module with an error: its sentence, its class, and the path of the field."""
    path = error.path if isinstance(error, InvalidInput) else ""
    kind = next(base.__name__ for base in type(error).__mro__ if base.__module__ == ERRORS)
    result = escape_keys(result, module.warn)
    module.fail_json(msg=str(error), error=kind, path=path, duration=elapsed(), **result)


def elapsed() -> float:
    """Seconds since the module began."""
    return round(time.monotonic() - WarrenModule.began, 3)
