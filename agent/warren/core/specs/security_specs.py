"""Validates a service's security options. `core/plans/services.py` calls this at apply time.

Each error includes the field's path. Node permissions are not checked here, because nodes come and
go. If no node allows an option, the tasks stay pending with that reason.
"""

import json
from collections.abc import Iterator

from warren.model import capabilities, containers, ulimits
from warren.model.errors import InvalidInput
from warren.model.secrets import ConfigVersion
from warren.model.security import DEFAULT, UNCONFINED
from warren.model.services import ServiceSpec
from warren.state import references
from warren.state.cluster import ClusterState

_DOCKER_ONLY_KEYS = ("archMap", "includes", "excludes")
"""The Docker-specific keys of a seccomp profile. Runtimes ignore them, so system calls that the
profile allows conditionally would be allowed unconditionally.
"""


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput if options contradict each other or the seccomp profile is invalid."""
    security, path = spec.security, f"{spec.name}.security"
    if security.hardened and security.privileged:
        raise InvalidInput("cannot be combined with hardened", path=f"{path}.privileged")
    added = set(map(capabilities.name, security.capabilities.add))
    for index, text in enumerate(security.capabilities.drop):
        if capabilities.name(text) in added:
            message = f"{text} is also listed in add"
            raise InvalidInput(message, path=f"{path}.capabilities.drop[{index}]")
    targets = set()
    for index, device in enumerate(security.devices):
        target = device.target or device.path
        if target in targets:
            message = f"{target} is listed twice"
            raise InvalidInput(message, path=f"{path}.devices[{index}]")
        targets.add(target)
    for name, value in sorted(security.ulimits.items()):
        soft, hard = ulimits.parse(value)
        if soft > hard:
            raise InvalidInput(
                f"{value}: the soft limit exceeds the hard limit", path=f"{path}.ulimits.{name}"
            )
    _check_profile(spec, state, f"{path}.seccomp")
    _check_host_namespaces(spec)


def _check_host_namespaces(spec: ServiceSpec) -> None:
    for key in ("host_pid", "host_ipc"):
        if getattr(spec, key) and spec.security.hardened:
            raise InvalidInput("cannot be combined with hardened", path=f"{spec.name}.{key}")
    if not spec.host_ipc:
        return
    if spec.shm_size:
        message = "cannot be set with host_ipc: tasks use the /dev/shm of their node"
        raise InvalidInput(message, path=f"{spec.name}.shm_size")
    for name in sorted(spec.security.sysctls):
        if not name.startswith("net."):
            message = f"{name} cannot be set with host_ipc: it would change the node"
            raise InvalidInput(message, path=f"{spec.name}.security.sysctls")


def _check_profile(spec: ServiceSpec, state: ClusterState, path: str) -> None:
    name = spec.security.seccomp
    if name in ("", DEFAULT, UNCONFINED):
        return
    if spec.security.privileged:
        raise InvalidInput(
            "has no effect on a privileged task, which may use every system call", path=path
        )
    reference = next((each for each in spec.configs if each.name == name), None)
    if reference is None:
        message = f"{name} is not default, unconfined or one of the service's configs"
        raise InvalidInput(message, path=path)
    version = references.version(state, references.key_of(reference))
    if isinstance(version, ConfigVersion) and version.data:  # A dry run's placeholder is empty.
        error = profile_error(version.data)
        if error:
            raise InvalidInput(f"config {name} {error}", path=path)


def profile_users(state: ClusterState, name: str) -> Iterator[str]:
    """Yields the services that use the config's newest version as their seccomp profile."""
    for service in state.services.values():
        views = containers.containers_of(service.spec)
        configs = (each for v in views if v.security.seccomp == name for each in v.configs)
        if any(references.follows(each, name) for each in configs):
            yield service.spec.name


def profile_error(data: bytes) -> str:
    """Returns why the data is not a usable profile, as a phrase to follow its name, or "" if it
    is.
    """
    try:
        profile = json.loads(data)
    except ValueError:
        return "is not a seccomp profile: it is not valid JSON"
    if not isinstance(profile, dict) or "defaultAction" not in profile:
        return "is not a seccomp profile: it has no defaultAction"
    calls = profile.get("syscalls") or []
    if not isinstance(calls, list) or not all(isinstance(each, dict) for each in calls):
        return "is not a seccomp profile: syscalls must be a list of objects"
    for key in _DOCKER_ONLY_KEYS:
        if any(each.get(key) for each in (profile, *calls)):
            return (
                f"uses {key}, which only Docker supports: list the architectures and system calls "
                "explicitly"
            )
    return ""
