"""Waits for the first version of an imported secret or config, for the CLI and the modules."""

import time
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from typing import TYPE_CHECKING, TypeVar

from warren.client.answers import DeclarationApplied
from warren.model.errors import DeadlineExceeded, NotFound, Unavailable, WaitFailed
from warren.model.records import replace
from warren.model.secrets import FileImportState
from warren.model.units import format_duration
from warren.model.views import ConfigApplied, ConfigView, SecretApplied, SecretView

if TYPE_CHECKING:
    from warren.client import Client

A = TypeVar("A", SecretApplied, ConfigApplied)

_POLL_INTERVAL = 0.1


def require_arrived(view: ConfigView) -> None:
    """Raises NotFound for an imported config that has no version, and so no content, yet."""
    if view.imported is not None and not view.versions[-1].number:
        raise NotFound(f"config {view.spec.name} has no version yet: {view.imported.message}")


def wait_declared(
    client: "Client", applied: DeclarationApplied, timeout: timedelta | None
) -> list[str]:
    """Returns the warnings of a declaration's secrets and configs.

    With a `timeout`, first waits for each like `wait_first_version`.
    """
    secrets, configs = applied.secrets, applied.configs
    if timeout is not None:
        secrets = tuple(wait_first_version(each, client.get_secret, timeout) for each in secrets)
        configs = tuple(wait_first_version(each, client.get_config, timeout) for each in configs)
    warnings = (*(each.warnings for each in secrets), *(each.warnings for each in configs))
    return [line for lines in warnings for line in lines]


def wait_first_version(
    applied: A, get: Callable[[str], SecretView | ConfigView], timeout: timedelta
) -> A:
    """Returns the result with the first version's number, or with a warning if it cannot arrive.

    A peer that does not export the file yet is no error, so that the clusters can be configured in
    any order. Raises WaitFailed if the version is still on its way after `timeout`.
    """
    if not applied.after.from_ or applied.number or applied.warnings:
        return applied
    name, deadline = applied.after.name, time.monotonic() + timeout.total_seconds()
    what = f"{'secret' if isinstance(applied, SecretApplied) else 'config'} {name}"
    while True:
        with suppress(Unavailable, DeadlineExceeded):
            view = get(name)
            if view.versions[-1].number or view.imported is None:
                return replace(applied, number=view.versions[-1].number)
            if view.imported.state is not FileImportState.PENDING:
                return replace(applied, warnings=(f"{what}: {view.imported.message}",))
        if time.monotonic() > deadline:
            peer = applied.after.from_
            raise WaitFailed(f"{what} has not arrived from {peer} in {format_duration(timeout)}")
        time.sleep(_POLL_INTERVAL)
