"""Updates keepalived's peers and priorities, and reports the addresses that the node holds.

A failover needs neither this loop nor a manager. The worker imports this module only on a host for
which the ingress role has written the settings.
"""

import asyncio
import json
import logging
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import datetime, timedelta
from ipaddress import ip_address
from pathlib import Path

from warren.core.cluster import floating_addresses as decisions
from warren.drivers.keepalived.config import Election, Instance
from warren.drivers.keepalived.daemon import UNIT, Keepalived
from warren.drivers.wireguard.pings import Pinger
from warren.model.assignments import Assignment
from warren.model.errors import DriverError, WarrenError
from warren.model.floating_addresses import FloatingAddress
from warren.worker.notify import LatestValue

log = logging.getLogger(__name__)

INTERVAL_SECONDS = 1.0
_PEERS_PROBED = 5
_STARTUP_ROUNDS = 5
"""The rounds within which a new keepalived has either heard the holder or taken over."""
_STARTS_MAX = 3
_PROBE_TIMEOUT = timedelta(milliseconds=800)
_PROBE_BYTES = 64


def load(path: Path) -> tuple[Instance, ...]:
    """Reads the settings that the ingress role has validated. A damaged file stops no worker."""
    try:
        return tuple(
            Instance(
                address=str(ip_address(each["address"])),
                interface=each["interface"],
                router_id=each["router_id"],
                priority=decisions.PRIORITY + (decisions.PREFERRED if each["preferred"] else 0),
                has_hook=each["has_hook"],
            )
            for each in json.loads(path.read_bytes())
        )
    except (OSError, ValueError, KeyError, TypeError) as error:
        log.warning("cannot read %s, so run site.yml again: %r", path, error)
        return ()


class FloatingAddressController:
    """Manages the floating addresses of one node."""

    def __init__(
        self,
        instances: Sequence[Instance],
        keepalived: Keepalived,
        *,
        node_id: str,
        now: Callable[[], datetime],
        pinger: Callable[[str], Pinger] = Pinger,
    ) -> None:
        self._instances = instances
        self._keepalived = keepalived
        self._node_id = node_id
        self._now = now
        self._pinger = pinger
        self._assignment: Assignment | None = None
        self._is_removed = False
        self._changed = asyncio.Event()
        self._applied: Election | None = None
        self._rounds = 0
        """The number of rounds since keepalived got its configuration."""
        self._starts = 0
        """The number of consecutive rounds in which keepalived had to be started."""
        self.current = tuple(
            FloatingAddress(
                address=each.address, held=keepalived.holds(each), since=now(), pending=True
            )
            for each in instances
        )
        self._reached = deque([any(each.held for each in self.current)], maxlen=decisions.PROBES)
        self.updates = LatestValue[tuple[FloatingAddress, ...]]()
        """The changes of `current`, whose latest value is sent in Hello."""

    def assign(self, assignment: Assignment) -> None:
        """Sets the members of the election."""
        before, self._assignment, self._is_removed = self._assignment, assignment, False
        if before is None or before.floating_members != assignment.floating_members:
            self._changed.set()

    def leave(self) -> None:
        """Gives the addresses up because the node was removed, so that no other node hears it."""
        self._is_removed = True
        self._changed.set()

    async def run(self) -> None:
        """Runs until canceled."""
        while self._instances:
            self._changed.clear()
            await self.sync()
            with suppress(TimeoutError):
                async with asyncio.timeout(INTERVAL_SECONDS):
                    await self._changed.wait()

    async def sync(self) -> None:
        """Updates keepalived and the report once."""
        if self._assignment is None:
            return
        self._reached.append(await self._reaches_mesh(self._assignment))
        try:
            await self._configure(self._assignment)
            problem = ""
        except (WarrenError, OSError) as error:
            problem = f"keepalived does not work: {error}; see journalctl -u {UNIT}"
        pairs = zip(self._instances, self.current, strict=True)
        self.current = tuple([await self._report(*pair, problem) for pair in pairs])
        self.updates.put(self.current)

    async def _configure(self, assignment: Assignment) -> None:
        keepalived, members = self._keepalived, assignment.floating_members
        if self._is_removed or assignment.edge is None:
            self._applied, self._rounds = None, 0
            if keepalived.is_running():
                await keepalived.stop()
            return
        own = next((each for each in members if each.node_id == self._node_id), None)
        if own is None:
            return  # The leader has yet to list this node, or is too old to do so.
        for each in self._instances:
            held = keepalived.holds(each)
            penalty = decisions.penalty(self._reached, drained=own.drained, held=held)
            keepalived.set_penalty(each, penalty)
        election = Election(
            instances=self._instances,
            source=own.address,
            peers=tuple(each.address for each in members if each is not own),
            proxy_penalty=decisions.PROXY_DOWN,
        )
        self._starts = 0 if keepalived.is_running() else self._starts + 1
        if election != self._applied or self._starts:
            await keepalived.apply(election)
            self._applied, self._rounds = election, 0
        self._rounds += 1
        if self._starts > _STARTS_MAX:
            raise DriverError("it keeps stopping")

    async def _report(
        self, instance: Instance, before: FloatingAddress, problem: str
    ) -> FloatingAddress:
        held = self._keepalived.holds(instance)
        try:
            failure = await self._keepalived.hook_failure(instance, held=held)
        except (WarrenError, OSError) as error:
            failure = f"the takeover hook cannot start: {error}"
        after = FloatingAddress(
            address=instance.address,
            held=held,
            since=before.since if held == before.held else self._now(),
            pending=self._rounds < _STARTUP_ROUNDS or failure is None,
            isolated=len(self._reached) == decisions.PROBES and not any(self._reached),
            problem=problem or failure or "",
        )
        if after.held != before.held:
            log.info("%s floating address %s", "took" if held else "released", after.address)
        if after.problem not in ("", before.problem):
            log.warning("floating address %s: %s", after.address, after.problem)
        return after

    async def _reaches_mesh(self, assignment: Assignment) -> bool:
        """Returns True if any of a few nodes responds, managers first, or if there is no other."""

        async def responds(address: str) -> bool:
            with suppress(DriverError), self._pinger(address) as target:
                return await target.ping(_PROBE_BYTES, _PROBE_TIMEOUT) is not None
            return False

        managers = {each.node_id for each in assignment.managers}
        peers = sorted(assignment.peers, key=lambda each: each.node_id not in managers)
        responses = await asyncio.gather(*(responds(p.address) for p in peers[:_PEERS_PROBED]))
        return any(responses) or not peers
