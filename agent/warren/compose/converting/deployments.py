"""Converts the keys that control how a service runs: `deploy` and its single-host equivalents."""

import re
from collections.abc import Mapping
from typing import Any

from warren.compose.converting import containers, quantities
from warren.compose.converting.keys import DEPLOY, Support
from warren.compose.converting.scopes import ComposeService, Manifest, Rule, merged

_CPU_PERIOD = 100_000
_CONDITIONS = {"no": "none", "always": "any", "unless-stopped": "any"}
"""The values of `restart` that Compose also accepts in a restart policy."""
_PROPERTIES = {
    "node.hostname": "node.name",
    "node.platform.arch": "node.arch",
    "node.platform.os": "node.os",
}
"""The node properties that Swarm names differently, mapped to Warren's names."""
_KNOWN = ("node.labels.", "node.role", "node.name", "node.arch", "node.os")


# ------------------------------------------------------------------ single-host keys


def _restart(value: Any, path: str, service: ComposeService) -> Manifest:
    """Converts `restart`, as far as `deploy.restart_policy` does not override it."""
    deploy = service.compose.get("deploy") or {}
    if str(deploy.get("mode")).endswith("-job"):
        return {}
    condition, _, attempts = str(value).partition(":")
    found: Manifest = {
        "condition": {"no": "none", "on-failure": "on_failure"}.get(condition, "any")
    }
    policy = deploy.get("restart_policy") or {}
    if attempts and policy.get("max_attempts") is None:
        found["max_attempts"] = int(attempts)
    stated = _restart_policy(policy, path, service)["restart"]
    agrees = stated.get("condition", found["condition"]) == found["condition"]
    return {"restart": found | stated} if agrees else {}


def default_restart(service: ComposeService) -> Manifest:
    """Returns the restart policy for a service that specifies none.

    Swarm restarts containers that exit and Compose does not, so the default depends on whether the
    service looks like part of a Swarm stack.
    """
    deploy = service.compose.get("deploy") or {}
    if service.compose.get("restart") or deploy.get("restart_policy"):
        return {}
    if service.key in service.scope.awaited:
        return {"restart": {"condition": "none"}}
    is_of_stack = bool(deploy.keys() - {"resources"})
    return {} if is_of_stack else {"restart": {"condition": "on_failure"}}


def _cpus(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    return _limit("cpus", quantities.number(value))


def _cpu_quota(value: Any, _path: str, service: ComposeService) -> Manifest:
    if float(value) <= 0:
        return {}
    period = float(service.compose.get("cpu_period") or _CPU_PERIOD)
    return _limit("cpus", round(float(value) / period, 3))


def _mem_limit(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    return _limit("memory", quantities.size(value))


def _mem_reservation(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    return {"resources": {"reservations": {"memory": quantities.size(value)}}}


def _pids_limit(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    return _limit("pids", int(value)) if int(value) > 0 else {}


def _limit(name: str, value: Any) -> Manifest:
    return {"resources": {"limits": {name: value}}}


def _scale(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    return {"replicas": int(value)}


def _shm_size(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    return {"shm_size": quantities.size(value)}


# ------------------------------------------------------------------ deploy


def _deploy(value: Any, path: str, service: ComposeService) -> Manifest:
    found: Manifest = {}
    for key, inner in value.items():
        where = f"{path}.{key}"
        entry = DEPLOY.get(key)
        if entry is None or inner in (None, "", [], {}, *entry.accepted_values):
            continue
        if entry.support is Support.IGNORED:
            service.diagnostics.ignored(where, entry.text)
        else:
            found = merged(found, DEPLOY_RULES[key](inner, where, service))
    if found.get("mode") == "global":
        found.pop("replicas", None)
    if str(value.get("mode")).endswith("-job"):  # Swarm never restarts a job that has succeeded.
        is_once = (value.get("restart_policy") or {}).get("condition") == "none"
        found = merged(found, {"restart": {"condition": "none" if is_once else "on_failure"}})
    return found


def _mode(value: Any, path: str, service: ComposeService) -> Manifest:
    if str(value).endswith("-job"):
        text = "becomes a service whose tasks run to completion; for repeated runs, define a job"
        service.diagnostics.converted(path, f"{value} {text} (docs/deploy/jobs.md)")
    return {"mode": "global"} if value in ("global", "global-job") else {}


def _resources(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    found: Manifest = {}
    for kind in ("limits", "reservations"):
        given = value.get(kind) or {}
        part: Manifest = {}
        if given.get("cpus"):
            part["cpus"] = quantities.number(given["cpus"])
        if given.get("memory"):
            part["memory"] = quantities.size(given["memory"])
        if given.get("pids"):
            part["pids"] = int(given["pids"])
        if part:
            found[kind] = part
    return {"resources": found} if found else {}


def _restart_policy(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    found: Manifest = {}
    if value.get("condition"):
        condition = str(value["condition"])
        found["condition"] = _CONDITIONS.get(condition, condition.replace("-", "_"))
    if value.get("max_attempts"):
        found["max_attempts"] = int(value["max_attempts"])
    for name in ("delay", "window"):
        if quantities.seconds(value.get(name) or 0):
            found[name] = quantities.duration(value[name])
    return {"restart": found}


def _update_config(value: Any, _path: str, _subject: ComposeService) -> Manifest:
    """Converts only the fields that are set. The rest use Warren's defaults, such as rollback."""
    found: Manifest = {}
    if value.get("parallelism") is not None:
        found["parallelism"] = str(value["parallelism"]) if int(value["parallelism"]) else "100%"
    for name in ("delay", "monitor"):
        if quantities.seconds(value.get(name) or 0):
            found[name] = quantities.duration(value[name])
    if value.get("failure_action"):
        found["on_failure"] = str(value["failure_action"])
    if value.get("order"):
        found["order"] = str(value["order"]).replace("-", "_")
    if value.get("max_failure_ratio"):
        found["max_failure_ratio"] = quantities.number(value["max_failure_ratio"])
    return {"update": found}


def _placement(value: Any, path: str, service: ComposeService) -> Manifest:
    found: Manifest = {}
    constraints = []
    for index, text in enumerate(value.get("constraints") or ()):
        where = f"{path}.constraints[{index}]"
        constraint = _constraint(str(text), where, service)
        constraints += [constraint] if constraint else []
    if constraints:
        found["constraints"] = constraints
    spread = [_property(str(each.get("spread"))) for each in value.get("preferences") or ()]
    if spread:
        found["spread"] = spread
    if value.get("max_replicas_per_node"):
        found["max_per_node"] = int(value["max_replicas_per_node"])
    return {"placement": found}


def _constraint(text: str, path: str, service: ComposeService) -> str:
    parts = re.fullmatch(r"\s*([^\s=!]+)\s*(==|!=)\s*(.*?)\s*", text)
    name = _property(parts[1]) if parts is not None else text
    if parts is None or not name.startswith(_KNOWN):
        known = "node.labels.NAME, node.hostname, node.role, node.platform.arch or node.platform.os"
        service.diagnostics.rejected(
            path, f"{text}: the node property {name} is not supported: use {known}"
        )
        return ""
    return f"{name} {parts[2]} {parts[3]}"


def _property(name: str) -> str:
    return _PROPERTIES.get(name, name)


DEPLOY_RULES: Mapping[str, Rule] = {
    "labels": containers.labels,
    "mode": _mode,
    "placement": _placement,
    "replicas": _scale,
    "resources": _resources,
    "restart_policy": _restart_policy,
    "update_config": _update_config,
}

RULES: Mapping[str, Rule] = {
    "cpu_count": _cpus,
    "cpu_quota": _cpu_quota,
    "cpus": _cpus,
    "deploy": _deploy,
    "mem_limit": _mem_limit,
    "mem_reservation": _mem_reservation,
    "pids_limit": _pids_limit,
    "restart": _restart,
    "scale": _scale,
    "shm_size": _shm_size,
}
