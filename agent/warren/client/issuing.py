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
) -> Context:
    """Issues a new credential for a user and returns it as a context."""
    from warren.pki import certificates

    key = certificates.new_key()
    request = certificates.signing_request(key, user)
    issued = client.issue_operator_certificate(
        request, user, role=role, valid=valid, controls=controls, not_after=not_after
    )
    return renewal.certified(
        cluster=issued.cluster,
        endpoints=issued.endpoints,
        ca_cert=issued.ca_certificate,
        client_cert=issued.certificate,
        client_key=key,
    )


def check(
    client: "Client", *, role: AccessRole, controls: Sequence[str], not_after: datetime | None
) -> None:
    """Raises FailedPrecondition if the managers are too old to issue such a credential."""
    request = warren_pb2.IssueOperatorCertificateRequest(
        role=warren_pb2.AccessRole.Value(f"ACCESS_ROLE_{role.name}"), controls=controls
    )
    if not_after is not None:
        request.not_after.FromDatetime(not_after)
    request_versions.fit(request, request_versions.supported_by(client.get_cluster()))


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
