"""Converts custom resources and their definitions to plain data.

The CLI, the Ansible modules and the REST API share this code.
"""

from typing import Any

from warren.model import manifest, units
from warren.model.custom_resources import CustomResource, CustomResourceDefinitionView
from warren.model.provenance import Provenance


def definition(view: CustomResourceDefinitionView) -> dict[str, Any]:
    """Returns a definition with the number of its objects."""
    return {
        **manifest.to_dict(view.spec),
        "resources": view.resources,
        "owner": (view.provenance or Provenance()).owner,
        "version": view.version,
        "expected_version": view.version,
    }


def resource(found: CustomResource) -> dict[str, Any]:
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
    report = resource(found)
    del report["spec"], report["status"]["data"]
    return report


def state_of(found: CustomResource) -> str:
    """Returns `removing`, `ready`, `not ready`, `pending` or, if none is expected, `stored`."""
    if found.removing:
        return "removing"
    if found.is_observed:
        return "ready" if found.status.ready else "not ready"
    return "pending" if found.controlled or found.status.observed_version else "stored"
