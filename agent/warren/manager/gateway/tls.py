"""The gateway's TLS layer, between a TCP connection and the HTTP protocol.

It uses pyOpenSSL, because Python's `ssl` module can neither name a CA in the certificate request
nor finish a handshake with a client whose certificate it does not trust. Such a client may still
have a token, so its certificate is ignored: the application never sees it.
"""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import serialization
from OpenSSL import SSL, crypto

from warren.manager.gateway.connections import AnonymousConnections, ReadQueue
from warren.model.errors import FailedPrecondition

HANDSHAKE_TIMEOUT = 10.0
CLOSE_TIMEOUT = 30.0
"""The seconds in which a client must read the last response and close its end."""
_RECORD_BYTES = 16 * 2**10
_SMALL_RECORD_BYTES = 2 * 2**10
_LARGE_WRITE_BYTES = 64 * 2**10
"""Smaller writes use small records, because a connection's buffer never shrinks."""
_CIPHERS = b"@SECLEVEL=2:ECDH+AESGCM:ECDH+CHACHA20:ECDH+AES:!aNULL:!SHA1:!AESCCM"
"""The default of Python's `ssl` module for TLS 1.2."""


def context_with_files(ca_certificates: str, certificate: str, key: str) -> SSL.Context:
    """Serves the certificate in these files. Raises FailedPrecondition if they do not match."""
    context = _context(ca_certificates)
    try:
        context.use_certificate_chain_file(certificate)
        context.use_privatekey_file(key)
        context.check_privatekey()
    except SSL.Error as error:
        message = (
            f"{certificate} and {key} are not a valid certificate and matching key: "
            f"{error.args[0][0][2]}"
        )
        raise FailedPrecondition(message) from error
    return context


def context_with_pem(ca_certificates: str, certificate: str, key: str) -> SSL.Context:
    """Serves a certificate that exists only in memory."""
    context = _context(ca_certificates)
    private_key: Any = serialization.load_pem_private_key(key.encode(), password=None)
    context.use_certificate(x509.load_pem_x509_certificate(certificate.encode()))
    context.use_privatekey(private_key)
    return context


def _context(ca_certificates: str) -> SSL.Context:
    context = SSL.Context(SSL.TLS_SERVER_METHOD)
    context.set_min_proto_version(SSL.TLS1_2_VERSION)
    context.set_cipher_list(_CIPHERS)
    # Most connections are idle, and their two record buffers would take 33 KiB each.
    context.set_mode(SSL.MODE_RELEASE_BUFFERS)
    context.set_alpn_select_callback(_select_protocol)
    # A resumed session skips verification, so its client would lose its certificate.
    context.set_session_cache_mode(SSL.SESS_CACHE_OFF)
    context.set_options(
        SSL.OP_NO_TICKET | SSL.OP_NO_RENEGOTIATION | SSL.OP_CIPHER_SERVER_PREFERENCE
    )
    # The cluster has no intermediate CAs, and a long foreign chain would only cost CPU time.
    context.set_verify_depth(1)
    store = context.get_cert_store()
    assert store is not None
    for certificate in x509.load_pem_x509_certificates(ca_certificates.encode()):
        store.add_cert(crypto.X509.from_cryptography(certificate))
        context.add_client_ca(certificate)
    return context


def _select_protocol(_: SSL.Connection, offered: list[bytes]) -> Any:
    return b"http/1.1" if b"http/1.1" in offered else SSL.NO_OVERLAPPING_PROTOCOLS


class TlsConnection(asyncio.BufferedProtocol, asyncio.Transport):
    """The protocol of one TCP connection, and the transport of the HTTP protocol above it."""

    def __init__(
        self,
        context: SSL.Context,
        make_http: Callable[[], asyncio.Protocol],
        reads: ReadQueue,
        anonymous: AnonymousConnections,
    ) -> None:
        super().__init__()
        self._make_http = make_http
        self._reads = reads
        self._anonymous = anonymous
        self._tls = SSL.Connection(context)
        self._tls.set_verify(SSL.VERIFY_PEER, self._record_check)
        self._tls.set_accept_state()
        self._checks: list[bool] = []
        self._http: asyncio.Protocol | None = None
        self._deadline: asyncio.TimerHandle | None = None
        self._is_queued = self._is_paused = self._is_closing = False

    @property
    def certificate(self) -> bytes:
        """The client's certificate as DER if it passed every check, and empty otherwise."""
        found = self._tls.get_peer_certificate(as_cryptography=True) if self._is_trusted() else None
        return found.public_bytes(serialization.Encoding.DER) if found is not None else b""

    @property
    def has_untrusted_certificate(self) -> bool:
        """True if the client sent a certificate that has expired or that the cluster did not
        sign.
        """
        return not all(self._checks)

    def mark_authenticated(self) -> None:
        """Exempts the connection from the limit on anonymous connections."""
        self._anonymous.discard(self._address, self)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self._tcp: Any = transport
        # A client that has already disconnected has no address.
        self._address: str = (transport.get_extra_info("peername") or ("",))[0]
        self._set_deadline(HANDSHAKE_TIMEOUT)
        self._anonymous.add(self._address, self)

    def get_buffer(self, _sizehint: int) -> memoryview:
        return self._reads.buffer

    def buffer_updated(self, nbytes: int) -> None:
        if self._is_closing:
            return
        self._tls.bio_write(self._reads.buffer[:nbytes])
        self._is_queued = True
        self._update_reading()
        self._reads.add(self._process)

    def eof_received(self) -> None:
        self.close()

    def connection_lost(self, exc: Exception | None) -> None:
        self._is_closing = True
        self._set_deadline(None)
        self._anonymous.discard(self._address, self)
        if self._http is not None:
            self._http.connection_lost(exc)
        # These refer back to this object, and would keep its buffers until a garbage collection.
        del self._tls
        self._http = None

    def pause_writing(self) -> None:
        if self._http is not None:
            self._http.pause_writing()

    def resume_writing(self) -> None:
        if self._http is not None:
            self._http.resume_writing()

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        """Returns transport details. uvicorn uses `sslcontext` to distinguish HTTPS from HTTP."""
        if name == "sslcontext":
            return self._tls.get_context()
        return self._tcp.get_extra_info(name, default)

    def write(self, data: bytes | bytearray | memoryview) -> None:
        view, records = memoryview(data), []
        size = _RECORD_BYTES if len(view) > _LARGE_WRITE_BYTES else _SMALL_RECORD_BYTES
        while view and not self.is_closing():
            view = view[self._tls.send(view[:size]) :]
            records.append(self._tls.bio_read(2 * _RECORD_BYTES))
        if records:
            self._tcp.write(b"".join(records))

    def pause_reading(self) -> None:
        self._is_paused = True
        self._update_reading()

    def resume_reading(self) -> None:
        self._is_paused = False
        self._update_reading()

    def is_closing(self) -> bool:
        return self._is_closing or self._tcp.is_closing()

    def close(self) -> None:
        """Discards further input until the client closes too.

        Closing the socket immediately would reset a client that is still sending a rejected body,
        and it would not see the response.
        """
        if self.is_closing():
            return
        self._is_closing = True
        with suppress(SSL.Error):  # The handshake may be incomplete.
            self._tls.shutdown()
        self._flush()
        with suppress(OSError):  # The client may have reset the connection.
            self._tcp.write_eof()
        self._set_deadline(CLOSE_TIMEOUT)
        self._update_reading()

    def close_idle(self) -> None:
        """Closes without waiting for the client, which may not notice for minutes."""
        self.close()
        self._tcp.close()

    def abort(self) -> None:
        self._tcp.abort()

    def _record_check(
        self, _connection: SSL.Connection, _certificate: object, _error: int, _depth: int, ok: int
    ) -> bool:
        self._checks.append(bool(ok))
        return True

    def _is_trusted(self) -> bool:
        return bool(self._checks) and all(self._checks)

    def _process(self) -> None:
        self._is_queued = False
        try:
            if not self.is_closing():
                self._receive()
        except SSL.WantReadError:
            self._flush()
        except SSL.Error:  # The client has closed the connection, or does not speak TLS.
            self.close()
        finally:
            self._update_reading()

    def _receive(self) -> None:
        if self._http is None:
            self._tls.do_handshake()
            self._set_deadline(None)
            self._http = self._make_http()
            self._http.connection_made(self)
        while not self.is_closing():
            self._http.data_received(self._tls.recv(_RECORD_BYTES))

    def _flush(self) -> None:
        with suppress(SSL.WantReadError):
            while not self._tcp.is_closing():
                self._tcp.write(self._tls.bio_read(2 * _RECORD_BYTES))

    def _update_reading(self) -> None:
        if self._is_closing or not (self._is_queued or self._is_paused):
            self._tcp.resume_reading()
        else:
            self._tcp.pause_reading()

    def _set_deadline(self, seconds: float | None) -> None:
        if self._deadline is not None:
            self._deadline.cancel()
        loop = asyncio.get_running_loop()
        self._deadline = None if seconds is None else loop.call_later(seconds, self.abort)
