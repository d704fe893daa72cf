"""The `Client` methods for the images on nodes."""

from collections.abc import Iterator, Sequence
from datetime import timedelta

from warren.client.calls.rpc import RpcCalls
from warren.model.views import NodeImages

LIST_TIMEOUT = timedelta(seconds=30)
PRUNE_TIMEOUT = timedelta(minutes=15)


class ImageCalls(RpcCalls):
    """Lists and prunes images."""

    def list_images(
        self, nodes: Sequence[str] = (), *, timeout: timedelta = LIST_TIMEOUT
    ) -> Iterator[NodeImages]:
        """Yields the images of the given nodes (default: all), with the reason each one is kept.

        Results arrive as the nodes respond. If a node does not respond, its `trouble` field says
        why. Raises NotFound for an unknown node.
        """
        return self._rpc_stream("ListImages", NodeImages, timeout.total_seconds(), nodes=nodes)

    def prune_images(
        self,
        nodes: Sequence[str] = (),
        *,
        dry_run: bool = False,
        timeout: timedelta = PRUNE_TIMEOUT,
    ) -> Iterator[NodeImages]:
        """Removes unused images, and yields what each node removed as it finishes."""
        return self._rpc_stream(
            "PruneImages", NodeImages, timeout.total_seconds(), nodes=nodes, dry_run=dry_run
        )


# These names were released and remain as aliases.
LISTING = LIST_TIMEOUT
PRUNING = PRUNE_TIMEOUT
