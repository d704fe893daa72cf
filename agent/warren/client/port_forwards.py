"""Forwards local TCP connections to the ports of a task.

Each connection is a stream of its own, with its own client, so it has its own flow control and
authorization, and names its task again. One more stream stays open to learn of a revocation.
"""

import socket
import struct
import threading
import time
from collections.abc import Callable, Mapping
from contextlib import suppress

from warren.api import warren_pb2
from warren.client.client import Client
from warren.client.commands import PIECE, RunningCommand
from warren.model.errors import (
    NotFound,
    PermissionDenied,
    Unauthenticated,
    Unsupported,
    WarrenError,
)

_RETRY_SECONDS = 1.0


class PortForwarder:
    """Forwards the connections of listening sockets to `target`, a service or a task."""

    def __init__(
        self, connect: Callable[[], Client], target: str, report: Callable[[str], None]
    ) -> None:
        """`report` gets a line when a connection fails, or goes to another task than the last."""
        self._connect = connect
        self._target = target
        self._report = report
        self._task_id = ""

    def serve(
        self, listeners: Mapping[socket.socket, int], on_ready: Callable[[str], None]
    ) -> None:
        """Forwards each listener to its remote port, until the credential or the target is gone.

        `on_ready` gets the ID of the first task. An error before that is raised at once.
        """
        with self._connect() as client:
            watch = self._open(client, 0)
            self._task_id = watch.task_id
            for listener in listeners.items():
                threading.Thread(target=self._accept, args=listener, daemon=True).start()
            on_ready(watch.task_id)
            with suppress(WarrenError):  # Opening it again tells whether the cause lasts.
                list(watch)
        while True:
            try:
                with self._connect() as client:
                    list(self._open(client, 0))
            except (PermissionDenied, Unauthenticated, NotFound):
                raise
            except WarrenError:
                time.sleep(_RETRY_SECONDS)

    def _open(self, client: Client, port: int) -> RunningCommand:
        start = warren_pb2.ExecStart(task=self._target, port=port, input=bool(port))
        try:
            return client.open_stream("PortForward", start)
        except Unsupported as error:
            raise Unsupported(f"cannot forward ports: {error.message}") from None

    def _accept(self, listener: socket.socket, port: int) -> None:
        while listener.fileno() >= 0:
            try:
                local, _ = listener.accept()
            except OSError as error:  # Most likely, there are too many open files.
                if listener.fileno() >= 0:
                    self._report(f"cannot accept a connection: {error.strerror}")
                    time.sleep(_RETRY_SECONDS)
            else:
                threading.Thread(target=self._forward, args=(local, port), daemon=True).start()

    def _forward(self, local: socket.socket, port: int) -> None:
        """Serves one connection. A failure resets it, so that partial data never looks complete."""
        with local:
            _set_reset_on_close(local, resets=True)
            try:
                with self._connect() as client:
                    _relay(local, self._remote(client, port))
            except WarrenError as error:
                self._report(f"connection to port {port} failed: {error}")
            except OSError:
                pass  # The local program has closed the connection.
            else:
                _set_reset_on_close(local, resets=False)

    def _remote(self, client: Client, port: int) -> RunningCommand:
        remote = self._open(client, port)
        before, self._task_id = self._task_id, remote.task_id
        if before != remote.task_id:
            self._report(f"now forwarding to task {remote.task_id}")
        return remote


def _relay(local: socket.socket, remote: RunningCommand) -> None:
    """Copies both directions until each has ended. Empty output is the end of the remote one."""
    aborted = threading.Event()

    def send() -> None:
        try:
            while data := local.recv(PIECE):
                if not remote.write(data):
                    return
            remote.end_input()
        except OSError:
            aborted.set()
            remote.close()

    local.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    sender = threading.Thread(target=send, daemon=True)
    sender.start()
    try:
        for part in remote:
            if part.data:
                local.sendall(part.data)
            else:
                local.shutdown(socket.SHUT_WR)
    except WarrenError:
        if aborted.is_set():
            raise ConnectionResetError from None
        raise
    finally:
        remote.close()  # From now on, the end of the input no longer reaches the task.
        with suppress(OSError):
            local.shutdown(socket.SHUT_RD)
        sender.join()


def _set_reset_on_close(local: socket.socket, *, resets: bool) -> None:
    local.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", resets, 0))
