"""Validates registry credentials when a service or its registry secret is applied.

The API calls this on the leader, which decrypts the secret for the check. Errors name the field and
the secret, but never include the secret's content.
"""

from warren.core.specs import sidecar_specs
from warren.model import containers, registries
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.services import ServiceSpec, TaskTemplate
from warren.state import backups
from warren.state.cluster import ClusterState


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput for a plaintext password, or FailedPrecondition if the secret is missing.

    A plaintext password that an earlier version stored is kept until the service names a secret.
    """
    before = state.services.get(spec.name)
    stored = before.spec.registry_auth if before is not None else None
    if spec.registry_auth is not None and (spec.registry_auth != stored or spec.registry_secret):
        message = (
            "is no longer accepted, because it would be stored in plaintext: create a secret "
            "with the username and password, and set registry_secret to its name"
        )
        raise InvalidInput(message, path=f"{spec.name}.registry_auth")
    for path, view in containers.by_path(spec, spec.name).items():
        name = view.registry_secret
        if name and name not in state.secrets:
            raise FailedPrecondition(f"{path}.registry_secret: secret {name} not found")
        if backups.is_target(state, name):
            raise InvalidInput(f"{name} is a backup target", path=f"{path}.registry_secret")


def changed_pulls(before: ServiceSpec | None, after: ServiceSpec) -> tuple[ServiceSpec, ...]:
    """Returns the containers whose credentials must be checked, because their image or registry
    secret changed. Each has its path as `name`.
    """
    stored = containers.containers_of(before) if before is not None else ()
    known = {(view.image, view.registry_secret) for view in stored}
    views = (view for view in sidecar_specs.labeled(after) if view.registry_secret)
    return tuple(view for view in views if (view.image, view.registry_secret) not in known)


def check_service(spec: ServiceSpec, value: bytes) -> None:
    """Raises InvalidInput if the secret's value has no usable credentials for the service's
    image.
    """
    answer = registries.credentials(value, spec.image)
    if isinstance(answer, str):
        message = f"secret {spec.registry_secret} {answer}"
        raise InvalidInput(message, path=f"{spec.name}.registry_secret")


def is_in_use(state: ClusterState, container: TaskTemplate) -> bool:
    """Returns whether a service pulls from the container's registry with the same credentials."""
    credentials = container.registry_secret, container.registry_auth
    return registries.registry_of(container.image) in (
        registries.registry_of(view.image)
        for each in state.services.values()
        for view in containers.containers_of(each.spec)
        if (view.registry_secret, view.registry_auth) == credentials
    )


def check_secret(state: ClusterState, name: str, value: bytes) -> None:
    """Raises InvalidInput if a service pulls with the secret and could not use this value."""
    for service in state.services.values():
        for view in () if service.removing else containers.containers_of(service.spec):
            if view.registry_secret != name:
                continue
            answer = registries.credentials(value, view.image)
            if isinstance(answer, str):
                message = f"{answer} (service {view.name} uses it to pull its image)"
                raise InvalidInput(message, path=f"{name}.value")
