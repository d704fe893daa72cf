"""Converts custom resources to plain data."""

from typing import Any

from warren.model import manifest, units
from warren.model.custom_resources import CustomResource
from warren.model.provenance import Provenance


def report(found: CustomResource) -> dict[str, Any]:
    """Returns an object with its status. `ready` is false while the status is outdated."""
    return {
        "key": found.spec.key,
        **manifest.to_dict(found.spec),
        "status": manifest.to_dict(found.status),
        "ready": found.is_ready,
        "removing": found.removing,
        "controlled": found.controlled,
        "owner": (found.provenance or Provenance()).owner,
        "created_at": units.format_time(found.created_at),
        "updated_at": units.format_time(found.updated_at),
        "version": found.version,
        "expected_version": found.version,
    }


def without_data(found: CustomResource) -> dict[str, Any]:
    """Returns an object without its spec and the data of its status, which may hold credentials."""
    data = report(found)
    del data["spec"], data["status"]["data"]
    return data


def state_of(found: CustomResource) -> str:
    """Returns `removing`, `ready`, `not ready`, `pending` or, if none is expected, `stored`."""
    if found.removing:
        return "removing"
    if found.is_observed:
        return "ready" if found.status.ready else "not ready"
    return "pending" if found.controlled or found.status.observed_version else "stored"
