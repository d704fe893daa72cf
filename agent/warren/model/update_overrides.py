"""Overrides of a service's `update` that apply to one rollout and are not stored in the service.

`canary-service.yml`, `blue-green-service.yml` and the AWX workflow choose a strategy this way. The
service keeps everything else, such as its migration job, and its next rollout is an ordinary one.
"""

import json
from collections.abc import Iterable, Mapping
from dataclasses import replace
from typing import Any

from warren.model import manifest
from warren.model.errors import InvalidInput
from warren.model.rollouts import Strategy, UpdatePolicy

KEY = "update_override"
"""The key in a service's manifest within a declaration."""

Override = Mapping[str, Any]
"""Keys of `update`, as a manifest has them."""

_UNUSED = {
    Strategy.ROLLING: ("steps", "analysis", "smoke", "auto_promote", "pin"),
    Strategy.CANARY: ("smoke", "auto_promote"),
    Strategy.BLUE_GREEN: ("steps", "analysis"),
}
"""The keys that are refused with each strategy, because only other strategies use them."""


def encode(override: object, service: str) -> str:
    """Return the override as the API takes it, or "" if there is none."""
    if not override:
        return ""
    if not isinstance(override, Mapping):
        raise InvalidInput("must be a mapping with keys of update", path=f"{service}.{KEY}")
    return json.dumps(override, default=str)


def decode(text: str, service: str) -> Override:
    """Read what `encode` wrote."""
    try:
        found = json.loads(text or "{}")
    except (ValueError, RecursionError):
        found = None
    if not isinstance(found, dict):
        raise InvalidInput("must be a JSON object", path=f"{service}.{KEY}")
    return found


def overridden(policy: UpdatePolicy, override: Override, service: str) -> UpdatePolicy:
    """Merge the override into the policy, and drop the policy's keys for other strategies."""
    merged = _merged(manifest.to_dict(policy, omit_defaults=True, secrets=True), override)
    try:
        result, _ = manifest.parse(UpdatePolicy, merged, KEY)
    except InvalidInput as error:
        raise InvalidInput(error.message, path=f"{service}.{error.path}") from None
    return _without(result, [key for key in _UNUSED[result.strategy] if key not in override])


def standalone(policy: UpdatePolicy) -> UpdatePolicy:
    """Return the policy without the keys that are valid only together with an override.

    A manifest for `canary-service.yml` may have an `analysis`, and leave the strategy or the steps
    to the playbook.
    """
    if policy.strategy is Strategy.CANARY and not policy.steps:
        policy = replace(policy, strategy=Strategy.ROLLING)
    return _without(policy, _UNUSED[policy.strategy])


def _without(policy: UpdatePolicy, keys: Iterable[str]) -> UpdatePolicy:
    return replace(policy, **{key: getattr(UpdatePolicy(), key) for key in keys})


def _merged(base: Override, override: Override) -> dict[str, Any]:
    """Merge mappings recursively, as Ansible's `combine` does. Lists are replaced."""
    result = dict(base)
    for key, value in override.items():
        is_nested = isinstance(value, Mapping) and isinstance(base.get(key), Mapping)
        result[key] = _merged(base[key], value) if is_nested else value
    return result
