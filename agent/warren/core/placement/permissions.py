"""Checks the privileges that a task may have only where the node's owner allows them.

The scheduler checks them for each node when it places a task. The node checks them again before
each start, because only its own configuration is authoritative.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum

from warren.core.placement.explanations import format_rejections
from warren.core.placement.volume_filters import VolumeTarget, is_below
from warren.model import capabilities, containers, sysctls
from warren.model.security import DEFAULT, UNCONFINED, Allowances
from warren.model.services import NetworkMode, TaskTemplate


class PermissionKind(Enum):
    """A kind of permission. The value is the node configuration key that grants it."""

    PRIVILEGED = "allow_privileged"
    CAPABILITY = "allow_capabilities"
    DEVICE = "allow_devices"
    SYSCTL = "allow_sysctls"
    APPARMOR = "allow_apparmor_profiles"
    HOST_NETWORK = "allow_host_network"


@dataclass(frozen=True, slots=True)
class HasPermission:
    """A `Filter` that requires the node's owner to grant a permission."""

    kind: PermissionKind
    name: str = ""

    def passes(self, usage: VolumeTarget) -> bool:
        return self.granted(usage.node.description.allows)

    def granted(self, allowed: Allowances) -> bool:
        """Returns whether this node policy grants the permission."""
        match self.kind:
            case PermissionKind.PRIVILEGED:
                return allowed.privileged
            case PermissionKind.CAPABILITY:
                named = set(map(capabilities.name, allowed.capabilities))
                return allowed.privileged or bool({self.name, capabilities.ALL} & named)
            case PermissionKind.DEVICE:
                return is_below(self.name, allowed.devices)
            case PermissionKind.SYSCTL:
                return allowed.privileged or self.name in allowed.sysctls
            case PermissionKind.APPARMOR:
                return self.name in allowed.apparmor_profiles
            case PermissionKind.HOST_NETWORK:
                return allowed.host_network

    def explain(self, count: int, total: int) -> str:
        verb, rest = self._phrase
        part = (f"does not {verb} {rest}", f"do not {verb} {rest}")
        whole = f"no node {'has' if verb == 'have' else 'lets'} {rest}"
        return format_rejections(count, total, whole, part)

    def rejection_message(self, node_name: str) -> str:
        """Returns the message with which the node itself rejects the task."""
        return f"{node_name} does not {' '.join(self._phrase)}"

    @property
    def _phrase(self) -> tuple[str, str]:
        """Returns the verb and the rest of a phrase that describes the permission.

        Devices use "have", because a node advertises only allowed devices that actually exist.
        """
        key = f"({self.kind.value})"
        match self.kind:
            case PermissionKind.PRIVILEGED:
                return "let", f"tasks run privileged {key}"
            case PermissionKind.CAPABILITY:
                return "let", f"tasks have capability {self.name} {key}"
            case PermissionKind.DEVICE:
                return "have", f"{self.name} available to tasks {key}"
            case PermissionKind.SYSCTL:
                return "let", f"tasks set {self.name} {key}"
            case PermissionKind.APPARMOR:
                return "let", f"tasks use the AppArmor profile {self.name} {key}"
            case PermissionKind.HOST_NETWORK:
                return "let", f"tasks use the host network {key}"


def required_permissions(template: TaskTemplate) -> tuple[HasPermission, ...]:
    """Returns all permissions that tasks of the template require from a node's owner."""
    views = containers.containers_of(template)
    return tuple(dict.fromkeys(each for view in views for each in _iter_permissions(view)))


def _iter_permissions(template: TaskTemplate) -> Iterator[HasPermission]:
    security = template.security
    if template.network_mode is NetworkMode.HOST:
        yield HasPermission(PermissionKind.HOST_NETWORK)
    if security.privileged or template.host_pid or template.host_ipc:
        yield HasPermission(PermissionKind.PRIVILEGED)
    for name in map(capabilities.name, security.capabilities.add):
        if name not in capabilities.USUAL:
            yield HasPermission(PermissionKind.CAPABILITY, name)
    for device in security.devices:
        yield HasPermission(PermissionKind.DEVICE, device.path)
    for name in sorted(security.sysctls):
        if name not in sysctls.SAFE:
            yield HasPermission(PermissionKind.SYSCTL, name)
    implied = UNCONFINED if security.privileged else DEFAULT
    if security.apparmor not in ("", DEFAULT, implied):
        yield HasPermission(PermissionKind.APPARMOR, security.apparmor)
