# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Manages volumes and builds the module results."""

from __future__ import annotations

from datetime import timedelta
from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api.diffs import changed_lines

try:
    from warren.client import volumes
    from warren.client.readiness import volume_moves
    from warren.model.errors import InvalidInput, NotFound
    from warren.model.manifest import parse_volume
    from warren.model.views import Change
    from warren.reports import change_reports, volume_reports
except ImportError as error:
    imports.failed(error)

if TYPE_CHECKING:
    from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule
    from warren.client import Client

SPEC_OPTIONS = ("driver", "options", "node", "uid", "gid", "mode", "shared", "labels", "backup")


def present(module: WarrenModule, options: tuple[str, ...] = SPEC_OPTIONS) -> dict[str, Any]:
    """Creates or updates the volume from the module options."""
    params = module.params
    given = {name: params[name] for name in options if params[name] is not None}
    spec, fields = parse_volume({"name": params["name"], **given})
    with module.client() as client:
        applied = client.apply_volume(
            spec,
            fields,
            expected_version=params["expected_version"],
            dry_run=module.check_mode,
        )
        for warning in applied.warnings:
            module.warn(warning)
        before, after = changed_lines(applied.changes, module)
        return _result(
            module,
            client,
            changed=applied.changed,
            changes=change_reports.changes(applied.changes),
            diff={"before": before, "after": after},
            plan=list(applied.plan),
        )


def moved(module: WarrenModule) -> dict[str, Any]:
    """Creates or updates the volume, and moves it to the specified node."""
    name, node = module.params["name"], module.params["node"]
    if module.params["state"] != "present":
        raise InvalidInput("requires state=present", path="move")
    with module.client() as client:
        try:
            # A move that is refused must not leave the other settings changed.
            plan = client.move_volume(name, node, dry_run=True)
        except NotFound:
            return present(module)
        result = present(module, tuple(each for each in SPEC_OPTIONS if each != "node"))
        if plan.source == plan.target:
            return result
        for warning in plan.warnings:
            module.warn(warning)
        if not module.check_mode:
            plan = client.move_volume(name, node)
            if plan.id:
                volume_moves.wait(client, plan, timeout=_timeout(module, 3600))
        change = Change(path="node", before=plan.source, after=plan.target)
        diff = result["diff"]
        for side, place in (("before", plan.source or "(none)"), ("after", plan.target)):
            diff[side] += f"node: {place}\n"
            diff[side] += "".join(f"node of volume {each}: {place}\n" for each in plan.volumes[1:])
        details = {key: getattr(plan, key) for key in ("source", "target", "size")}
        return _result(
            module,
            client,
            changed=True,
            changes=[*result["changes"], *change_reports.changes((change,))],
            diff=diff,
            moved={**details, "volumes": list(plan.volumes), "tasks": list(plan.tasks)},
        )


def absent(module: WarrenModule) -> dict[str, Any]:
    """Deletes the volume and its data."""
    params = module.params
    name = params["name"]
    with module.client() as client:
        changed = client.delete_volume(
            name, expected_version=params["expected_version"], dry_run=module.check_mode
        )
        if not module.check_mode:
            timeout = _timeout(module, 60)
            changed = volumes.remove(client, name, timeout=timeout) or changed
        before = f"name: {name}\n" if changed else ""
        diff = {"before": before, "after": ""}
        return _result(module, client, changed=changed, changes=[], diff=diff)


def released(module: WarrenModule) -> dict[str, Any]:
    """Unbinds the volume from its node, or binds it to the specified node."""
    params = module.params
    with module.client() as client:
        before, after = client.release_volume(
            params["name"],
            params["node"] or "",
            copy=params["copy"] or "",
            expected_version=params["expected_version"],
            dry_run=module.check_mode,
            warn=module.warn,
        )
        diff = {
            "before": f"node: {before.node_name or '(none)'}\n",
            "after": f"node: {after.node_name or '(none)'}\n",
        }
        if params["copy"]:
            diff["before"] += f"id: {before.id}\n"
            diff["after"] += f"id: {after.id}\n"
        return _result(module, client, changed=before != after, changes=[], diff=diff)


def _timeout(module: WarrenModule, default: int) -> timedelta:
    seconds = module.params["wait_timeout"]
    return timedelta(seconds=default if seconds is None else seconds)


def _result(module: WarrenModule, client: Client, **result: Any) -> dict[str, Any]:
    name = module.params["name"]
    header = f"volume {name}"
    result["diff"] = {"before_header": header, "after_header": header, **result["diff"]}
    try:
        found = volume_reports.report(client.get_volume(name))
    except NotFound:
        found = {}
    return {**result, "volume": found}
