"""Computes the access mark that is attached to responses to users; see
`api/context_fingerprint.py`.
"""

from warren.api import context_fingerprint
from warren.core.cluster import ca_rotation
from warren.manager.context import ManagerContext
from warren.state.cluster import ClusterState


class AccessMark:
    """Caches the access mark of the latest state until the cluster or its nodes change."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._state: ClusterState | None = None
        self._mark = ""

    def newest(self) -> str:
        """Returns the current mark, or an empty string if there is no cluster yet."""
        state, known = self._context.store.state, self._state
        is_same = (
            known is not None and known.cluster is state.cluster and known.nodes is state.nodes
        )
        if not is_same:
            self._state, self._mark = state, self._compute(state)
        return self._mark

    def _compute(self, state: ClusterState) -> str:
        if state.cluster is None:
            return ""
        trusted, _ = ca_rotation.user_ca(state.cluster)
        return context_fingerprint.fingerprint(trusted, self._context.client_endpoints())
