"""Exchanges catalogs with all peers while this manager is the leader, and serves `Peers.Exchange`.

One loop follows the state, and wakes only the sessions whose peering or catalog has changed. No
other part of the leader waits for this one.
"""

import asyncio
import logging
from collections.abc import AsyncIterator
from dataclasses import dataclass
from functools import partial

from warren.api import status
from warren.core.catalogs import catalogs
from warren.core.catalogs.catalogs import Catalogs
from warren.manager import authorization
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.manager.federation.dialer import Dialer
from warren.manager.federation.session import PeerSession
from warren.manager.federation.stream import PeerStream, ReadFile
from warren.manager.rpc import redirects
from warren.manager.rpc.router import Context
from warren.model.errors import Unavailable, WarrenError
from warren.model.peerings import Peering
from warren.retrying import RetryBackoff
from warren.state import maps
from warren.store.watch import wait_any_newer, wait_until

logger = logging.getLogger(__name__)


@dataclass(slots=True, kw_only=True)
class _Peer:
    """A session with its task and its latest stream."""

    session: PeerSession
    task: asyncio.Task[None] | None = None
    stream: PeerStream | None = None


class CatalogExchange:
    """Runs a session for each established peering."""

    def __init__(self, context: ManagerContext, read_file: ReadFile) -> None:
        self._context = context
        self._read_file = read_file
        self._peers: dict[str, _Peer] = {}

    async def run(self) -> None:
        """Runs for one term, until canceled."""
        await self._wait_current_peerings()
        store, known = self._context.store, Catalogs()
        try:
            async with asyncio.TaskGroup() as group:
                while True:
                    count, now = store.changes.count, self._context.now()
                    before, known = known, catalogs.advance(known, store.state, now)
                    for name in {
                        *maps.changed_keys(before.state.peerings, known.state.peerings),
                        *maps.changed_keys(before.by_peering, known.by_peering),
                    }:
                        self._update(group, name, known)
                    due = known.due_at
                    timeout = (due - now).total_seconds() if due is not None else None
                    await wait_any_newer((store.changes, count), timeout=timeout)
        finally:
            for name in tuple(self._peers):
                self._stop(name)

    async def serve(
        self, requests: AsyncIterator[bytes], caller: ApiCaller, stream: Context
    ) -> None:
        """Serves the stream of a dialer, in place of any that it already has."""
        await redirects.require_leadership(self._context, stream)
        await self._peer_of(caller).session.connections.spend(0)
        accepted = self._new_stream(self._peer_of(caller))
        try:
            await stream.send_initial_metadata(((status.SESSION_KEY, "open"),))
            await accepted.run(aiter(requests), stream.write)
        finally:
            accepted.end()

    def _peer_of(self, caller: ApiCaller) -> _Peer:
        peering = authorization.peering_of(caller, self._context.store.state)
        peer = self._peers.get(peering.spec.name)
        if peer is None or peer.session.peering.access_id != peering.access_id:
            raise Unavailable("the leader is not ready for this peering yet; try again")
        return peer

    async def _wait_current_peerings(self) -> None:
        """Waits for a peering, and for the entries of earlier terms. Catalogs must not go back."""
        store, retrying = self._context.store, RetryBackoff()
        await wait_until(lambda: store.state.peerings, store.changes)
        while True:
            try:
                await store.barrier()
            except WarrenError as error:
                logger.warning("cannot start the exchange with peers yet: %s", error)
                await retrying.wait()
            else:
                return

    def _update(self, group: asyncio.TaskGroup, name: str, known: Catalogs) -> None:
        peering, peer = known.state.peerings.get(name), self._peers.get(name)
        if peer is not None:
            if peering is not None and _identity(peering) == _identity(peer.session.peering):
                peer.session.update(peering, known.by_peering[name])
                return
            self._stop(name)
        if peering is not None and peering.access_id:
            peer = _Peer(session=PeerSession(self._context, peering, known.by_peering[name]))
            self._peers[name], peer.task = peer, group.create_task(self._run_peer(peer))

    async def _run_peer(self, peer: _Peer) -> None:
        """Runs one session. Whatever a peer sends, it must not be able to stop the manager."""
        retrying = RetryBackoff()
        while True:
            try:
                async with asyncio.TaskGroup() as group:
                    group.create_task(peer.session.run())
                    if peer.session.peering.credential is not None:
                        new_stream = partial(self._new_stream, peer)
                        group.create_task(Dialer(self._context, peer.session, new_stream).run())
            except Exception:
                logger.exception("peering %s failed with an internal error", peer.session.name)
                await retrying.wait()
            else:
                return

    def _new_stream(self, peer: _Peer) -> PeerStream:
        if peer.stream is not None:
            peer.stream.end()
        peer.stream = PeerStream(self._context, peer.session, self._read_file)
        return peer.stream

    def _stop(self, name: str) -> None:
        peer = self._peers.pop(name)
        if peer.stream is not None:
            peer.stream.end()
        if peer.task is not None:
            peer.task.cancel()
        self._context.peers.forget(name)


def _identity(peering: Peering) -> object:
    return peering.access_id, peering.role, peering.credential is None
