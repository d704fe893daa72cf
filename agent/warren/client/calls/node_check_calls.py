"""The `Client` method for the node check."""

from collections.abc import Iterator, Sequence
from datetime import timedelta
from typing import Any

from warren.client.calls.rpc import RpcCalls
from warren.model.node_checks import DEFAULT_TIMEOUT, NodeCheck


class NodeCheckCalls(RpcCalls):
    """Checks nodes."""

    def check_nodes(
        self,
        nodes: Sequence[str] = (),
        *,
        step_timeout: timedelta = DEFAULT_TIMEOUT,
        skip_unchanged: bool = False,
        dry_run: bool = False,
    ) -> Iterator[NodeCheck]:
        """Runs a throwaway task on the given nodes (default: all), and yields each one's result.

        With `skip_unchanged`, a host that has not changed since it passed runs no task. Raises
        NotFound for an unknown node, and Unsupported if the leader is too old.
        """
        return self._rpc_stream(
            "CheckNodes",
            NodeCheck,
            None,
            nodes=nodes,
            step_timeout=step_timeout,
            skip_unchanged=skip_unchanged,
            dry_run=dry_run,
        )


def report(check: NodeCheck) -> dict[str, Any]:
    """Returns a check as the CLI and the module show it."""
    return {
        "node": check.node,
        "outcome": check.outcome.value,
        "message": check.message,
        "steps": [{"name": each.step.value, "error": each.error} for each in check.results],
        "duration_s": round(check.duration.total_seconds(), 2),
    }
