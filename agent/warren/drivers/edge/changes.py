"""Computes the runtime changes that take the proxy from its current to its desired config.

Invariant: applying the changes between two configs to the first yields the second, unless a reload
is needed. In that case, the changes include everything that can be applied before the reload. New
servers are added before traffic is routed to them, and old ones are removed afterwards.
"""

from collections.abc import Iterable, Iterator, Mapping, Set
from dataclasses import dataclass, replace
from typing import TypeVar

from warren.model.ingress import (
    NEW,
    WAITING,
    HostState,
    ProxyCertificate,
    ProxyConfig,
    RouteMode,
    Server,
    Slots,
    TrafficSplit,
    Users,
)

V = TypeVar("V")
PEM_MAX = 15_000
"""The largest certificate, in bytes, that the runtime API accepts without disconnecting."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SetServer:
    """Assigns a task to a server slot, or empties the slot."""

    pool: str
    slot: int
    """The zero-based slot index."""
    server: Server | None
    before: Server | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class SetRouteMode:
    """Sets the route mode of a site."""

    site: str
    mode: RouteMode


@dataclass(frozen=True, slots=True, kw_only=True)
class SetTrafficSplit:
    """Sets the share of a site's clients that is sent to new tasks. None ends the split."""

    site: str
    split: TrafficSplit | None


@dataclass(frozen=True, slots=True, kw_only=True)
class SetWaiting:
    """Sets whether a site's requests are queued until its first task is ready."""

    site: str
    waits: bool


@dataclass(frozen=True, slots=True, kw_only=True)
class SetUsers:
    """Replaces the basic auth users of a secret."""

    secret: str
    users: Users
    before: Users | None


@dataclass(frozen=True, slots=True, kw_only=True)
class SetCertificate:
    """Replaces the TLS certificate of a secret."""

    secret: str
    certificate: ProxyCertificate


@dataclass(frozen=True, slots=True, kw_only=True)
class SetHostState:
    """Sets what the proxy itself answers about a host."""

    host: str
    state: HostState


Change = (
    SetServer
    | SetRouteMode
    | SetTrafficSplit
    | SetWaiting
    | SetUsers
    | SetCertificate
    | SetHostState
)


def between(before: ProxyConfig, after: ProxyConfig) -> tuple[Change, ...]:
    """Returns the changes from `before` to `after` that can be applied without a reload."""
    servers = tuple(_servers(before.pools, after.pools))
    added = (change for change in servers if change.server is not None)
    removed = (change for change in servers if change.server is None)
    return (
        *(
            SetCertificate(secret=secret, certificate=certificate)
            for secret, certificate in _changed_values(before.certificates, after.certificates)
            if len(certificate.pem) <= PEM_MAX
        ),
        *(
            SetUsers(secret=secret, users=users, before=before.users.get(secret))
            for secret, users in _changed_values(before.users, after.users)
        ),
        *added,
        *(
            SetTrafficSplit(site=site, split=after.trials.get(site))
            for site in sorted(before.sites.keys() & after.sites.keys())
            if before.trials.get(site) != after.trials.get(site) and _is_ready(before, after, site)
        ),
        *(
            SetWaiting(site=site, waits=site in after.waiting)
            for site in sorted(before.waiting ^ after.waiting)
            if _has_waiting_pool(before, after, site)
        ),
        *(
            SetRouteMode(site=site, mode=mode)
            for site, mode in _changed_values(before.doors, after.doors)
        ),
        *(
            SetHostState(host=host, state=state)
            for host, state in _changed_values(before.host_states, after.host_states)
        ),
        *removed,
    )


def full_sync(config: ProxyConfig, kept: ProxyConfig) -> tuple[Change, ...]:
    """Returns the changes that set all runtime state of a process whose state is unknown.

    The process must have the same structure as `config`. `kept` is the stored config that it
    started from, whose certificates are never older than those in the process.
    """
    return (
        *(
            SetCertificate(secret=secret, certificate=certificate)
            for secret, certificate in config.certificates.items()
            if secret not in kept.certificates or kept.certificates[secret].pem != certificate.pem
        ),
        *(
            SetUsers(secret=secret, users=users, before=kept.users.get(secret))
            for secret, users in config.users.items()
        ),
        *(
            SetServer(pool=pool, slot=slot, server=server)
            for pool, slots in config.pools.items()
            for slot, server in enumerate(slots)
        ),
        *(SetRouteMode(site=site, mode=mode) for site, mode in config.doors.items()),
        *(SetHostState(host=host, state=state) for host, state in config.host_states.items()),
    )


def without(config: ProxyConfig, sites: Set[str]) -> ProxyConfig:
    """Returns `config` without these sites."""
    if not sites:
        return config
    routes = [site.route.route for name, site in config.sites.items() if name in sites]
    hosts = {route.host for route in routes}
    return replace(
        config,
        unserved=config.unserved | {(route.host, route.path) for route in routes},
        sites={name: site for name, site in config.sites.items() if name not in sites},
        pools={n: slots for n, slots in config.pools.items() if n.partition(":")[0] not in sites},
        doors={name: mode for name, mode in config.doors.items() if name not in sites},
        trials={name: split for name, split in config.trials.items() if name not in sites},
        waiting=config.waiting - sites,
        host_states={
            host: replace(state, is_ready=False) if host in hosts else state
            for host, state in config.host_states.items()
        },
    )


def awaiting_reload(running: ProxyConfig, desired: ProxyConfig) -> tuple[str, ...]:
    """Returns the IDs of the routes whose settings or certificate need a reload."""
    hosts = {
        host
        for secret, names in desired.hosts.items()
        if running.certificates.get(secret) != desired.certificates[secret]
        or running.hosts[secret] != names
        for host in names
    }
    return tuple(
        site.route.id
        for name, site in desired.sites.items()
        if running.sites.get(name) != site or site.route.route.host in hosts
    )


def apply(config: ProxyConfig, changes: tuple[Change, ...]) -> ProxyConfig:
    """Returns the config that results from applying the changes."""
    pools = {name: list(slots) for name, slots in config.pools.items()}
    modes, splits, waiting = dict(config.doors), dict(config.trials), set(config.waiting)
    users, certificates = dict(config.users), dict(config.certificates)
    host_states = dict(config.host_states)
    for change in changes:
        match change:
            case SetServer():
                pools[change.pool][change.slot] = change.server
            case SetRouteMode():
                modes[change.site] = change.mode
            case SetTrafficSplit(split=None):
                splits.pop(change.site, None)
            case SetTrafficSplit(split=split):
                assert split is not None, "the previous case handles None"
                splits[change.site] = split
            case SetWaiting():
                (waiting.add if change.waits else waiting.discard)(change.site)
            case SetUsers():
                users[change.secret] = change.users
            case SetCertificate():
                certificates[change.secret] = change.certificate
            case SetHostState():
                host_states[change.host] = change.state
    return replace(
        config,
        pools={name: tuple(slots) for name, slots in pools.items()},
        doors=modes,
        trials=splits,
        waiting=frozenset(waiting),
        users=users,
        certificates=certificates,
        host_states=host_states,
    )


def applicable(config: ProxyConfig, updates: Iterable[Change]) -> tuple[Change, ...]:
    """Returns the changes whose slot, secret or site exists in `config`."""
    return tuple(change for change in updates if _is_applicable(config, change))


def _is_applicable(config: ProxyConfig, change: Change) -> bool:
    match change:
        case SetServer():
            return change.slot < len(config.pools.get(change.pool, ()))
        case SetUsers():
            return change.secret in config.users
        case SetCertificate():
            return change.secret in config.certificates
        case SetHostState():
            return change.host in config.host_states
        case _:
            return change.site in config.sites


def _servers(before: Mapping[str, Slots], after: Mapping[str, Slots]) -> Iterator[SetServer]:
    for pool, slots in after.items():
        old_slots = before.get(pool, ())
        if slots is old_slots:
            continue
        for slot, (old, new) in enumerate(zip(old_slots, slots, strict=False)):
            if old != new:
                yield SetServer(pool=pool, slot=slot, server=new, before=old)


def _is_ready(before: ProxyConfig, after: ProxyConfig, site: str) -> bool:
    """Returns True if the pool that starting or ending a traffic split needs is large enough."""
    pool = site + NEW if site in after.trials else site
    return len(before.pools.get(pool, ())) >= len(after.pools.get(pool, ()))


def _has_waiting_pool(before: ProxyConfig, after: ProxyConfig, site: str) -> bool:
    if site not in before.sites or site not in after.sites:
        return False
    return site not in after.waiting or site + WAITING in before.pools


def _changed_values(before: Mapping[str, V], after: Mapping[str, V]) -> Iterator[tuple[str, V]]:
    """Yields the entries that exist in both mappings and whose value has changed."""
    for name, value in after.items():
        if name in before and before[name] != value:
            yield name, value
