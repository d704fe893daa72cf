# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Builds the route results for warren_route and warren_apply."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.diffs import changed_lines
from ansible_collections.warren.core.plugins.module_utils.api.services import (
    wait_routes,
)

try:
    from warren.model.errors import NotFound
    from warren.model.manifest import parse_route, to_dict
    from warren.reports import change_reports, route_reports
except ImportError as error:
    imports.failed(error)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule
    from warren.client import Client
    from warren.model.route_views import RouteApplied


def present(module: WarrenModule, client: Client, manifest: dict[str, Any]) -> dict[str, Any]:
    """Creates or updates the route from its manifest."""
    spec, fields = parse_route(manifest, partial=True)
    applied = client.apply_route(
        spec,
        fields,
        expected_version=module.params["expected_version"],
        dry_run=module.check_mode,
    )
    return results_of(module, client, [applied])[0]


def results_of(
    module: WarrenModule, client: Client, applied: Sequence[RouteApplied]
) -> list[dict[str, Any]]:
    """Returns a result for each route. With `wait`, first waits until ingress nodes apply it."""
    if module.params["wait"] and not module.check_mode:
        wait_routes(module, client, applied)
    return [_result(module, client, each) for each in applied]


def _result(module: WarrenModule, client: Client, applied: RouteApplied) -> dict[str, Any]:
    name = applied.after.name
    try:
        found = route_reports.report(client.get_route(name))
    except NotFound:
        found = {}
    if applied.changed and not module.check_mode:
        for problem in found.get("problems", ()):
            module.warn(f"route {name}: {problem}")
    else:
        for warning in applied.warnings:
            module.warn(warning)
    return {
        "changed": applied.changed,
        "route": {**found, **to_dict(applied.after)} if module.check_mode else found,
        "changes": change_reports.changes(applied.changes),
        "diff": objects.diff(f"route {name}", changed_lines(applied.changes, module)),
    }
