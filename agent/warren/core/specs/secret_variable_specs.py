"""Validates secrets that are environment variables, when a service or the secret is applied.

Errors name the field and the secret, but never include the secret's content.
"""

from collections.abc import Callable, Container

from warren.core.tasks import secret_variables
from warren.model import containers
from warren.model.errors import InvalidInput
from warren.model.secrets import FileKey
from warren.model.services import ServiceSpec
from warren.state import references
from warren.state.cluster import ClusterState


def check_service(spec: ServiceSpec, read: Callable[[FileKey], bytes | None]) -> None:
    """Raises InvalidInput if a variable is set twice, or cannot hold its secret's value.

    `read` returns None for a value that is not available, which the worker then checks instead.
    """
    for container, view in containers.by_path(spec, spec.name).items():
        taken = dict.fromkeys(view.env, "env")
        for index, each in enumerate(view.secrets):
            if not each.env:
                continue
            path = f"{container}.secrets[{index}].env"
            if each.env in taken:
                raise InvalidInput(f"{each.env} is already set by {taken[each.env]}", path=path)
            taken[each.env] = f"secrets[{index}]"
            value = read(references.key_of(each))
            if value is not None and (error := secret_variables.value_error(each.env, value)):
                raise InvalidInput(f"secret {each.name} {error}", path=path)


def check_run(job: ServiceSpec, variables: Container[str]) -> None:
    """Raises InvalidInput if a secret would replace one of the variables that a run sets."""
    for each in job.secrets:
        if each.env and each.env in variables:
            raise InvalidInput(f"is already set by secret {each.name}", path=f"env.{each.env}")


def check_secret(state: ClusterState, name: str, value: bytes) -> None:
    """Raises InvalidInput if a service has a variable that cannot hold the new value."""
    for service in state.services.values():
        for each in () if service.removing else secret_variables.references_of(service.spec):
            is_affected = each.name == name and not each.version
            if is_affected and (error := secret_variables.value_error(each.env, value)):
                raise InvalidInput(f"{error} in service {service.spec.name}", path=f"{name}.value")
