"""Renews the client certificate of a context automatically.

A certificate is renewed when it is used in the last third of its lifetime, or when the cluster's CA
or managers have changed: when the client is closed, and before it opens a stream, which would end
with the credential. The context file stores the renewal time, so the certificate is not parsed
before then. Errors are ignored and the next use tries again, because the certificate is still valid
for a while.

The credential of a sign-in is never renewed. `refresh_session` replaces it with that of a new one.
"""

from contextlib import suppress
from datetime import UTC, datetime
from typing import Protocol

from warren.api import context_fingerprint
from warren.client import connection, contexts
from warren.client.answers import OperatorCertificate
from warren.client.connection import Connection
from warren.client.contexts import Context
from warren.model.errors import Unauthenticated, WarrenError
from warren.model.services import Secret


class _RenewableClient(Protocol):
    """The part of `Client` that renewal uses."""

    connection: Connection
    mark: str

    def renew_access(self, csr: str) -> OperatorCertificate: ...

    def go_on_with(self, connection: Connection) -> None: ...


def due(certificate: str) -> str:
    """Returns the `renew_at` value for a certificate, or "" if it has no credential record."""
    from warren.pki import certificates

    is_renewable = certificates.subject_of(certificate).access
    return certificates.renew_at(certificate).isoformat() if is_renewable else ""


def certified(
    *, cluster: str, endpoints: tuple[str, ...], ca_cert: str, client_cert: str, client_key: str
) -> Context:
    """Builds the context for a newly issued certificate, including when to renew it."""
    return Context(
        cluster=cluster,
        endpoints=endpoints,
        ca_cert=ca_cert,
        client_cert=client_cert,
        client_key=client_key,
        renew_at=due(client_cert),
        mark=context_fingerprint.fingerprint(ca_cert, endpoints),
    )


def is_renewable(client: _RenewableClient) -> bool:
    """Returns True if the client uses a renewable context, or the Unix socket as root."""
    if client.connection.credentials is None:
        return True
    with suppress(WarrenError):
        name = client.connection.context
        return bool(name and contexts.load(name).renew_at)
    return False


def refresh_session(client: _RenewableClient, *, is_idle: bool) -> None:
    """Switches to the credential of the newest sign-in when it is time. A job may sign in here."""
    session, name = client.connection.session, client.connection.context
    if session and session.is_outdated(is_idle=is_idle):
        client.go_on_with(connection.resolve(connection.ConnectionOptions(context=name)))


def with_advice(client: _RenewableClient, error: WarrenError) -> WarrenError:
    """Adds what to do next to a manager's report that the credential of a sign-in has ended."""
    has_ended = isinstance(error, Unauthenticated) or error.message.endswith(" was revoked")
    if has_ended and (session := client.connection.session):
        return type(error)(f"{error}; {session.advice}")
    return error


def replace_if_expired(client: _RenewableClient) -> None:
    """Switches from an expired certificate to the one that its context has by now.

    Raises Unauthenticated if there is no other one, since no retry could succeed.
    """
    from warren.pki import certificates

    old = new = client.connection
    if old.session:  # The next call runs `refresh_session`.
        return
    try:
        ends = old.credentials and certificates.valid_until(old.credentials.client_cert)
    except ValueError:  # The caller's own error explains a certificate that cannot be parsed.
        return
    if not ends or datetime.now(UTC) < ends:
        return
    if old.context:
        with suppress(WarrenError):
            new = connection.resolve(connection.ConnectionOptions(context=old.context))
    if new.credentials == old.credentials:
        raise Unauthenticated(f"the client certificate ({old.source}) has expired")
    client.go_on_with(new)


def renew(client: _RenewableClient, now: datetime | None = None) -> bool:
    """Renews the certificate of the client's context if it is due. Returns True if it did."""
    name = client.connection.context
    with suppress(WarrenError, OSError, ValueError):
        context = contexts.load(name) if name else None
        if context is None or not context.renew_at:
            return False
        is_due = datetime.fromisoformat(context.renew_at) <= (now or datetime.now(UTC))
        if not is_due and client.mark in ("", context.mark):
            return False
        from warren.pki import certificates

        key = Secret(context.client_key)
        renewed = client.renew_access(certificates.signing_request(key, name))
        after = certified(
            cluster=context.cluster,
            endpoints=renewed.endpoints,
            ca_cert=renewed.ca_certificate,
            client_cert=renewed.certificate,
            client_key=context.client_key,
        )
        contexts.save(name, after)
        client.go_on_with(connection.resolve(connection.ConnectionOptions(context=name)))
        return True
    return False
