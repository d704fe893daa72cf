"""The `Client` methods for rollouts."""

from collections.abc import Iterator

from warren.client.calls.rpc import RpcCalls
from warren.model.views import RolloutActed, RolloutView, ServiceHistory


class RolloutCalls(RpcCalls):
    """Inspects and controls rollouts."""

    def get_rollout(self, service: str, rollout: str = "", *, stale: bool = False) -> RolloutView:
        """Returns a rollout by ID, by default the latest. Raises NotFound if there is none."""
        return self._rpc("GetRollout", RolloutView, service=service, rollout=rollout, stale=stale)

    def list_rollouts(
        self, service: str = "", *, live: bool = False, stale: bool = False
    ) -> tuple[RolloutView, ...]:
        """Returns the latest rollout of every service, or the recent rollouts of one service.

        With `live`, only unfinished rollouts are returned.
        """
        return self._rpc_list("ListRollouts", RolloutView, service=service, live=live, stale=stale)

    def watch_rollout(
        self, service: str, rollout: str = "", *, timeout: float
    ) -> Iterator[RolloutView]:
        """Yields the rollout now and after each change, until it has finished.

        Raises DeadlineExceeded after `timeout` seconds.
        """
        return self._rpc_stream(
            "WatchRollout", RolloutView, timeout, service=service, rollout=rollout
        )

    def get_history(self, service: str, *, stale: bool = False) -> ServiceHistory:
        """Returns the service's retained revisions and recent rollouts."""
        return self._rpc("GetHistory", ServiceHistory, service=service, stale=stale)

    def promote_rollout(
        self,
        service: str,
        rollout: str = "",
        *,
        step: int = 0,
        full: bool = False,
        weight: int | None = None,
        dry_run: bool = False,
    ) -> RolloutActed:
        """Promotes a rollout that is waiting for promotion.

        With `step`, nothing changes unless the rollout is at that step. `full` promotes it through
        all remaining steps. `weight` instead holds a canary at that percentage of the traffic.
        """
        return self._rpc(
            "PromoteRollout",
            RolloutActed,
            service=service,
            rollout=rollout,
            step=step,
            full=full,
            weight=weight,
            dry_run=dry_run,
        )

    def pause_rollout(
        self, service: str, rollout: str = "", *, dry_run: bool = False
    ) -> RolloutActed:
        """Pauses a rollout until it is resumed or aborted."""
        return self._rpc(
            "PauseRollout", RolloutActed, service=service, rollout=rollout, dry_run=dry_run
        )

    def resume_rollout(
        self, service: str, rollout: str = "", *, dry_run: bool = False
    ) -> RolloutActed:
        """Resumes a paused rollout. Earlier failures no longer count against it."""
        return self._rpc(
            "ResumeRollout", RolloutActed, service=service, rollout=rollout, dry_run=dry_run
        )

    def abort_rollout(
        self, service: str, rollout: str = "", *, reason: str = "", dry_run: bool = False
    ) -> RolloutActed:
        """Aborts a rollout and rolls it back. `rollouts.wait_rollout` waits for the rollback."""
        return self._rpc(
            "AbortRollout",
            RolloutActed,
            service=service,
            rollout=rollout,
            reason=reason,
            dry_run=dry_run,
        )

    def roll_back_service(
        self,
        service: str,
        revision: int = 0,
        *,
        rollout: str = "",
        reason: str = "",
        dry_run: bool = False,
    ) -> RolloutActed:
        """Rolls back to a retained revision. A `revision` of 0 means the previous good one."""
        return self._rpc(
            "RollBackService",
            RolloutActed,
            service=service,
            rollout=rollout,
            revision=revision,
            reason=reason,
            dry_run=dry_run,
        )
