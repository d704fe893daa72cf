"""Finds what a spec uses beyond its stack and what the stack was granted.

Each function yields actions that complete the sentence "... cannot", such as `use secret pay-db in
shop-web`. `allow_from` and `depends_on` may name anything, because they affect only the service.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from warren.core.placement import permissions
from warren.core.rollouts import hooks
from warren.model import containers, port_spans, stack_settings
from warren.model.backups import BackupPolicy
from warren.model.constraints import PortRange
from warren.model.pushed_images import pushed_repository
from warren.model.rollouts import UpdatePolicy
from warren.model.routes import NamedRoute, Route
from warren.model.secrets import ConfigSpec, SecretSpec
from warren.model.security import DEFAULT
from warren.model.services import Priority, ServiceSpec, TaskTemplate
from warren.model.stack_settings import StackSettings, image_owner, stack_of
from warren.model.volumes import LOCAL, MountKind, VolumeSpec
from warren.state import references, routes

_PRIORITIES = tuple(Priority)


@dataclass(frozen=True, slots=True)
class Grants:
    """Checks the objects of one stack."""

    stack: str
    configured: Mapping[str, StackSettings]

    @property
    def _settings(self) -> StackSettings:
        return self.configured[self.stack]

    def of_spec(self, spec: object) -> Iterator[str]:
        """Yields what a spec of any kind needs in excess."""
        match spec:
            case ServiceSpec():
                yield from self._of_service(spec)
            case NamedRoute():
                yield from self.own("service", spec.service)
                yield from self._of_route(spec)
            case VolumeSpec():
                if spec.driver not in (LOCAL, *self._settings.volume_drivers):
                    yield f"use the volume driver {spec.driver}, which is not in volume_drivers"
                yield from self._of_backup(spec.backup)
            case SecretSpec() | ConfigSpec() if spec.export_to or spec.from_:
                yield "exchange data with a peered cluster"

    def of_template(self, template: TaskTemplate) -> Iterator[str]:
        """Yields what the tasks with this template need in excess."""
        for permission in permissions.required_permissions(template):
            yield f"use a privilege that needs {permission.kind.value} {permission.name}".rstrip()
        if template.oom_score_adj < 0:
            yield "use a negative oom_score_adj"
        for container in containers.containers_of(template):
            yield from self._of_container(container)
        for name in references.pull_secrets(template):
            yield from self.usable("secret", name)
        # The scheduler also keeps the other service away from this one.
        for name in (*template.placement.with_, *template.placement.apart_from):
            yield from self.usable("service", name)
        if template.one_off is not None:
            for name in (template.one_off.service, *template.one_off.peers):
                yield from self.own("service", name)

    def own(self, noun: str, name: str) -> Iterator[str]:
        """Yields an action unless the name is empty or in the stack."""
        if name and not stack_of(name, {self.stack}):
            yield f"use {noun} {name}, which is not in the stack {self.stack}"

    def usable(self, noun: str, name: str) -> Iterator[str]:
        """Yields an action unless the name is empty, in the stack, or shared with it."""
        shared: tuple[str, ...] = getattr(self._settings.shared, f"{noun}s")
        if noun == "image":
            shared, name = tuple(map(pushed_repository, shared)), pushed_repository(name)
        first = image_owner(name) if noun == "image" else name
        if name and name not in shared and not stack_of(first, {self.stack}):
            what = f"{noun.replace('_', ' ')} {name}"
            yield f"use {what}, which is not in the stack {self.stack} or shared with it"

    def _of_service(self, spec: ServiceSpec) -> Iterator[str]:
        yield from self.of_template(spec)
        for route in spec.routes:
            yield from self._of_route(route)
        for span in port_spans.of_service(spec).values():
            if not self._grants_ports(span.first, span.last):
                granted = ", ".join(self._settings.published_ports) or "none"
                yield f"publish port {span}; the stack's published_ports are {granted}"
        if _PRIORITIES.index(spec.priority) > _PRIORITIES.index(self._settings.max_priority):
            highest = self._settings.max_priority.value
            yield f"use priority {spec.priority.value}; the stack's max_priority is {highest}"
        if spec.export_to:
            yield "export a service to a peered cluster"
        yield from self._of_backup(spec.slot_backup)

    def _of_container(self, container: TaskTemplate) -> Iterator[str]:
        if container.security.seccomp not in ("", DEFAULT):
            yield f"use the seccomp profile {container.security.seccomp}"
        if container.pushed:
            yield from self.usable("image", container.image)
        for secret in container.secrets:
            yield from self.usable("secret", secret.name)
        for config in container.configs:
            yield from self.usable("config", config.name)
        for mount in container.mounts:
            if mount.type is MountKind.BIND:
                yield f"mount the node's path {mount.source}"
            elif mount.type is MountKind.VOLUME:
                yield from (self.own if mount.per_slot else self.usable)("volume", mount.source)

    def _of_route(self, route: Route) -> Iterator[str]:
        holders = stack_settings.holders_of_host(route.host, self.configured)
        if self.stack not in holders:
            granted = ", ".join(self._settings.hosts) or "none"
            why = f"it is granted to {min(holders)}" if holders else f"its hosts are {granted}"
            yield f"route the host {route.host} to the stack {self.stack}; {why}"
        if route.default_certificate:
            yield "set default_certificate"
        if route.tls_export_to or route.tls_from:
            yield "exchange a certificate with a peered cluster"
        for name in routes.secrets_of(route):
            yield from self.usable("secret", name)
        if route.forward_auth is not None:
            yield from self.usable("service", route.forward_auth.service)

    def _of_backup(self, policy: BackupPolicy | None) -> Iterator[str]:
        if policy is not None:
            yield from self.usable("backup_target", policy.target)
            yield from self.own("volume", policy.copy_of)

    def _grants_ports(self, first: int, last: int) -> bool:
        granted = map(PortRange.parse, self._settings.published_ports)
        for ports in sorted(granted, key=lambda each: each.start):
            first = ports.stop if first in ports else first
        return first > last


def jobs_of(spec: object, override: UpdatePolicy | None) -> Iterator[str]:
    """Yields the jobs that run with a service's image, or with a volume's data."""
    backup = None
    if isinstance(spec, ServiceSpec):
        backup = spec.slot_backup
        for policy in filter(None, (spec.update, override)):
            yield from hooks.jobs(policy)
    elif isinstance(spec, VolumeSpec):
        backup = spec.backup
    if backup is not None:
        yield from filter(
            None, (backup.before.job if backup.before else "", backup.restore_test.job)
        )
