"""Converts `healthcheck`, and computes how long a deployment waits for the first success.

Docker never restarts a container because it is unhealthy, so many Compose files have checks that
allow less time than the first start takes. The converted `start_period` is therefore unlimited.
"""

from collections.abc import Mapping
from datetime import timedelta
from typing import Any

from warren.compose.converting import image_defaults, modes, quantities
from warren.compose.converting.scopes import ComposeService, Manifest, Rule, merged
from warren.model.rollouts import UpdatePolicy
from warren.model.services import ENDLESS
from warren.model.units import format_duration

WAIT_TIMEOUT = timedelta(minutes=5)
"""The base timeout for a deployment. The time for health checks is added to it."""

_KINDS = {"http", "tcp", "exec"}
_DURATION_MAX = 3600.0
_INTERVAL_MIN = 1.0
"""The minimum interval of a check that runs a command in the container, in seconds."""
_INTERVAL = _TIMEOUT = 30.0
_RETRIES = 3
_RETRIES_MAX = 100
_WAIT_MAX = timedelta(days=6).total_seconds()
"""A progress deadline may be at most a week."""


def _health(value: Any, path: str, service: ComposeService) -> Manifest:
    kind, *words = value.get("test") or [""]
    if value.get("disable") or kind == "NONE":
        return {}
    if not kind:
        if image_defaults.settings(service.scope.project, service.key) is None:
            service.diagnostics.ignored(path, "the image's HEALTHCHECK is not known: specify test")
        return {}
    interval = _interval(value)
    kept = min(max(interval, _INTERVAL_MIN), _DURATION_MAX)
    if kept != interval:
        text = f"{value['interval']} becomes {quantities.duration(kept)}"
        service.diagnostics.converted(
            f"{path}.interval", f"{text}: the interval must be between 1s and 1h"
        )
    health = {
        "exec": {"command": words if kind == "CMD" else ["/bin/sh", "-c", *words]},
        "interval": quantities.duration(kept),
        "timeout": quantities.duration(min(_timeout(value), _DURATION_MAX)),
        "retries": min(_retries(value), _RETRIES_MAX),
        "start_period": quantities.duration(value.get("start_period") or 0),
    }
    if service.scope.from_swarm:
        return {"health": health}
    found: Manifest = {"health": {**health, "start_period": format_duration(ENDLESS)}}
    deadline = WAIT_TIMEOUT + _time_to_unhealthy(value)
    service.scope.wait_timeouts.append(deadline)
    if deadline > UpdatePolicy().progress_deadline:
        found["update"] = {"progress_deadline": format_duration(deadline)}
    return found


def with_image_check(found: Manifest, service: ComposeService) -> Manifest:
    """Returns the manifest with the image's HEALTHCHECK, which the file overrides key by key."""
    image = image_defaults.settings(service.scope.project, service.key)
    overrides = image_defaults.overrides_of(service.compose)
    own = overrides.get("health", {})
    # An image's check describes its server. Nothing waits for a one-off task to become healthy.
    is_one_off = modes.is_job(found) or service.key in service.scope.awaited
    if image is None or is_one_off or not isinstance(own, Mapping) or own.keys() & _KINDS:
        return found
    # The checks before a build would reject settings without a command.
    is_needed = own and image is image_defaults.PENDING
    if not image.test and not is_needed:
        return found
    times = {
        key: getattr(image, key).total_seconds() for key in ("interval", "timeout", "start_period")
    }
    given = {key: each for key, each in (service.compose.get("healthcheck") or {}).items() if each}
    value = {"test": image.test or ("CMD", "true"), "retries": image.retries, **times, **given}
    check = _health(value, f"services.{service.key}.healthcheck", service)
    if not check:
        return found
    update = overrides.get("update")
    if isinstance(update, Mapping) and "progress_deadline" in update:
        check.pop("update", None)
    return merged(found, check) | {"health": {**check["health"], **own}}


def _time_to_unhealthy(check: Mapping[str, Any]) -> timedelta:
    """Returns the longest time after which Docker reports a new container as unhealthy."""
    checking = _retries(check) * (_interval(check) + _timeout(check))
    seconds = quantities.seconds(check.get("start_period") or 0) + checking
    return timedelta(seconds=min(seconds, _WAIT_MAX))


def _interval(check: Mapping[str, Any]) -> float:
    return quantities.seconds(check.get("interval") or 0) or _INTERVAL


def _timeout(check: Mapping[str, Any]) -> float:
    return quantities.seconds(check.get("timeout") or 0) or _TIMEOUT


def _retries(check: Mapping[str, Any]) -> int:
    return int(check.get("retries") or _RETRIES)


RULES: Mapping[str, Rule] = {"healthcheck": _health}
