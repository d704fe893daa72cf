"""Validates a service's sidecars. `core/plans/services.py` calls this at apply time.

The keys that a sidecar has in common with a service are validated by the same code as the
service's, on the views that `labeled` returns. Each error includes the field's path.
"""

from dataclasses import replace

from warren.core.placement import architectures
from warren.model import containers
from warren.model.errors import InvalidInput
from warren.model.services import ServiceSpec
from warren.model.sidecars import RESERVED_NAMES, SIDECARS_MAX, Sidecar
from warren.model.volumes import MountKind, MountSpec


def labeled(spec: ServiceSpec) -> tuple[ServiceSpec, ...]:
    """Returns the view of each container with its path as `name`, for checks that report paths."""
    if not spec.sidecars:
        return (spec,)
    views = containers.by_path(spec, spec.name)
    return tuple(replace(view, name=path) for path, view in views.items())


def check(spec: ServiceSpec) -> None:
    """Raises InvalidInput if a sidecar is invalid, or the containers cannot run together."""
    if not spec.sidecars:
        return
    if len(spec.sidecars) > SIDECARS_MAX:
        message = f"has {len(spec.sidecars)} entries, but at most {SIDECARS_MAX} are allowed"
        raise InvalidInput(message, path=f"{spec.name}.sidecars")
    names: dict[str, int] = {}
    for index, sidecar in enumerate(spec.sidecars):
        path = f"{spec.name}.sidecars[{index}]"
        if (first := names.setdefault(sidecar.name, index)) != index:
            message = f"the name {sidecar.name} is already used by sidecars[{first}]"
            raise InvalidInput(message, path=f"{path}.name")
        _check_sidecar(sidecar, path)
    _check_shared_mounts(spec)
    _check_architectures(spec)


def _check_sidecar(sidecar: Sidecar, path: str) -> None:
    if sidecar.name in RESERVED_NAMES:
        message = f"the name {sidecar.name} is reserved for Warren: choose another one"
        raise InvalidInput(message, path=f"{path}.name")
    if sidecar.once and sidecar.health is not None:
        message = "cannot be combined with once: an init container is done when it exits with 0"
        raise InvalidInput(message, path=f"{path}.health")
    if sidecar.once and sidecar.optional:
        message = "cannot be combined with once: make the command exit with 0 to ignore its failure"
        raise InvalidInput(message, path=f"{path}.optional")
    if sidecar.timeout and not sidecar.once:
        raise InvalidInput("is only valid with once: true", path=f"{path}.timeout")
    if sidecar.health is not None and sidecar.health.port == 0:
        kind = "http" if sidecar.health.http is not None else "tcp"
        raise InvalidInput("is required in a sidecar", path=f"{path}.health.{kind}.port")
    if sidecar.security.sysctls:
        message = "apply to all containers of a task: set them in the service's security.sysctls"
        raise InvalidInput(message, path=f"{path}.security.sysctls")


def _check_shared_mounts(spec: ServiceSpec) -> None:
    """Checks that the mounts of one shared tmpfs do not disagree about its size or mode."""
    first: dict[tuple[str, str], tuple[MountSpec, str]] = {}
    for view in labeled(spec):
        for index, mount in enumerate(view.mounts):
            if mount.type is not MountKind.TMPFS or not mount.source:
                continue
            for key in (key for key in ("size", "mode") if getattr(mount, key)):
                path = f"{view.name}.mounts[{index}].{key}"
                other, other_path = first.setdefault((mount.source, key), (mount, path))
                if getattr(other, key) != getattr(mount, key):
                    message = f"differs from {other_path}, which is for the same tmpfs"
                    raise InvalidInput(message, path=path)


def _check_architectures(spec: ServiceSpec) -> None:
    if architectures.can_run_together(spec):
        return
    known = (view for view in containers.containers_of(spec) if view.architectures)
    listed = "; ".join(f"{view.image}: {', '.join(view.architectures)}" for view in known)
    message = f"the images have no CPU architecture in common ({listed})"
    raise InvalidInput(message, path=f"{spec.name}.sidecars")
