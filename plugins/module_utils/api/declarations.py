# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads the declaration for warren_apply and builds the module result for each object."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import fields, replace
from datetime import timedelta
from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import (
    imported_services,
    objects,
    routes,
    services,
)
from ansible_collections.warren.core.plugins.module_utils.api.diffs import changed_lines
from ansible_collections.warren.core.plugins.module_utils.api.secrets import config_diff
from ansible_collections.warren.core.plugins.module_utils.api.warren import (
    WarrenModule,
    fail,
    with_alternatives,
)

try:
    from warren.client import declaration_files, rollouts
    from warren.client import declarations as ends
    from warren.client.readiness import imported_files
    from warren.model import declarations, manifest_text, update_overrides
    from warren.model.errors import InvalidInput
    from warren.model.manifest import unknown_key
    from warren.model.provenance import ObjectKind
    from warren.model.secrets import VARIABLE_LABEL
    from warren.reports import change_reports
except ImportError as error:
    imports.failed(error)

try:
    from ansible.module_utils.secrets import register_secrets
except ImportError:  # Before ansible-core 2.22, `no_log_values` controls masking.
    register_secrets = None

if TYPE_CHECKING:
    from warren.client import Client
    from warren.client.answers import DeclarationApplied
    from warren.client.declarations import Outcome
    from warren.model.declarations import Declaration, Ownership, PrunedObject

_SECRET_KEYS = ("value", "value_base64", "password", "key", "ssh_key")


def read(module: WarrenModule, projects: Sequence[Any] = ()) -> tuple[Declaration, Ownership]:
    """Builds the declaration from the options and files, without contacting the cluster.

    `projects` are the applications that were converted from Compose files.
    """
    params = module.params
    found: dict[str, list[Any]] = {}
    if params["src"]:
        found = declaration_files.sections_of(params["src"], allow_empty=params["allow_empty"])
    sections = params["sections"]
    for key in sections.keys() - set(declarations.SECTIONS):
        raise unknown_key(str(key), declarations.SECTIONS, ("sections",))
    for section in declarations.SECTIONS:
        given = params.get(section)
        if section == "services" and isinstance(given, str):
            given = manifest_text.manifests_in(given.encode(), section)
        for each in (given, sections.get(section)):
            found.setdefault(section, []).extend(manifest_text.manifests_of(each, section))
    for project in projects:
        for section, manifests in project.sections_with_defaults.items():
            found[section].extend(manifests)
    mask_secrets(module, found)
    options = (each.name for each in fields(declarations.Ownership))
    ownership = {name: params[name] for name in options if params.get(name)}
    for project in projects:
        ownership.setdefault("owner", project.name)
    if not any(found.values()) and not params["allow_empty"]:
        raise InvalidInput("is empty: specify at least one manifest", path="services")
    declaration = declarations.parse(found, declaration_files.read)
    declaration = _with_overrides(declaration, params["update_overrides"])
    return declaration, declarations.Ownership(**ownership)


def _with_overrides(declaration: Declaration, overrides: Mapping[str, Any]) -> Declaration:
    if unknown := overrides.keys() - {each.spec.name for each in declaration.services}:
        raise InvalidInput(f"{min(unknown)} is not a declared service", path="update_overrides")
    encoded = {name: update_overrides.encode(each, name) for name, each in overrides.items()}
    overridden = (
        replace(each, update_override=encoded.get(each.spec.name, each.update_override))
        for each in declaration.services
    )
    return replace(declaration, services=tuple(overridden))


def application_declaration(
    module: WarrenModule, projects: Sequence[Any], owner: str
) -> tuple[Declaration, Ownership]:
    """Returns an application's declaration with pruning enabled. With no project, all is pruned."""
    sections = projects[0].sections_with_defaults if projects else {}
    mask_secrets(module, sections)
    ownership = declarations.Ownership(
        owner=owner,
        prune=True,
        prune_volumes=module.params["prune_volumes"],
        allow_empty=not projects,
        take_over=module.params["take_over"],
    )
    if projects and hasattr(projects[0], "selection"):  # An older package deploys only all of it.
        ownership = projects[0].selection.limited(ownership)
    return declarations.parse(sections, declaration_files.read), ownership


def results_of(
    module: WarrenModule, client: Client, applied: DeclarationApplied, owner: str, **late: Any
) -> dict[str, Any]:
    """Builds the module result. With `wait`, first waits for rollouts and deferred removals.

    `late` are the options of `remove_late`, which older releases of the package lack.
    """
    advice = "; set prune_keys to reset them, or forget_keys to keep them"
    undeclared = ends.undeclared_keys_lines(
        applied, advice if "prune_keys" in module.params else ""
    )
    for line in undeclared:
        module.warn(line)
    waits = module.params["wait"] and not module.check_mode
    timeout = timedelta(seconds=module.params["wait_timeout"])
    for line in imported_files.wait_declared(client, applied, timeout if waits else None):
        module.warn(line)
    found = services.results_of(module, client, applied.services)
    pruned = applied.pruned
    deferred_removal = module.check_mode and any(each.later for each in pruned)
    if waits:
        _wait_followers(module, client, applied, timeout)
        pruned = ends.remove_late(client, pruned, timeout, **late)
        before = {each.key for each in applied.pruned if each.later}
        deferred_removal = any(each.key in before and not each.stays for each in pruned)
    others = [
        each
        for each in ends.outcomes(applied)
        if each.kind not in (ObjectKind.SERVICE, ObjectKind.ROUTE, ObjectKind.IMPORT)
    ]
    for each in others:
        for warning in getattr(each.answer, "warnings", ()):
            module.warn(warning)
    route_results = routes.results_of(module, client, applied.routes)
    imported = [imported_services.result_of(module, each, each.view) for each in applied.imports]
    adopted = ends.adopted(applied, owner)
    return {
        "changed": applied.changed or deferred_removal,
        "services": found,
        "routes": route_results,
        "imports": imported,
        "objects": [_object(each) for each in others],
        "pruned": [
            {"object": str(each.key), "removed": not each.stays, "stays": each.stays}
            | ({"removed": False, "removing": True} if each.removing else {})
            for each in pruned
        ],
        "undeclared_keys": [
            {"object": str(each.object), "keys": list(each.keys)}
            for each in applied.undeclared_keys
        ],
        "drift": module.redacted(ends.drift(applied)) if module.check_mode else [],
        "summary": [
            *(_service_line(module, result) for result in found),
            *(_route_line(module, result) for result in route_results),
            *(_import_line(module, result) for result in imported),
            *(_object_line(module, each) for each in others),
            *(line for each in applied.admission_policies for line in each.plan),
            *(_pruned_line(module, each) for each in pruned),
            *map(with_alternatives, undeclared),
        ],
        "diff": [
            *(result.pop("diff") for result in (*found, *route_results, *imported)),
            *(_diff(module, each) for each in others),
            *(_removal(module, each) for each in pruned if not each.stays),
            *(_adoption(what, before, owner) for what, before in adopted.items()),
        ],
    }


def _object_line(module: WarrenModule, each: Outcome) -> str:
    followers = f", with a rollout of {', '.join(each.rollouts)}" if each.rollouts else ""
    return f"{each}: {change_word(module, changed=each.answer.changed)}{followers}"


def _pruned_line(module: WarrenModule, each: PrunedObject) -> str:
    done = ends.removal_word(each, waited=module.params.get("wait", True))
    verb = "would be removed" if module.check_mode else done
    if each.removing:
        verb = ends.deletion_start(dry_run=module.check_mode)
    outcome = f"kept: {with_alternatives(each.stays)}" if each.stays else verb
    return "; ".join((f"{each.key}: not declared, {outcome}", *each.plan))


def _route_line(module: WarrenModule, result: dict[str, Any]) -> str:
    route = result["route"]
    outcome = change_word(module, changed=result["changed"])
    return f"route {route['name']}: {outcome}, for {route['host']}{route['path']}"


def _import_line(module: WarrenModule, result: dict[str, Any]) -> str:
    prefix = f"{result['imported']['name']}: "
    peers = "; ".join(line.removeprefix(prefix) for line in result["plan"])
    return f"import {prefix}{change_word(module, changed=result['changed'])}, {peers}"


def _service_line(module: WarrenModule, result: dict[str, Any]) -> str:
    """Returns a human-readable summary of the change to a service."""
    service = result["service"]
    paths = ", ".join(dict.fromkeys(change["path"] for change in result["changes"]))
    if module.check_mode:
        exists = "version" in service
        paths = paths or "new value of a secret or config"
        verb = f"would change ({paths})" if exists else "would be created"
        return f"{service['name']}: {verb if result['changed'] else 'would not change'}"
    return services.summary_line(result)


def change_word(module: WarrenModule, *, changed: bool) -> str:
    """Returns the summary word for a changed or unchanged object, conditional in check mode."""
    if module.check_mode:
        return "would change" if changed else "would not change"
    return "changed" if changed else "unchanged"


def _wait_followers(
    module: WarrenModule, client: Client, applied: DeclarationApplied, timeout: timedelta
) -> None:
    try:
        rollouts.wait_followers(client, ends.followers(applied), timeout=timeout)
    except rollouts.RolloutWaitFailed as error:
        explained = rollouts.explained(client, error)
        fail(module, explained, changed=True, logs=services.logs(explained))


def _object(each: Outcome) -> dict[str, Any]:
    changes = change_reports.changes(each.answer.changes)
    followers = {"rollouts": each.rollouts} if each.rollouts else {}
    return {"object": str(each), "changed": each.answer.changed, "changes": changes, **followers}


def _diff(module: WarrenModule, each: Outcome) -> dict[str, str]:
    if each.kind is ObjectKind.CONFIG:
        diff = config_diff(each.answer, module)
    else:
        before, after = changed_lines(each.answer.changes, module)
        diff = {"before": before, "after": after}
    if each.kind is ObjectKind.ADMISSION_POLICY and each.answer.plan:
        diff["prepared"] = "".join(f"{line}\n" for line in each.answer.plan)
    return {"before_header": str(each), "after_header": str(each), **diff}


def _removal(module: WarrenModule, each: PrunedObject) -> dict[str, str]:
    lines = [_pruned_line(module, each)] if each.removing else each.plan
    return objects.diff(str(each.key), (f"name: {each.key.name}\n", ""), lines)


def _adoption(what: str, before: str, after: str) -> dict[str, str]:
    return objects.diff(what, (f"owner: {before}\n" if before else "", f"owner: {after}\n"))


def mask_secrets(module: WarrenModule, found: Mapping[str, Sequence[Any]]) -> None:
    """Registers the manifests' secret values, so that Ansible masks them in all results."""
    for section in ("secrets", "certificates", "registries", "backup_targets", "services"):
        for manifest in found.get(section, ()):
            if not isinstance(manifest, dict) or _is_from_env_file(manifest):
                continue
            auth = manifest.get("registry_auth") if section == "services" else manifest
            values = [auth.get(key) for key in _SECRET_KEYS] if isinstance(auth, dict) else []
            if section == "backup_targets" and isinstance(manifest.get("env"), dict):
                values += (each for name, each in manifest["env"].items() if _is_credential(name))
            module.no_log_values.update(str(value) for value in values if value)
    if register_secrets is not None:
        register_secrets(module.no_log_values)


def _is_credential(variable: object) -> bool:
    return str(variable).endswith(("KEY", "TOKEN", "PASSWORD", "SAS", "PROXY"))


def _is_from_env_file(manifest: dict[str, Any]) -> bool:
    """Such a value is in no option, and masking a `1` or a `shop` would corrupt the result."""
    labels = manifest.get("labels")
    return isinstance(labels, dict) and VARIABLE_LABEL in labels
