"""Computes the load balancer's desired state: the endpoints of each frontend and their shares.

This module is pure; `nftables.py` applies the result. A frontend is what clients connect to: a port
on a virtual IP, or a published port on this host. For each frontend, the numbers below `SHARES` are
split by weight into one interval per endpoint, and each new connection draws a number. Invariants:

- The intervals of a frontend are contiguous, do not overlap, and cover the whole range.
- A frontend belongs to one service. If two claim it, the first by name wins.
- Pinned sources have their own range, provided that there is an endpoint for them.
- An update examines only the services whose objects changed, regardless of the total number.
"""

import hashlib
from collections import Counter
from collections.abc import Iterable, Mapping, Set
from dataclasses import dataclass, field
from typing import NamedTuple

from warren.model import failover
from warren.model.assignments import Endpoint, ServiceTraffic
from warren.model.services import Affinity, Port, PortMode, Protocol
from warren.state import maps

SHARES = 10_000
"""The resolution of weights."""


ANY_PORT = 0


class Frontend(NamedTuple):
    """An address and port that clients connect to.

    An empty address means a published port on all addresses of this host except loopback,
    link-local and the task gateway. `ANY_PORT` means every port of the address, each forwarded to
    the same port of a task.
    """

    address: str
    protocol: Protocol
    port: int


class Share(NamedTuple):
    """The endpoint for connections that draw a number from `first` to `last`."""

    first: int
    last: int
    address: str
    port: int
    """The target port. `ANY_PORT` keeps the connection's destination port."""


class Distribution(NamedTuple):
    """The traffic distribution of a frontend. Connections are rejected if it has no shares."""

    shares: tuple[Share, ...]
    by_source: bool = False
    """True if the number is a hash of the client's address instead of random."""
    pinned: tuple[str, ...] = ()
    """The client networks that use `pinned_shares` instead of `shares`. They do not overlap, and
    the tuple is empty if there are no pinned shares.
    """
    pinned_shares: tuple[Share, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanDiff:
    """The difference between two plans. A modified frontend appears in both mappings."""

    before: Mapping[Frontend, Distribution] = field(default_factory=dict)
    after: Mapping[Frontend, Distribution] = field(default_factory=dict)
    local_before: Set[str] = frozenset()
    """The addresses of local tasks that are no longer endpoints."""
    local_after: Set[str] = frozenset()
    """The addresses of local tasks that have become endpoints."""
    gone: Set[str] = frozenset()
    """The addresses of tasks that are no longer endpoints or draining. No rule refers to them."""

    def __bool__(self) -> bool:
        """Returns True if any rules must change."""
        return bool(self.before or self.after or self.local_before or self.local_after)


class _Claim(NamedTuple):
    service: str
    port: Port


class BalancerPlan:
    """Tracks the current load balancing plan of one host."""

    def __init__(self, node_id: str) -> None:
        self._node_id = node_id
        self._services: Mapping[str, ServiceTraffic] = {}
        self._claims: dict[Frontend, tuple[_Claim, ...]] = {}
        """The services that claim each frontend, sorted by name."""
        self._local: Counter[str] = Counter()
        """The number of services with an endpoint at each local address. It is normally one."""
        self._present: Counter[str] = Counter()
        """The number of services with an endpoint or draining task at each address, on any host."""
        self._blocked: frozenset[Frontend] = frozenset()
        self._udp: set[Frontend] = set()
        self._published: set[Frontend] = set()
        self.link_addresses: set[str] = set()
        """The addresses of all peers' exports that were ever in the plan."""

    def change(
        self, services: Mapping[str, ServiceTraffic], blocked: frozenset[Frontend]
    ) -> PlanDiff:
        """Updates the plan for these services, omits the `blocked` frontends, and returns the
        diff.
        """
        touched = set(blocked ^ self._blocked)
        claims = []
        local: Counter[str] = Counter()
        present: Counter[str] = Counter()
        for name in maps.changed_keys(self._services, services):
            old, new = self._services.get(name), services.get(name)
            before_of, after_of = _frontends(old, self._node_id), _frontends(new, self._node_id)
            touched.update(before_of, after_of)
            claims.append((name, before_of, after_of))
            local.subtract(self._local_addresses(old))
            local.update(self._local_addresses(new))
            present.subtract(_addresses(old))
            present.update(_addresses(new))
            if new is not None:
                self.link_addresses.update(failover.link_addresses(new))
        before = self._balances(touched)
        for name, before_of, after_of in claims:
            self._claim(name, before_of, after_of)
        # A BucketMap is never modified in place, but other mappings may be.
        self._services = services if isinstance(services, maps.BucketMap) else dict(services)
        self._blocked = blocked
        after = self._balances(touched)
        self._update_indexes(touched)
        local_removed, local_added = _count(self._local, local)
        return PlanDiff(
            before={f: b for f, b in before.items() if after.get(f) != b},
            after={f: b for f, b in after.items() if before.get(f) != b},
            local_before=local_removed,
            local_after=local_added,
            gone=_count(self._present, present)[0],
        )

    def everything(self) -> PlanDiff:
        """Returns the changes that build this plan from an empty table."""
        return PlanDiff(after=self._balances(self._claims), local_after=frozenset(self._local))

    def udp(self) -> Mapping[Frontend, frozenset[tuple[str, int]]]:
        """Returns the endpoints of every UDP frontend, including those with zero weight."""
        found = {}
        for frontend in self._udp:
            claim = self._claims[frontend][0]
            endpoints = self._endpoints_of(frontend, claim)
            found[frontend] = frozenset((e.address, claim.port.target) for e in endpoints)
        return found

    def published(self, services: Mapping[str, ServiceTraffic]) -> frozenset[Frontend]:
        """Returns all ports that this host should publish for these services, even blocked ones.

        The result may also contain ports that are published now and about to be removed.
        """
        after: set[Frontend] = set(self._published)
        for name in maps.changed_keys(self._services, services):
            after.update(_frontends(services.get(name), self._node_id))
        return frozenset(frontend for frontend in after if not frontend.address)

    def has(self, address: str) -> bool:
        """Returns True if the address belongs to an endpoint, a draining task or a live link."""
        return address in self._present

    def holder(self, frontend: Frontend) -> str:
        """Returns the name of the service that owns the frontend, or an empty string."""
        claims = self._claims.get(frontend)
        return claims[0].service if claims else ""

    def _claim(
        self, name: str, before: Mapping[Frontend, Port], after: Mapping[Frontend, Port]
    ) -> None:
        for frontend in before:
            left = tuple(claim for claim in self._claims[frontend] if claim.service != name)
            if left:
                self._claims[frontend] = left
            else:
                del self._claims[frontend]
        for frontend, port in after.items():
            claims = (*self._claims.get(frontend, ()), _Claim(name, port))
            self._claims[frontend] = tuple(sorted(claims, key=lambda claim: claim.service))

    def _balances(self, frontends: Iterable[Frontend]) -> dict[Frontend, Distribution]:
        found = {}
        for frontend in frontends:
            claims = self._claims.get(frontend)
            if claims and frontend not in self._blocked:
                found[frontend] = self._balance(frontend, claims[0])
        return found

    def _balance(self, frontend: Frontend, claim: _Claim) -> Distribution:
        service = self._services[claim.service]
        return distribution(service, self._endpoints_of(frontend, claim), claim.port.target)

    def _endpoints_of(self, frontend: Frontend, claim: "_Claim") -> tuple[Endpoint, ...]:
        service = self._services[claim.service]
        if frontend.address or claim.port.mode is PortMode.MESH:
            return failover.endpoints(service, claim.port.target, claim.port.protocol)
        return tuple(e for e in service.endpoints if e.node_id == self._node_id)

    def _local_addresses(self, service: ServiceTraffic | None) -> set[str]:
        if service is None:
            return set()
        return {e.address for e in service.endpoints if e.node_id == self._node_id}

    def _update_indexes(self, touched: Set[Frontend]) -> None:
        claimed = touched & self._claims.keys()
        self._udp -= touched
        self._udp |= {f for f in claimed - self._blocked if f.protocol is Protocol.UDP}
        self._published -= touched
        self._published |= {f for f in claimed if not f.address}


def distribution(
    service: ServiceTraffic, endpoints: tuple[Endpoint, ...], port: int
) -> Distribution:
    """Returns how a frontend of the service divides its connections among these endpoints."""
    balance = Distribution(shares(endpoints, port), service.affinity is Affinity.SOURCE)
    if service.pin is None or not (own := tuple(e for e in endpoints if e.pinned)):
        return balance
    return balance._replace(pinned=service.pin.networks, pinned_shares=shares(own, port))


def shares(endpoints: Iterable[Endpoint], port: int) -> tuple[Share, ...]:
    """Splits the range by weight, in the given order. If all weights are zero, splits it evenly."""
    candidates = tuple(endpoints)
    weights = [endpoint.weight for endpoint in candidates]
    if not any(weights):
        weights = [1] * len(candidates)
    total = sum(weights)
    parts, first, cumulative = [], 0, 0
    for endpoint, weight in zip(candidates, weights, strict=True):
        cumulative += weight
        end = SHARES * cumulative // total
        if first < end:
            parts.append(Share(first, end - 1, endpoint.address, port))
        first = end
    return tuple(parts)


def _addresses(service: ServiceTraffic | None) -> set[str]:
    if service is None:
        return set()
    tasks = {e.address for e in (*service.endpoints, *service.draining)}
    return tasks.union(failover.link_addresses(service))


def _count(counts: Counter[str], difference: Counter[str]) -> tuple[frozenset[str], frozenset[str]]:
    """Applies `difference` to the counts, and returns the removed and the added addresses."""
    gone, added = set(), set()
    for address, change in difference.items():
        count = counts[address]
        if count and not count + change:
            gone.add(address)
        if not count and change:
            added.add(address)
        counts[address] = count + change
        if not counts[address]:
            del counts[address]
    return frozenset(gone), frozenset(added)


def digest(changes: PlanDiff) -> int:
    """Returns an additive digest of the changes.

    The digest of a plan is the sum over any sequence of changes that leads to it.
    """
    added = _sum(changes.after, changes.local_after)
    return added - _sum(changes.before, changes.local_before)


def _sum(balances: Mapping[Frontend, Distribution], local: Set[str]) -> int:
    texts = [
        f"{f.address} {f.protocol.value} {f.port} {b.by_source} {_text(b.shares)}"
        f" {' '.join(b.pinned)} {_text(b.pinned_shares)}"
        for f, b in balances.items()
    ]
    digests = (hashlib.blake2b(t.encode(), digest_size=16).digest() for t in (*texts, *local))
    return sum(map(int.from_bytes, digests))


def _text(parts: tuple[Share, ...]) -> str:
    return " ".join([f"{first} {last} {address} {port}" for first, last, address, port in parts])


def _frontends(service: ServiceTraffic | None, node_id: str) -> dict[Frontend, Port]:
    """Returns the frontends that a service needs on this host.

    In HOST mode, a host without a task of the service leaves the port free for other uses.
    """
    found: dict[Frontend, Port] = {}
    if service is None:
        return found
    if service.vip and service.open_ports:
        for protocol in Protocol:
            every = Port(target=ANY_PORT, protocol=protocol)
            found[Frontend(service.vip, protocol, ANY_PORT)] = every
        for port in failover.among_open_ports(service):
            found[Frontend(service.vip, port.protocol, port.target)] = port
    for port in service.ports:
        if service.vip and not service.open_ports:
            found.setdefault(Frontend(service.vip, port.protocol, port.target), port)
        if port.published and (
            port.mode is PortMode.MESH or any(e.node_id == node_id for e in service.endpoints)
        ):
            found.setdefault(Frontend("", port.protocol, port.published), port)
    return found
