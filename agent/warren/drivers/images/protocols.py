"""Defines the interface of the transfer of images between nodes."""

from collections.abc import (
    AsyncGenerator,
    Callable,
)
from typing import Protocol


class ImagePeers(Protocol):
    """Transfers blobs between the nodes of the cluster."""

    async def serve(self, address: str, admits: Callable[[str], bool]) -> None:
        """Serves the staged and held blobs at the address, to the addresses that it `admits`."""

    async def stop(self) -> None:
        """Stops serving."""

    def fetch(
        self, address: str, digest: str, *, manifest: bool = False
    ) -> AsyncGenerator[bytes, None]:
        """Yields a node's blob, or its index or `manifest`, without verifying it.

        Raises ImageUnavailable if the node fails or lacks it, and Unavailable if it is busy.
        """
