"""Finds out why a connection to an etcd member fails.

gRPC reports most TLS problems only as a closed socket, so this module repeats the handshake with
Python's `ssl`, which names the cause.
"""

import socket
import ssl
from urllib.parse import urlsplit

from warren import tls
from warren.model.errors import FailedPrecondition
from warren.store.etcd.settings import EtcdSettings

_TIMEOUT = 0.3
_HTTP2_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"


def connection_problem(endpoint: str, settings: EtcdSettings) -> str:
    """Returns the reason why the endpoint cannot be used, or "" if it accepts a connection."""
    url = urlsplit(endpoint)
    try:
        with socket.create_connection((url.hostname, url.port or 0), _TIMEOUT) as plain:
            if url.scheme == "https":
                return _tls_problem(plain, url.hostname or "", settings)
    except TimeoutError:
        return "no response"
    except OSError as error:
        return (error.strerror or str(error)).lower()
    return ""


def tls_context(settings: EtcdSettings) -> ssl.SSLContext:
    """Loads the certificates. Raises FailedPrecondition if they are unusable."""
    try:
        context = ssl.create_default_context(cafile=settings.ca_file or None)
    except OSError as error:
        message = f"{settings.ca_file} does not contain a CA certificate in PEM format"
        raise FailedPrecondition(message) from error
    try:
        if settings.cert_file:
            context.load_cert_chain(settings.cert_file, settings.key_file, password="")
    except OSError as error:
        message = f"{settings.key_file} is not the unencrypted PEM key of {settings.cert_file}"
        raise FailedPrecondition(message) from error
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # gRPC does not apply these rules.
    context.set_alpn_protocols(["h2"])
    return context


def _tls_problem(plain: socket.socket, host: str, settings: EtcdSettings) -> str:
    try:
        with tls.wrap_connected(tls_context(settings), plain, server_hostname=host) as secure:
            _read_verdict(secure)
    except FailedPrecondition as error:
        return error.message
    except ssl.SSLCertVerificationError as error:
        return f"its certificate is not trusted ({error.verify_message.rstrip('.')})"
    except ssl.SSLError as error:
        if "ALERT" not in (error.reason or ""):
            return "the TLS handshake failed; check that it serves https"
        if not settings.cert_file:
            return "it requires a client certificate"
        return f"it rejects the client certificate {settings.cert_file}"
    return ""


def _read_verdict(secure: ssl.SSLSocket) -> None:
    """Reads from the server, because TLS 1.3 rejects a client only after the handshake."""
    try:
        secure.sendall(_HTTP2_PREFACE)
    finally:
        secure.recv(1)
