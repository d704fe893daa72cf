"""The `Client` methods for rankings."""

from collections.abc import Sequence

from warren.client.calls.rpc import RpcCalls
from warren.model.leases import LeaseClaim
from warren.model.rankings import RankingApplied, RankingDeleted, RankingSpec, RankingView

_ALL_FIELDS = ("scores", "exclude", "valid")


class RankingCalls(RpcCalls):
    """Manages the node rankings of custom schedulers."""

    def apply_ranking(
        self,
        spec: RankingSpec,
        fields: Sequence[str] = _ALL_FIELDS,
        *,
        expected_version: int = 0,
        dry_run: bool = False,
        lease: LeaseClaim | None = None,
    ) -> RankingApplied:
        """Creates a ranking or replaces the listed `fields` of it, and renews its validity.

        A write that follows another within a second waits for the rest of that second. With
        `lease`, the write is refused if somebody else has taken the lease.
        """
        return self._rpc(
            "ApplyRanking",
            RankingApplied,
            spec=spec,
            fields=fields,
            expected_version=expected_version,
            dry_run=dry_run,
            lease=lease,
        )

    def get_ranking(self, name: str, *, stale: bool = False) -> RankingView:
        """Returns a ranking and its status. Raises NotFound if it is missing."""
        return self._rpc("GetRanking", RankingView, name=name, stale=stale)

    def list_rankings(self, *, stale: bool = False) -> tuple[RankingView, ...]:
        """Returns all rankings, sorted by name."""
        return self._rpc_list("ListRankings", RankingView, stale=stale)

    def delete_ranking(
        self, name: str, *, expected_version: int = 0, dry_run: bool = False
    ) -> RankingDeleted:
        """Removes a ranking, also if services still follow it."""
        return self._rpc(
            "DeleteRanking",
            RankingDeleted,
            name=name,
            expected_version=expected_version,
            dry_run=dry_run,
        )
