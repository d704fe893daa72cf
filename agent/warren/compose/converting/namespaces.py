"""Converts the keys that share a namespace with the node or with another service."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from warren.compose.converting import containers
from warren.compose.converting.scopes import ComposeService, Manifest, Rule
from warren.compose.project import Project

_SERVICE = "service:"


def key_of(project: Project, reference: str) -> str:
    """Returns the service that `service:KEY` or `container:NAME` refers to, or "" if none."""
    kind, _, name = reference.partition(":")
    if kind == "service":
        return name if name in project.services else ""
    found = (
        key
        for key, each in project.services.items()
        if name == (each.get("container_name") or f"{project.name}-{key}-1")
    )
    return next(found, "") if kind == "container" else ""


def with_direct_owners(project: Project) -> Project:
    """Makes each `network_mode` that joins a service name the one that has the network."""
    services = {}
    for key, service in project.services.items():
        owner = _root(project, key)
        is_joined = owner not in ("", key)
        services[key] = {**service, "network_mode": _SERVICE + owner} if is_joined else service
    return replace(project, services=services)


def _root(project: Project, key: str) -> str:
    """Follows `network_mode` to the service that has the network. Returns "" for a cycle."""
    for _ in project.services:
        joined = key_of(project, str(project.services[key].get("network_mode") or ""))
        if not joined:
            return key
        key = joined
    return ""


def _pid(value: Any, path: str, service: ComposeService) -> Manifest:
    if value != "host":
        text = "only host is supported: a container cannot see the processes of another one"
        service.diagnostics.rejected(path, f"{value}: {text}")
        return {}
    containers.note_node_policy(service, path, "warren_allow_privileged: true")
    return {"host_pid": True}


def _ipc(value: Any, path: str, service: ComposeService) -> Manifest:
    project = service.scope.project
    if value == "host":
        text = (
            "tasks run only on nodes whose inventory has warren_allow_privileged: true. If the "
            "service only needs more shared memory, set shm_size instead"
        )
        service.diagnostics.converted(path, text)
        return {"host_ipc": True}
    other = key_of(project, str(value))
    if other and _root(project, other) == _root(project, service.key):
        return {"host_ipc": True} if project.services[other].get("ipc") == "host" else {}
    text = "only the containers of one task share an IPC namespace"
    advice = f"add network_mode: service:{other}" if other else "use host, or remove this key"
    service.diagnostics.rejected(path, f"{value}: {text}: {advice}")
    return {}


def _uts(_value: Any, path: str, service: ComposeService) -> Manifest:
    if service.compose.get("network_mode") != "host":
        service.diagnostics.rejected(path, "each task has its own hostname: remove this key")
    return {}


def _cgroup(_value: Any, path: str, service: ComposeService) -> Manifest:
    if not service.compose.get("privileged"):
        text = "a task is in its node's cgroup namespace only with privileged: remove this key"
        service.diagnostics.rejected(path, text)
    return {}


RULES: Mapping[str, Rule] = {"cgroup": _cgroup, "ipc": _ipc, "pid": _pid, "uts": _uts}
