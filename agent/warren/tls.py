"""Creates TLS contexts and sockets that behave the same on every supported Python version."""

import errno
import os
import socket
import ssl
from typing import Any


def client_context(*, system_cas: bool) -> ssl.SSLContext:
    """Returns a verifying context for servers outside the cluster. The caller adds the user's CAs.

    Python must accept the same CAs as containerd, Docker and curl, and `ssl.create_default_context`
    does not. From Python 3.13 on, it rejects a CA without the key usage extension, which is what
    `openssl req -x509` creates. Before 3.13, it does not accept an intermediate as a trust anchor.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.verify_flags |= ssl.VERIFY_X509_PARTIAL_CHAIN
    if system_cas:
        context.load_default_certs()
    return context


def accept_common_cas() -> None:
    """Makes every context of this process accept a CA without the key usage extension.

    It is for a child process whose libraries create their own contexts, and offer no option.
    """
    flags: Any = ssl.SSLContext.verify_flags

    def set_flags(context: ssl.SSLContext, value: int) -> None:
        flags.fset(context, value & ~ssl.VERIFY_X509_STRICT)

    ssl.SSLContext.verify_flags = flags.setter(set_flags)


def wrap_connected(context: ssl.SSLContext, sock: socket.socket, **options: Any) -> ssl.SSLSocket:
    """Starts TLS on a connected socket, as `context.wrap_socket` does.

    If the peer has already reset the connection, this function closes the socket and raises
    ConnectionResetError. The `wrap_socket` of Debian 12's Python 3.11 leaves the descriptor open,
    in an object that the caller never receives.
    """
    context.sslsocket_class = _ConnectedSocket
    return context.wrap_socket(sock, **options)


class _ConnectedSocket(ssl.SSLSocket):
    """A socket that closes itself if it has no peer, which `wrap_socket` checks first."""

    def getpeername(self) -> Any:
        try:
            return super().getpeername()
        except OSError as error:
            self.close()
            raise ConnectionResetError(errno.ECONNRESET, os.strerror(errno.ECONNRESET)) from error
