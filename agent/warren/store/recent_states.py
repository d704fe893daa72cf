"""Keeps the states that recent commands of users were applied to, by idempotency key.

Every manager keeps them, so a new leader can answer a retried call as the old leader did. States
are immutable and share most of their objects, so each one costs only what has changed since. The
engine's thread writes, and the event loop reads.
"""

import time
from collections import OrderedDict

from warren.state.cluster import ClusterState

LIFETIME = 120.0
"""Seconds for which a state is kept. This is twice the longest timeout of a client."""
STATES_MAX = 256


class RecentStates:
    """A map from keys to states, bounded in size and age."""

    def __init__(self) -> None:
        self._states: OrderedDict[str, tuple[float, ClusterState]] = OrderedDict()

    def add(self, key: str, state: ClusterState) -> None:
        """Keep the state that the command with this key is about to be applied to."""
        self._states[key] = time.monotonic() + LIFETIME, state
        if len(self._states) > STATES_MAX:
            self._states.popitem(last=False)

    def get(self, key: str) -> ClusterState | None:
        """Return the state, or None if the key is unknown or too old."""
        found = self._states.get(key)
        return found[1] if found is not None else None

    def expire(self) -> None:
        """Drop the states that are too old."""
        while self._states and next(iter(self._states.values()))[0] < time.monotonic():
            self._states.popitem(last=False)

    def clear(self) -> None:
        """Drop all states."""
        self._states.clear()
