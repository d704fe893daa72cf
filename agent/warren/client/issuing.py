"""Issues contexts for other users.

The key is generated locally, certified by the cluster, and written to a file that only its owner
can read.
"""

from collections.abc import Iterable, Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import TYPE_CHECKING

from warren.client import contexts, renewal
from warren.client.contexts import Context
from warren.model.accesses import Access, AccessRole
from warren.model.errors import InvalidInput, WarrenError

if TYPE_CHECKING:
    from warren.client.client import Client


def issue(
    client: "Client", user: str, *, role: AccessRole, valid: timedelta, controls: Sequence[str] = ()
) -> Context:
    """Issues a new credential for a user and returns it as a context."""
    from warren.pki import certificates

    key = certificates.new_key()
    request = certificates.signing_request(key, user)
    issued = client.issue_operator_certificate(
        request, user, role=role, valid=valid, controls=controls
    )
    return renewal.certified(
        cluster=issued.cluster,
        endpoints=issued.endpoints,
        ca_cert=issued.ca_certificate,
        client_cert=issued.certificate,
        client_key=key,
    )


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
    if not context.renew_at or datetime.now(UTC) >= datetime.fromisoformat(context.renew_at):
        return None
    from warren.pki import certificates

    wanted = certificates.subject_of(context.client_cert).access
    return next((access for access in accesses if access.id == wanted), None)
