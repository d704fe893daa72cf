"""Pings border nodes through the mesh, for `core/federation/border_reach.py`.

A node sends no pings unless an import has links on two border nodes.
"""

import asyncio
import logging
from collections.abc import Callable, Mapping
from datetime import timedelta

from warren.core.federation import border_reach
from warren.core.federation.import_callers import ImportIndex
from warren.model.assignments import Peer
from warren.model.errors import DriverError
from warren.worker.network.mesh_probe import Ping

log = logging.getLogger(__name__)

INTERVAL = timedelta(milliseconds=800)
"""The time between two pings, and the timeout of each."""
_PACKET_BYTES = 64


class BorderProbe:
    """Tracks which border nodes this node cannot reach."""

    def __init__(self, pinger: Ping | None, on_change: Callable[[], None]) -> None:
        """Without a `pinger`, all border nodes count as reachable."""
        self._pinger = pinger
        self._on_change = on_change
        self._index = ImportIndex()
        self._targets: Mapping[str, Peer] = {}
        self._has_targets = asyncio.Event()
        self.unreachable: frozenset[str] = frozenset()
        """The IDs of the border nodes that do not answer."""

    def assign(self, index: ImportIndex) -> None:
        """Sets the nodes to ping from the imports of an assignment."""
        before, self._index = self._index, index
        if index.imports is before.imports and index.peers is before.peers:
            return
        wanted = border_reach.alternatives(index.imports.values())
        peers = index.peers if wanted else ()
        self._targets = {peer.node_id: peer for peer in peers if peer.node_id in wanted}
        if self._targets and self._pinger is not None:
            self._has_targets.set()

    async def run(self) -> None:
        """Pings until canceled."""
        states: dict[str, border_reach.Reachability] = {}
        while True:
            await self._has_targets.wait()
            if not (targets := self._targets):
                self._has_targets.clear()
            async with asyncio.TaskGroup() as group:
                group.create_task(asyncio.sleep(INTERVAL.total_seconds()))
                pings = {key: group.create_task(self._answers(p)) for key, p in targets.items()}
            initial = border_reach.Reachability()
            states = {
                key: border_reach.record(states.get(key, initial), answered=ping.result())
                for key, ping in pings.items()
            }
            self._publish(frozenset(k for k, s in states.items() if not s.is_reachable), targets)

    async def _answers(self, peer: Peer) -> bool:
        assert self._pinger is not None, "there are no targets without a pinger"
        try:
            with self._pinger(peer.address) as target:
                return await target.ping(_PACKET_BYTES, INTERVAL) is not None
        except DriverError:  # There is no route to the node.
            return False

    def _publish(self, unreachable: frozenset[str], targets: Mapping[str, Peer]) -> None:
        if unreachable == self.unreachable:
            return
        for node_id in (unreachable ^ self.unreachable) & targets.keys():
            result = "does not answer; using the other" if node_id in unreachable else "is back"
            log.warning("border node %s %s", targets[node_id].name, result)
        self.unreachable = unreachable
        self._on_change()
