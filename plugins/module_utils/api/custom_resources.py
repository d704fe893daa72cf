# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Builds the results that the modules for custom resources and their definitions share."""

from __future__ import annotations

from typing import Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import objects
from ansible_collections.warren.core.plugins.module_utils.api.diffs import changed_lines
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule

try:
    from warren.reports import change_reports
except ImportError as error:
    imports.failed(error)


def applied_result(module: WarrenModule, header: str, applied: Any) -> dict[str, Any]:
    """Returns the result for an applied object or definition, and reports its warnings."""
    for warning in applied.warnings:
        module.warn(warning)
    before, after = changed_lines(applied.changes, module)
    if applied.before is None and not after:
        after = f"name: {applied.after.name}\n"
    return {
        "changed": applied.changed,
        "changes": change_reports.changes(applied.changes),
        "diff": objects.diff(header, (before, after)),
    }


def removed_result(header: str, name: str, *, changed: bool, note: str = "") -> dict[str, Any]:
    """Returns the result for a removal. `note` is shown with the diff."""
    plan = [f"{header}: {note}"] if changed and note else []
    diff = objects.diff(header, (f"name: {name}\n" if changed else "", ""), plan)
    return {"changed": changed, "changes": [], "diff": diff}
