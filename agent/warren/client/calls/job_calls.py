"""The `Client` methods for job runs."""

from collections.abc import Iterator, Mapping, Sequence

from warren.client.calls.rpc import RpcCalls
from warren.model.views import RunActed, RunView


class JobCalls(RpcCalls):
    """Starts, cancels and inspects job runs."""

    def run_job(
        self,
        service: str,
        *,
        env: Mapping[str, str] | None = None,
        args: Sequence[str] = (),
        key: str = "",
        dry_run: bool = False,
    ) -> RunActed:
        """Starts a run. `env` adds to the job's variables, and `args` replaces its arguments.

        Use `watch_run` to follow it. Raises FailedPrecondition if another run is active and the job
        forbids concurrent runs. `key` is an idempotency key: while a run with the same key is
        retained, that run is returned and no new one starts.
        """
        return self._rpc(
            "RunJob", RunActed, service=service, env=env, args=args, key=key, dry_run=dry_run
        )

    def cancel_run(
        self, service: str, run: int = 0, *, reason: str = "", dry_run: bool = False
    ) -> RunActed:
        """Cancels a run, by default the latest. A finished run is left unchanged."""
        return self._rpc(
            "CancelRun", RunActed, service=service, run=run, reason=reason, dry_run=dry_run
        )

    def get_run(self, service: str, run: int = 0, *, stale: bool = False) -> RunView:
        """Returns a run by number, by default the latest. Raises NotFound if it is not retained."""
        return self._rpc("GetRun", RunView, service=service, run=run, stale=stale)

    def list_runs(self, service: str = "", *, stale: bool = False) -> tuple[RunView, ...]:
        """Returns all retained runs of a job, newest first, or the latest run of every job."""
        return self._rpc_list("ListRuns", RunView, service=service, stale=stale)

    def watch_run(self, service: str, run: int = 0, *, timeout: float) -> Iterator[RunView]:
        """Yields the run now and after each change, until it has finished.

        Raises DeadlineExceeded after `timeout` seconds.
        """
        return self._rpc_stream("WatchRun", RunView, timeout, service=service, run=run)
