"""Runs what controllers and custom schedulers share: the lease, the signals and the connections.

The user's function runs in the calling thread. The lease is renewed in another one, so that a slow
function does not lose it. A `Client` belongs to one thread, so each thread has its own.

The local expiry time only keeps a copy from starting work. What keeps a paused copy from changing
the cluster is the claim that it sends with each write, which the log checks.
"""

import hashlib
import logging
import os
import signal
import socket
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from datetime import timedelta
from typing import Any

from warren.client import Client, connection, renewal
from warren.model.errors import DeadlineExceeded, FailedPrecondition, Unavailable, WarrenError
from warren.model.leases import LeaseClaim
from warren.state import leases

logger = logging.getLogger("warren.sdk")

LEASE_VALID = timedelta(seconds=15)
RENEW_SECONDS = 5.0
RETRY_SECONDS = 1.0
"""The delay between attempts to take the lease, or to reach a manager."""
POLL_SECONDS = 0.1
"""The longest wait of the calling thread before it looks for a signal or a change of the lease."""
UNREACHABLE = (Unavailable, DeadlineExceeded)
"""The errors that a leader change or a lost manager causes."""
_NAME_MAX = 63
_JOIN_SECONDS = 5.0


def lease_name(prefix: str, name: str) -> str:
    """Returns a name such as `controller-database`. A long one is shortened with a hash."""
    text = f"{prefix}-{name}"
    if len(text) <= _NAME_MAX:
        return text
    return f"{text[: _NAME_MAX - 9]}-{hashlib.sha256(text.encode()).hexdigest()[:8]}"


class Session:
    """One run of a controller or scheduler. Leaving the `with` block releases the lease."""

    def __init__(self, context: str, stop: threading.Event | None) -> None:
        self._connection = connection.resolve(connection.ConnectionOptions(context=context))
        self._stop = stop or threading.Event()
        self._signaled = False
        self._handlers: dict[int, Any] = {}
        """The signal handlers to restore."""
        self._error: Exception | None = None
        self._held: tuple[LeaseClaim, float] | None = None
        """The claim and its expiry time. Written by the lease's thread only."""
        self._holder = ""
        self._lease_thread: threading.Thread | None = None
        self.closed = threading.Event()
        """Set when the background threads must end."""
        self.client = Client(self._connection)
        """The client of the calling thread."""

    def __enter__(self) -> "Session":
        if threading.current_thread() is threading.main_thread():
            for number in (signal.SIGTERM, signal.SIGINT):
                self._handlers[number] = signal.signal(number, self._on_signal)
        return self

    def __exit__(self, *_: object) -> None:
        self._restore_handlers()
        self.closed.set()
        if self._lease_thread is not None:
            self._lease_thread.join(_JOIN_SECONDS)
        self.client.close()

    def is_running(self) -> bool:
        """Returns False once the run should end. Raises the error that ended a thread."""
        if self._error is not None:
            raise self._error
        return not self._signaled and not self._stop.is_set()

    def claim(self) -> LeaseClaim | None:
        """Returns the claim while this copy holds the lease, and None otherwise."""
        held = self._held
        if held is None or time.monotonic() >= held[1]:
            return None
        self.refresh(self.client)
        return held[0]

    def pause(self, seconds: float) -> None:
        """Waits in the calling thread, but no longer than the run lasts."""
        deadline = time.monotonic() + seconds
        while self.is_running() and (left := deadline - time.monotonic()) > 0:
            time.sleep(min(left, POLL_SECONDS))

    def retry(self, action: Callable[[], object]) -> bool:
        """Repeats an action until a manager responds. Returns False if the run ended first."""
        while self.is_running():
            try:
                action()
            except UNREACHABLE as error:
                logger.warning("waiting for the cluster: %s", error)
                self.pause(RETRY_SECONDS)
            else:
                return True
        return False

    def new_client(self) -> Client:
        """Returns a client for another thread."""
        return Client(self._connection)

    def refresh(self, client: Client) -> None:
        """Makes a client use the newest certificate."""
        if client.connection is not self._connection:
            client.go_on_with(self._connection)

    def start(self, work: Callable[[], None]) -> threading.Thread:
        """Runs `work` in a thread. If it raises an exception, so does `is_running`."""

        def guarded() -> None:
            try:
                work()
            except Exception as error:  # noqa: BLE001 - the calling thread raises it
                self._error = error

        thread = threading.Thread(target=guarded, name="warren-sdk", daemon=True)
        thread.start()
        return thread

    def compete_for(self, lease: str) -> None:
        """Takes the lease whenever it is free, and holds it until the session ends."""
        self._lease_thread = self.start(lambda: self._keep_lease(lease))

    def _keep_lease(self, lease: str) -> None:
        client, delay = self.new_client(), 0.0
        try:
            while not self.closed.wait(delay):
                delay = RETRY_SECONDS
                try:
                    if self._take_or_renew(client, lease):
                        delay = RENEW_SECONDS
                except UNREACHABLE as error:
                    logger.warning("cannot take or renew the lease %s: %s", lease, error)
                self._renew_certificate(client)
            if self._held is not None:
                with suppress(WarrenError):  # The lease expires anyway.
                    client.release_lease(self._held[0])
        finally:
            client.close()

    def _take_or_renew(self, client: Client, lease: str) -> bool:
        expiry = time.monotonic() + LEASE_VALID.total_seconds()
        if self._held is not None:
            try:
                client.renew_lease(self._held[0])
            except FailedPrecondition as error:
                self._held = None
                logger.warning("standing by: %s", error)
                return False
            self._held = self._held[0], expiry
            return True
        holder = f"{socket.gethostname()}, process {os.getpid()}"
        response = client.take_lease(lease, valid=LEASE_VALID, holder=holder)
        if response.lease is None:
            return False
        if response.taken:
            self._held = response.lease.lease.claim, expiry
            logger.info("took the lease %s", lease)
        elif response.lease.lease.holder != self._holder:
            logger.info("standing by: %s", leases.explain(response.lease))
        self._holder = response.lease.lease.holder
        return response.taken

    def _renew_certificate(self, client: Client) -> None:
        """Renews the context's certificate if it is due, and reads one that somebody replaced."""
        renewal.renew(client)
        old = self._connection
        if old.context or old.source == "WARREN_ENDPOINTS":
            with suppress(WarrenError):  # The old certificate serves until it expires.
                new = connection.resolve(connection.ConnectionOptions(context=old.context))
                self._connection = old if new == old else new
        self.refresh(client)

    def _on_signal(self, *_: object) -> None:
        """Ends the run after the current call. A second signal has its usual effect."""
        self._signaled = True
        self._restore_handlers()

    def _restore_handlers(self) -> None:
        while self._handlers:
            number, handler = self._handlers.popitem()
            signal.signal(number, signal.SIG_DFL if handler is None else handler)
