"""The `Client` methods for nodes."""

from collections.abc import Sequence
from datetime import timedelta

from warren.client import answers
from warren.client.calls.rpc import RpcCalls
from warren.model.leases import LeaseClaim
from warren.model.nodes import NodeSpec
from warren.model.views import NodeView, Rebalanced


class NodeCalls(RpcCalls):
    """Updates, inspects and removes nodes, and rebalances tasks across them."""

    def apply_node(
        self,
        name: str,
        spec: NodeSpec,
        fields: Sequence[str],
        *,
        expected_version: int = 0,
        dry_run: bool = False,
        lease: LeaseClaim | None = None,
        drain_deadline: timedelta | None = None,
        move_volumes: bool | None = None,
    ) -> answers.NodeApplied:
        """Updates the spec of an existing node.

        With `lease`, the call is rejected if someone else now holds that lease. For a drain,
        `drain_deadline` is the time after which tasks are stopped even without a replacement, and
        `move_volumes` moves the node's local volumes to other nodes.
        """
        return self._rpc(
            "ApplyNode",
            answers.NodeApplied,
            name=name,
            spec=spec,
            fields=fields,
            expected_version=expected_version,
            dry_run=dry_run,
            lease=lease,
            drain_deadline=drain_deadline,
            move_volumes=move_volumes,
        )

    def get_node(self, name: str, *, stale: bool = False) -> NodeView:
        """Returns a node by name or ID."""
        return self._rpc("GetNode", NodeView, name=name, stale=stale)

    def list_nodes(self, *, stale: bool = False) -> tuple[NodeView, ...]:
        """Returns all nodes, sorted by name. A long list is read in pages."""
        return self._rpc_pages("ListNodes", NodeView, lambda view: view.node.spec.name, stale=stale)

    def rebalance(self, *, budget: int = 0, dry_run: bool = False) -> Rebalanced:
        """Starts the first batch of task moves to less loaded nodes. A dry run lists all moves.

        `rebalances.rebalance` repeats this until all moves are done.
        """
        return self._rpc("Rebalance", Rebalanced, budget=budget, dry_run=dry_run)

    def delete_node(self, name: str, *, force: bool = False, dry_run: bool = False) -> bool:
        """Removes a node from the cluster, with `force` even a live one. Returns True if it
        existed.
        """
        return self._rpc_changed("DeleteNode", name=name, force=force, dry_run=dry_run)

    def node_removal_warnings(self, name: str, *, force: bool = False) -> tuple[str, ...]:
        """Returns the leader's warnings from a dry run of `delete_node`."""
        return tuple(self._send("DeleteNode", name=name, force=force, dry_run=True).warnings)

    def check_node_removals(
        self, first: str, others: Sequence[str] = (), *, force: bool = False
    ) -> None:
        """Raises FailedPrecondition unless the nodes can be removed in this order."""
        self._send("DeleteNode", name=first, followed_by=others, force=force, dry_run=True)
