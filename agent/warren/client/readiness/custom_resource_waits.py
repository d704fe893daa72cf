"""Waits for the controller of a custom resource. The CLI and the Ansible modules share this."""

from collections.abc import Iterator
from contextlib import suppress
from datetime import timedelta
from typing import TYPE_CHECKING

from warren.client import watching
from warren.model import units
from warren.model.custom_resources import CustomResource, CustomResourceChanges, key_of
from warren.model.errors import NotFound, WaitFailed

if TYPE_CHECKING:
    from warren.client import Client


def wait_ready(client: "Client", kind: str, name: str, *, timeout: timedelta) -> CustomResource:
    """Returns the object once its controller reports that the current version is ready.

    Raises WaitFailed with the controller's message after the timeout, and as soon as the object is
    deleted.
    """
    for update in _updates(client, kind, name, timeout, "is not ready"):
        found = next(iter(update.resources), None)
        if found is None or found.removing:
            state = "does not exist" if found is None else "is being removed"
            raise WaitFailed(f"custom resource {key_of(kind, name)} {state}")
        if found.is_ready:
            return found
    raise AssertionError("the updates end only with an error")


def wait_gone(client: "Client", kind: str, name: str, *, timeout: timedelta) -> None:
    """Waits until the controller has finished the object's deletion, or raises WaitFailed."""
    advice = "; force the deletion to remove it without its controller"
    with suppress(NotFound):  # The definition was removed too.
        for update in _updates(client, kind, name, timeout, "is still being removed", advice):
            if not any(each.removing for each in update.resources):
                return


def _updates(
    client: "Client", kind: str, name: str, timeout: timedelta, problem: str, advice: str = ""
) -> Iterator[CustomResourceChanges]:
    """Yields updates that each hold the object, or nothing if it is gone."""

    def failure(error: str, last: CustomResourceChanges | None) -> WaitFailed:
        reason = error if error or last is None else _reason(last.resources[0]) + advice
        waited = units.format_duration(timeout)
        return WaitFailed(
            f"custom resource {key_of(kind, name)} {problem} after {waited}: {reason}"
        )

    # A timeout of 0 still looks at the object once.
    return watching.watch(
        lambda _, seconds: client.watch_custom_resources(kind, name=name, timeout=seconds),
        lambda _: True,
        failure,
        timeout=max(timeout, timedelta(seconds=0.5)),
    )


def _reason(found: CustomResource) -> str:
    status = found.status
    if found.is_observed:
        return status.message or "its controller gave no reason"
    what = "this version" if status.observed_version else "it"
    return f"no controller has reported on {what}"
