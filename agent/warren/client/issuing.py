"""Issues contexts for other users.

The key is generated locally, certified by the cluster, and written to a file that only its owner
can read.
"""

from collections.abc import Iterable, Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from warren.api import request_versions, warren_pb2
from warren.client import contexts, renewal
from warren.client.contexts import Context
from warren.model.accesses import Access, AccessRole
from warren.model.errors import InvalidInput, WarrenError
from warren.model.stack_settings import image_owner, stack_of

if TYPE_CHECKING:
    from warren.client.client import Client


def issue(
    client: "Client",
    user: str,
    *,
    role: AccessRole,
    valid: timedelta,
    controls: Sequence[str] = (),
    not_after: datetime | None = None,
    stacks: Sequence[str] = (),
) -> Context:
    """Issues a new credential for a user and returns it as a context."""
    from warren.pki import certificates

    key = certificates.new_key()
    request = certificates.signing_request(key, user)
    issued = client.issue_operator_certificate(
        request, user, role=role, valid=valid, controls=controls, not_after=not_after, stacks=stacks
    )
    return renewal.certified(
        cluster=issued.cluster,
        endpoints=issued.endpoints,
        ca_cert=issued.ca_certificate,
        client_cert=issued.certificate,
        client_key=key,
    )


def check(
    client: "Client",
    *,
    role: AccessRole,
    controls: Sequence[str],
    not_after: datetime | None,
    stacks: Sequence[str] = (),
) -> None:
    """Raises FailedPrecondition if the managers are too old to issue such a credential."""
    request = warren_pb2.IssueOperatorCertificateRequest(
        role=warren_pb2.AccessRole.Value(f"ACCESS_ROLE_{role.name}"),
        controls=controls,
        stacks=stacks,
    )
    if not_after is not None:
        request.not_after.FromDatetime(not_after)
    request_versions.fit(request, request_versions.supported_by(client.get_cluster()))


def objects_in(client: "Client", stacks: Sequence[str]) -> list[str]:
    """Returns the existing objects that are in these stacks, such as `service shop-web`."""
    if not stacks:
        return []
    found = {
        "service": [each.service.spec.name for each in client.list_services(summary=True)],
        "route": [each.spec.name for each in client.list_routes()],
        "secret": [each.spec.name for each in client.list_secrets()],
        "config": [each.spec.name for each in client.list_configs()],
        "volume": [each.volume.spec.name for each in client.list_volumes(usage=False)],
        "image": [name for each in client.list_pushed_images() for name in each.image.names],
    }
    return [
        f"{noun} {name}"
        for noun, names in found.items()
        for name in names
        if stack_of(image_owner(name) if noun == "image" else name, stacks)
    ]


def write(file: Path, context: Context) -> None:
    """Writes a context file atomically. Raises InvalidInput with the path if that fails."""
    write_text(file, contexts.to_text(context))


def write_text(file: Path, text: str) -> None:
    """Writes secret text atomically to a private file. Raises InvalidInput if that fails."""
    try:
        contexts.write_private(file, text)
    except OSError as error:
        raise InvalidInput(f"cannot be written: {error.strerror}", path=str(file)) from None


def access_in(file: Path, accesses: Iterable[Access]) -> Access | None:
    """Returns the credential of the context in `file`, unless it is invalid or due for renewal."""
    try:
        context = contexts.read(file)
    except WarrenError:
        return None
    if not context.renew_at:
        return None
    from warren.pki import certificates

    found = next((access for access in accesses if access.id == id_of(context)), None)
    if found is None or found.not_after == certificates.valid_until(context.client_cert):
        return found
    return found if datetime.now(UTC) < datetime.fromisoformat(context.renew_at) else None


def id_of(context: Context) -> str:
    """Returns the ID of a context's credential, or "" for a certificate that has none."""
    from warren.pki import certificates

    return certificates.subject_of(context.client_cert).access
