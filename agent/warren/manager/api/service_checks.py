"""Validates a service's spec before an apply, a rollback or an abort makes it current.

A check that involves the task template belongs here or in `core/plans/services.py`, so that it
holds on each of these paths. Secrets that a locked leader cannot read are left to the worker.
"""

from functools import partial

from warren.core.plans import services
from warren.core.specs import registry_credentials, secret_variable_specs
from warren.manager.workers.task_files import SecretDecryptor
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.secrets import FileKey, FileKind
from warren.model.services import ServiceSpec
from warren.state import references
from warren.state.cluster import ClusterState


def check(
    decryptor: SecretDecryptor, state: ClusterState, before: ServiceSpec | None, after: ServiceSpec
) -> None:
    """Raises InvalidInput for an invalid spec, or FailedPrecondition for a conflict."""
    services.check(after, state)
    read = partial(decryptor.value, state)
    for container in registry_credentials.changed_pulls(before, after):
        name = container.registry_secret
        number = references.newest_number(state, FileKind.SECRET, name)
        if (value := read(FileKey(kind=FileKind.SECRET, name=name, number=number))) is not None:
            registry_credentials.check_service(container, value)
    secret_variable_specs.check_service(after, read)


def check_rollback(
    decryptor: SecretDecryptor, after: ClusterState, before: ServiceSpec, revision: int
) -> None:
    """Raises FailedPrecondition if the revision that `after` has restored is no longer valid.

    In that state, the revision counts as stored. It therefore keeps what is refused only as a new
    value, such as a plaintext registry password, or a strict service without a proxy.
    """
    try:
        check(decryptor, after, before, after.services[before.name].spec)
    except (InvalidInput, FailedPrecondition) as error:
        raise FailedPrecondition(
            f"cannot roll back to revision {revision}: {error}; change that first, or deploy a "
            "corrected spec"
        ) from error
