# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Builds the results of imports for warren_import and warren_apply."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.diffs import changed_lines
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, fail

try:
    from warren.client.readiness import import_waits
    from warren.model.errors import WaitFailed
    from warren.model.manifest import parse_import
    from warren.reports import change_reports, import_reports
except ImportError as error:
    imports.failed(error)

if TYPE_CHECKING:
    from warren.client import Client
    from warren.model.imports import ImportApplied, ImportView


def present(module: WarrenModule, client: Client, manifest: dict[str, Any]) -> dict[str, Any]:
    """Creates or updates the import. With `wait`, fails the module unless a peer serves it."""
    spec, fields = parse_import(manifest)
    params, check = module.params, module.check_mode
    applied = client.apply_import(
        spec, fields, expected_version=params["expected_version"], dry_run=check, foresee=check
    )
    view = applied.view
    if params["wait"] and not check:
        timeout = timedelta(seconds=params["wait_timeout"])
        try:
            view = import_waits.wait_served(client, spec.name, timeout)
        except WaitFailed as error:
            fail(module, error, **result_of(module, applied, client.get_import(spec.name)))
    return result_of(module, applied, view)


def result_of(module: WarrenModule, applied: ImportApplied, view: ImportView) -> dict[str, Any]:
    """Returns the result for an applied import, and reports its warnings."""
    for warning in import_reports.warnings(applied, view):
        module.warn(warning)
    plan = applied.plan if applied.changed else ()
    return {
        "changed": applied.changed,
        "imported": import_reports.report(view),
        "changes": change_reports.changes(applied.changes),
        "plan": list(applied.plan),
        "diff": objects.diff(f"import {applied.after.name}", changed_lines(applied.changes), plan),
    }
