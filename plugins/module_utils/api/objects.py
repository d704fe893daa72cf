# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Implements what the modules of all kinds share: reading, removing, and the diff of a change."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    WarrenModule,
    label_matcher,
    run,
)

try:
    from warren import reports
    from warren.client import objects
    from warren.model import kinds
except ImportError as error:
    imports.failed(error)

if TYPE_CHECKING:
    from warren.client import Client
    from warren.model.kinds import Kind

INFO_ARGUMENTS: dict[str, Any] = {
    "name": {"type": "str"},
    "stale": {"type": "bool", "default": False},
}
STATE_ARGUMENTS: dict[str, Any] = {
    "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
    "expected_version": {"type": "int", "default": 0},
}


def run_info(module: WarrenModule, kind: str, key: str = "", **request: Any) -> None:
    """Runs an info module, which returns its objects under `key` or the kind's plural."""

    def read() -> dict[str, Any]:
        with module.client() as client:
            views = find(module, client, kind, **request)
        found = list(map(reports.of_kind(_kind(kind)), views))
        return {"changed": False, "exists": bool(found), key or _kind(kind).section: found}

    run(module, read)


def find(module: WarrenModule, client: Client, kind: str, **request: Any) -> list[Any]:
    """Returns the views that an info module selects by name and by labels."""
    name, row = module.params["name"], _kind(kind)
    matches = label_matcher(module) if "label_selectors" in module.params else None
    request["stale"] = module.params["stale"]
    if name:
        found = objects.find(client, row, name, **request)
        views: Sequence[Any] = () if found is None else (found,)
    else:
        views = objects.list_all(client, row, **request)
    return [view for view in views if matches is None or matches(row.spec_of(view).labels)]


def absent(module: WarrenModule, kind: str, **empty: Any) -> dict[str, Any]:
    """Deletes the object if it exists. `empty` has the module's other results."""
    name, version = module.params["name"], module.params["expected_version"]
    with module.client() as client:
        deleted = objects.delete(
            client, _kind(kind), name, expected_version=version, dry_run=module.check_mode
        )
    for warning in deleted.warnings:
        module.warn(warning)
    sides = (f"name: {name}\n" if deleted.changed else "", "")
    return {
        "changed": deleted.changed,
        "changes": [],
        **empty,
        **({"plan": list(deleted.plan)} if "plan" in empty else {}),
        "diff": diff(f"{kind} {name}", sides, deleted.plan),
    }


def diff(header: str, sides: tuple[str, str], plan: Sequence[str] = ()) -> dict[str, str]:
    """Returns a diff for `--diff`, which shows the plan below it."""
    found = {"before_header": header, "after_header": header, "before": sides[0], "after": sides[1]}
    return {**found, "prepared": "".join(f"{line}\n" for line in plan)} if plan else found


def _kind(name: str) -> Kind:
    return next(each for each in kinds.KINDS if each.name == name)
