"""Keeps the last few states by token, so that a worker can resume its session with a new leader.

The leader sends a worker the token of the state that its assignment is current for. The next leader
looks that state up, and sends only what has changed since.

A token is derived from the index, the command that produced the state, and Warren's version. It is
therefore the same on all managers of one version, but differs if the log was recovered and has
other entries at the same index. The engine's thread writes, and the event loop reads.
"""

from collections import deque
from hashlib import blake2b

import warren
from warren.state.cluster import ClusterState

STATES_MIN, STATES_MAX = 16, 512
"""The bounds on the number of states, which otherwise equals the number of nodes. A small cluster
needs few, because its full assignments are small.
"""
BYTES_MAX = 256 * 2**10
"""The maximum total size of the commands between the oldest state and the newest. After more
changes than that, a delta would cost more than a full assignment.
"""
_TOKEN_BYTES = 12


class StateHistory:
    """The most recent states, bounded in number and in the size of their differences."""

    def __init__(self) -> None:
        self._states: dict[bytes, ClusterState] = {}
        self._tokens: dict[int, bytes] = {}
        self._order: deque[tuple[bytes, int]] = deque()
        """The token of each state and the size of the command that produced it, oldest first."""
        self._bytes = 0

    def add(self, state: ClusterState, command: bytes) -> None:
        """Stores the state that the command has produced."""
        digest = blake2b(f"{warren.__version__} {state.index} ".encode(), digest_size=_TOKEN_BYTES)
        digest.update(command)
        token = digest.digest()
        if token in self._states:  # An engine that reopens its log applies entries again.
            return
        self._bytes += len(command) if self._order else 0
        self._states[token], self._tokens[state.index] = state, token
        self._order.append((token, len(command)))
        count_max = min(STATES_MAX, max(STATES_MIN, len(state.nodes)))
        while len(self._order) > count_max or self._bytes > BYTES_MAX:
            oldest, _ = self._order.popleft()
            self._tokens.pop(self._states.pop(oldest).index, None)
            self._bytes -= self._order[0][1]

    def token(self, index: int) -> bytes:
        """Returns the token of the state with this index, or nothing if it is not kept."""
        return self._tokens.get(index, b"")

    def state(self, token: bytes) -> ClusterState | None:
        """Returns the state with this token, or None if it is not kept."""
        return self._states.get(token)
