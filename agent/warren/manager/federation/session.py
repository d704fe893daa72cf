"""Holds what the leader knows about one peering, and stores what changes in the log.

A session lasts for one term and one credential, across any number of streams. Streams only leave
their latest news here, and `run` is the only writer. A peer that floods or reconnects can
therefore cause no more log entries than one throttle allows.
"""

import logging
import time
from dataclasses import replace
from datetime import timedelta

from warren.core.federation import catalog_checks, credentials, stream_problems
from warren.manager.context import ManagerContext
from warren.manager.federation import catalog_codec
from warren.manager.federation.throttle import Throttle
from warren.model.catalogs import Catalog
from warren.model.errors import InvalidInput, WarrenError
from warren.model.peerings import DialerCredential, Peering
from warren.retrying import RetryBackoff
from warren.state.commands import (
    Batch,
    Command,
    SetDialerCredential,
    SetPeeringCatalog,
    SetPeeringProblem,
)
from warren.store.watch import Watch, wait_any_newer

logger = logging.getLogger(__name__)

SILENCE_GRACE = timedelta(seconds=10)
"""The time without a stream before that is stored. A change of leader is over by then."""
WRITES_BURST, WRITES_PER_SECOND = 30, 2
MESSAGES_BURST, MESSAGES_PER_SECOND = 500, 50
CONNECTIONS_BURST, CONNECTIONS_PER_SECOND = 50, 2


class PeerSession:
    """The leader's state for one peering."""

    def __init__(self, context: ManagerContext, peering: Peering, catalog: Catalog) -> None:
        self.name = peering.spec.name
        self.peering = peering
        self.catalog = catalog
        """The catalog for the peer."""
        self.catalog_error = ""
        """The reason why the peer's last catalog was dropped."""
        self.changes = Watch(None)
        """Fires when one of the attributes above changes."""
        self.messages = Throttle(burst=MESSAGES_BURST, per_second=MESSAGES_PER_SECOND)
        self.connections = Throttle(burst=CONNECTIONS_BURST, per_second=CONNECTIONS_PER_SECOND)
        self._context = context
        self._writes = Throttle(burst=WRITES_BURST, per_second=WRITES_PER_SECOND)
        self._news = Watch(None)
        self._unread: bytes | None = None
        self._received: Catalog | None = None
        self._renewed: DialerCredential | None = None
        self._problem = peering.problem
        self._peer_error = ""
        self._silent_since: float | None = time.monotonic()

    def update(self, peering: Peering, catalog: Catalog) -> None:
        """Takes the peering and the catalog for the peer from a newer state."""
        if peering.spec.paused != self.peering.spec.paused:
            self._silent_since, self._unread = time.monotonic(), None
            self.report("")
        self.peering, self.catalog = peering, catalog
        self.changes.set(None)

    def opened(self) -> None:
        """Forgets the errors of earlier streams, because both sides send their catalogs again."""
        self.catalog_error = self._peer_error = ""

    def closed(self) -> None:
        """Starts the time after which the peer is reported as unreachable."""
        if self._silent_since is None:
            self._silent_since = time.monotonic()
        self._news.set(None)

    def receive(self, data: bytes) -> None:
        """Takes a serialized catalog, in place of any that has not been read yet."""
        self._unread, self._silent_since = data[: catalog_checks.BYTES_MAX + 1], None
        self._news.set(None)

    def receive_error(self, reason: str) -> None:
        """Takes the reason why the peer has dropped this cluster's catalog, or an empty one."""
        self._peer_error = stream_problems.printable(reason)
        self.report(self._catalog_problem())

    def report(self, problem: str) -> None:
        """Sets the problem that is to be stored."""
        self._problem = problem
        self._news.set(None)

    def renew(self, credential: DialerCredential) -> None:
        """Takes a renewed certificate with its key and CAs."""
        self._renewed = credential
        self._news.set(None)

    async def run(self) -> None:
        """Stores the news about the peer until canceled."""
        retrying = RetryBackoff()
        while True:
            count = self._news.count
            peering = self._context.store.state.peerings.get(self.name)
            if peering is None or peering.access_id != self.peering.access_id:
                return
            unread, self._unread = self._unread, None
            if unread is not None:
                self._read(peering, unread)
            grace = self._note_silence(peering)
            commands = self._commands(peering)
            if commands and not await self._store(commands):
                await retrying.wait()
            elif commands or unread is not None:
                retrying.succeeded()
                await self._writes.spend(len(unread or b""))
            else:
                await wait_any_newer((self._news, count), timeout=grace)

    def _read(self, peering: Peering, data: bytes) -> None:
        try:
            catalog = catalog_codec.decode(data)
            catalog_checks.check(self._context.store.state, peering, catalog)
        except InvalidInput as error:
            reason = stream_problems.printable(str(error))
        else:
            self._received, reason = catalog, ""
        if reason != self.catalog_error:
            self.catalog_error = reason
            self.changes.set(None)
        if self._silent_since is None:
            self._problem = self._catalog_problem()

    def _catalog_problem(self) -> str:
        if self.catalog_error:
            return stream_problems.dropped(self.name, self.catalog_error)
        return self._peer_error and stream_problems.dropped_by_peer(self.name, self._peer_error)

    def _note_silence(self, peering: Peering) -> float | None:
        """Reports a lasting silence. Returns the seconds that are left of its grace period."""
        if self._silent_since is None or peering.spec.paused:
            return None
        left = self._silent_since + SILENCE_GRACE.total_seconds() - time.monotonic()
        if left > 0:
            return left
        self._problem = stream_problems.while_silent(peering, self._problem)
        return None

    def _commands(self, peering: Peering) -> list[Command]:
        name, access_id, received = self.name, peering.access_id, self._received
        commands: list[Command] = []
        if received is not None and received != peering.catalog:
            commands.append(SetPeeringCatalog(name=name, access_id=access_id, catalog=received))
        if self._problem != peering.problem:
            commands.append(
                SetPeeringProblem(name=name, access_id=access_id, problem=self._problem)
            )
        if (credential := peering.credential) is not None:
            if self._renewed is not None and self._renewed.certificate != credential.certificate:
                credential = replace(self._renewed, managers=credential.managers)
            if received is not None:
                credential = credentials.follow(credential, peering.catalog, received)
            if credential != peering.credential:
                commands.append(
                    SetDialerCredential(name=name, access_id=access_id, credential=credential)
                )
        return commands

    async def _store(self, commands: list[Command]) -> bool:
        try:
            await self._context.store.commit(Batch(commands=tuple(commands)))
        except WarrenError as error:
            logger.warning("peering %s: could not store a change: %s", self.name, error)
            return False
        for command in commands:
            if isinstance(command, SetPeeringProblem) and command.problem:
                logger.warning("peering %s: %s", self.name, command.problem)
        return True
