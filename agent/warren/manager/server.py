"""The manager's listeners: API (mutual TLS), joining (TLS), and root's unix socket.

All three serve all methods; what a caller may do depends on who it is (`gate.py`), and only a
certificate or the socket makes it someone. The join port has a gRPC server of its own, because
anybody can reach it, and gRPC receives a whole message before the caller is checked.
"""

import asyncio
import logging
import os

import grpc

from warren.api import channels
from warren.manager.cluster import ManagerContext
from warren.manager.credentials import CredentialFiles
from warren.manager.rpc import Router
from warren.model.errors import FailedPrecondition

logger = logging.getLogger(__name__)

STOP_GRACE = 0.5
JOIN_BYTES_MAX = 64 * 2**10
JOIN_CALLS_MAX = 16
"""Concurrent calls on one connection to the join port."""


class Server:
    """Listens from `start` to `stop`."""

    def __init__(self, context: ManagerContext, router: Router) -> None:
        self._context = context
        self._server = grpc.aio.server(options=channels.server_options())
        self._join_server = grpc.aio.server(options=_join_options())
        for server in (self._server, self._join_server):
            server.add_generic_rpc_handlers((router,))

    async def start(self, credentials: CredentialFiles) -> None:
        """FailedPrecondition names the address that cannot be had."""
        config, membership = self._context.config, self._context.membership
        self._listen_socket()
        for server, port, requires_client in (
            (self._server, membership.api_port, True),
            (self._join_server, membership.join_port, False),
        ):
            address = f"{config.listen_address}:{port}"
            tls = credentials.server(requires_client=requires_client)
            try:
                server.add_secure_port(address, tls)
            except RuntimeError as error:
                raise FailedPrecondition(f"cannot listen on {address}: in use?") from error
        await self._server.start()
        await self._join_server.start()

    async def stop(self) -> None:
        """Calls under way get half a second."""
        await asyncio.gather(self._server.stop(STOP_GRACE), self._join_server.stop(STOP_GRACE))
        self._context.config.socket_path.unlink(missing_ok=True)

    def _listen_socket(self) -> None:
        """Mode 0600 from its first moment on."""
        path = self._context.config.socket_path
        path.parent.mkdir(mode=0o755, parents=True, exist_ok=True)
        before = os.umask(0o177)
        try:
            self._server.add_insecure_port(f"unix:{path}")
        except RuntimeError as error:
            raise FailedPrecondition(f"cannot listen on {path}") from error
        finally:
            os.umask(before)


def _join_options() -> channels.Options:
    limits = {
        "grpc.max_receive_message_length": JOIN_BYTES_MAX,
        "grpc.max_concurrent_streams": JOIN_CALLS_MAX,
    }
    return tuple({**dict(channels.server_options()), **limits}.items())
