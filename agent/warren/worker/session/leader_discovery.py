"""Decides which manager to try next and how long to wait first. The caller does the I/O."""

from dataclasses import dataclass, replace
from datetime import timedelta

from warren.model.backoff import Backoff

BACKOFF = Backoff(first=timedelta(milliseconds=100), longest=timedelta(seconds=2))


@dataclass(frozen=True, slots=True, kw_only=True)
class LeaderSearch:
    """The state of a worker's search for the leader."""

    managers: tuple[str, ...]
    """The manager addresses, in the order in which they are tried."""
    target: str
    """The address to try now. After a redirect, it may not be in `managers`."""
    failures: int = 0
    """The number of consecutive attempts without a stable session, except the first redirect."""
    redirected: bool = False

    def wait(self, jitter: float) -> timedelta:
        """Returns the delay before `target` is tried. `jitter` in [0, 1) spreads out the
        workers.
        """
        return replace(BACKOFF, failures=self.failures).length * (0.5 + jitter / 2)


def begin(managers: tuple[str, ...]) -> LeaderSearch:
    """Returns the initial state for the given manager addresses."""
    return LeaderSearch(managers=managers, target=managers[0] if managers else "")


def connected(search: LeaderSearch) -> LeaderSearch:
    """Resets the backoff after the target sent an assignment and the session was stable."""
    return replace(search, failures=0, redirected=False)


def redirect(search: LeaderSearch, leader: str) -> LeaderSearch:
    """Follows a redirect to the leader.

    The first redirect has no delay. Later ones back off, because managers may point at each other
    during an election.
    """
    failures = search.failures + search.redirected
    return replace(search, target=leader, failures=failures, redirected=True)


def fail(search: LeaderSearch) -> LeaderSearch:
    """Moves on to the next manager after the target failed."""
    return replace(search, target=_next(search), failures=search.failures + 1, redirected=False)


def waited(search: LeaderSearch) -> LeaderSearch:
    """Resets the backoff after an attempt that has itself waited, for a silent address.

    If a manager with two addresses restarts, one refuses connections and the other may drop them.
    Each attempt then takes its whole timeout, and with a backoff on top, the manager could be back
    for longer than `node_down_after` before the next one.
    """
    return replace(search, failures=0)


def update_managers(search: LeaderSearch, managers: tuple[str, ...]) -> LeaderSearch:
    """Updates the list of managers. An empty list is ignored."""
    if not managers:
        return search
    return replace(search, managers=managers, target=search.target or managers[0])


def _next(search: LeaderSearch) -> str:
    if not search.managers:
        return search.target
    if search.target not in search.managers:
        return search.managers[0]
    position = search.managers.index(search.target)
    return search.managers[(position + 1) % len(search.managers)]
