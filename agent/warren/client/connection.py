"""Chooses the endpoints and credentials for both the CLI and the Ansible modules.

The order of precedence is:

1. Endpoints that the caller passes.
2. A context that the caller names.
3. `WARREN_ENDPOINTS`, with the files `WARREN_CA_CERT`, `WARREN_CLIENT_CERT`, `WARREN_CLIENT_KEY`.
4. `WARREN_CONTEXT`.
5. The current context.
6. The Unix socket on a manager, which requires root.

If a named context does not exist, the environment is used instead, provided that it points to the
cluster of that name. An AWX job has a credential but no home directory.

For a context without a key, the credential comes from a sign-in, which a job makes on first use.
"""

import os
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING

from warren.client import contexts
from warren.model.errors import InvalidInput, NotFound

if TYPE_CHECKING:
    from warren.client.login.sessions import Session

SOCKET = Path("/run/warren/warren.sock")
DEFAULT_PORT = 7443


@dataclass(frozen=True, slots=True, kw_only=True)
class Credentials:
    """The credentials for mutual TLS, in PEM format."""

    ca_cert: str
    client_cert: str
    client_key: str = field(repr=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class Connection:
    """The managers to try, in order. Without credentials, all endpoints are Unix sockets."""

    endpoints: tuple[str, ...]
    """The endpoints, each as `host:port` or `unix:///path`."""
    credentials: Credentials | None
    source: str
    """The source of these settings, for use in messages, such as `context demo`."""
    context: str = ""
    """The name of the context that these settings come from, if any."""
    session: "Session | None" = field(default=None, compare=False)
    """The sign-in that the credentials come from, if the context has no key."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ConnectionOptions:
    """The connection options that the caller passed. Certificates and keys are PEM file paths."""

    endpoints: Sequence[str] = ()
    ca_cert: str = ""
    client_cert: str = ""
    client_key: str = ""
    context: str = ""


def resolve(wanted: ConnectionOptions) -> Connection:
    """Returns the connection for these options. Raises InvalidInput if something is missing."""
    if wanted.endpoints:
        return _from_endpoints(wanted, "the given endpoints")
    if wanted.context:
        return _from_named_context(wanted.context)
    if connection := _from_environment(wanted):
        return connection
    if name := contexts.current():
        return _from_context(name)
    return _unix_socket()


def environment_of(cluster: str) -> Connection | None:
    """Returns the connection from the environment if it points to the named cluster."""
    try:
        connection = _from_environment(ConnectionOptions())
    except (InvalidInput, NotFound):
        return None
    if connection is None or connection.credentials is None:
        return None
    return connection if _is_ca_of(cluster, connection.credentials.ca_cert) else None


def normalise_endpoint(text: str) -> str:
    """Returns `host:port`, adding the default port if needed. `unix:` endpoints are unchanged."""
    text = text.strip()
    if text.startswith("unix:"):
        return text
    match = re.fullmatch(r"(\[[0-9A-Fa-f:.]+\]|[^\s:/\[\]]+)(?::(\d{1,5}))?", text)
    if not match or not 0 < int(match[2] or DEFAULT_PORT) < 65536:
        raise InvalidInput(f"{text!r} is not an endpoint: use host:port or unix:///path")
    return f"{match[1]}:{match[2] or DEFAULT_PORT}"


def _from_named_context(context: str) -> Connection:
    try:
        return _from_context(context)
    except (InvalidInput, NotFound):
        if connection := environment_of(context):
            return connection
        raise


def _from_environment(wanted: ConnectionOptions) -> Connection | None:
    if endpoints := os.environ.get("WARREN_ENDPOINTS"):
        return _from_endpoints(_with_endpoints(wanted, endpoints), "WARREN_ENDPOINTS")
    if name := os.environ.get("WARREN_CONTEXT"):
        return _from_context(name)
    return None


def _is_ca_of(cluster: str, certificate: str) -> bool:
    """Checks the certificate's common name against the one that `pki/certificates.py` gives a
    CA.
    """
    from cryptography import x509

    try:
        subject = x509.load_pem_x509_certificate(certificate.encode()).subject
    except ValueError:
        return False
    names = subject.get_attributes_for_oid(x509.NameOID.COMMON_NAME)
    return [name.value for name in names] == [f"{cluster[:60]} CA"]


def _with_endpoints(wanted: ConnectionOptions, endpoints: str) -> ConnectionOptions:
    return ConnectionOptions(
        endpoints=[part for part in re.split(r"[,\s]+", endpoints) if part],
        ca_cert=wanted.ca_cert,
        client_cert=wanted.client_cert,
        client_key=wanted.client_key,
    )


def _from_endpoints(wanted: ConnectionOptions, source: str) -> Connection:
    endpoints = tuple(normalise_endpoint(endpoint) for endpoint in wanted.endpoints)
    if all(endpoint.startswith("unix:") for endpoint in endpoints):
        return Connection(endpoints=endpoints, credentials=None, source=source)
    credentials = Credentials(
        ca_cert=_read_pem(wanted.ca_cert, "ca_cert"),
        client_cert=_read_pem(wanted.client_cert, "client_cert"),
        client_key=_read_pem(wanted.client_key, "client_key"),
    )
    return Connection(endpoints=endpoints, credentials=credentials, source=source)


def _read_pem(path: str, option: str) -> str:
    variable = f"WARREN_{option.upper()}"
    path = path or os.environ.get(variable, "")
    if not path:
        raise InvalidInput(
            f"is required with endpoints: specify a PEM file or set {variable}", path=option
        )
    try:
        return Path(path).expanduser().read_text()
    except (OSError, UnicodeDecodeError) as error:
        reason = error.strerror if isinstance(error, OSError) else "not a PEM file"
        raise InvalidInput(f"cannot read {path}: {reason}", path=option) from None


def _from_context(name: str) -> Connection:
    context = contexts.load(name)
    endpoints = tuple(normalise_endpoint(endpoint) for endpoint in context.endpoints)
    certificate, key, session = context.client_cert, context.client_key, None
    if not key:
        from warren.client.login import sessions

        session = sessions.resume(name, context)
        certificate, key = session.credential.certificate, session.credential.key
    return Connection(
        endpoints=endpoints,
        credentials=Credentials(ca_cert=context.ca_cert, client_cert=certificate, client_key=key),
        source=f"context {name}",
        context=name,
        session=session,
    )


def _unix_socket() -> Connection:
    if not SOCKET.exists():
        raise InvalidInput(
            "no cluster is configured: specify endpoints or a context, set WARREN_ENDPOINTS or "
            "WARREN_CONTEXT, or run this as root on a manager"
        )
    if not os.access(SOCKET, os.W_OK):
        raise InvalidInput(f"only root can use {SOCKET}: run this as root, or specify a context")
    return Connection(endpoints=(f"unix://{SOCKET}",), credentials=None, source=str(SOCKET))


# These names were released and remain as aliases.
Wanted = ConnectionOptions
