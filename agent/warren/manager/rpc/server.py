"""The manager's listeners: the API (mutual TLS), the join port (TLS), and root's Unix socket.

All three serve all methods. Permissions depend on the caller's identity
(`manager/rpc/authorizer.py`), which only a certificate or the socket establishes. The join port has
a gRPC server of its own, because anyone can reach it, and gRPC receives an entire message before
the caller is checked.
"""

import asyncio
import logging
import os

import grpc

from warren.api import channels
from warren.manager.context import ManagerContext
from warren.manager.rpc.router import Router
from warren.manager.rpc.tls_credentials import CredentialFiles
from warren.model.errors import FailedPrecondition

logger = logging.getLogger(__name__)

STOP_GRACE = 0.5
JOIN_BYTES_MAX = 64 * 2**10
JOIN_CALLS_MAX = 16
"""The maximum number of concurrent calls on one connection to the join port."""


class RpcServer:
    """Serves gRPC between `start` and `stop`."""

    def __init__(self, context: ManagerContext, router: Router) -> None:
        self._context = context
        self._server = grpc.aio.server(options=channels.server_options())
        self._join_server = grpc.aio.server(options=_join_options())
        for server in (self._server, self._join_server):
            server.add_generic_rpc_handlers((router,))

    async def start(self, credentials: CredentialFiles) -> None:
        """Starts listening. Raises FailedPrecondition if an address cannot be bound."""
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
                raise FailedPrecondition(
                    f"cannot listen on {address}; check whether it is in use"
                ) from error
        await self._server.start()
        await self._join_server.start()

    async def stop(self) -> None:
        """Stops listening, and gives calls in progress 0.5 s to finish."""
        await asyncio.gather(self._server.stop(STOP_GRACE), self._join_server.stop(STOP_GRACE))
        self._context.config.socket_path.unlink(missing_ok=True)

    def _listen_socket(self) -> None:
        """Creates the Unix socket, with mode 0600 from the start."""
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
        "grpc.http2.lookahead_bytes": JOIN_BYTES_MAX,
        "grpc.max_concurrent_streams": JOIN_CALLS_MAX,
    }
    return tuple({**dict(channels.server_options()), **limits}.items())
