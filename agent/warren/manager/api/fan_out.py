"""Sends one request to many nodes concurrently."""

import asyncio
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Sequence
from typing import TypeVar

from warren.model.nodes import Node
from warren.state.cluster import ClusterState

T = TypeVar("T")
R = TypeVar("R")

_CONCURRENCY = 50
WIDE = 250
"""The concurrency for requests with small responses that may each take seconds."""


def nodes_named(state: ClusterState, names: Iterable[str]) -> Sequence[Node]:
    """Returns the nodes with the given names or IDs, or all nodes if none is given."""
    found = {node.id: node for node in map(state.require_node, names)}
    return sorted((found or state.nodes).values(), key=lambda node: node.spec.name)


async def gather(
    query: Callable[[T], Awaitable[R]], items: Iterable[T], *, concurrency: int = _CONCURRENCY
) -> list[R]:
    """Returns the response for each item, in order. An error cancels the remaining queries."""
    semaphore = asyncio.Semaphore(concurrency)

    async def limited(item: T) -> R:
        async with semaphore:
            # Queries that never wait would otherwise all run in one iteration of the event loop.
            await asyncio.sleep(0)
            return await query(item)

    pending = [asyncio.create_task(limited(item)) for item in items]
    try:
        return await asyncio.gather(*pending)
    finally:
        for each in pending:
            each.cancel()


async def query_nodes(
    nodes: Sequence[Node], query: Callable[[Node], Awaitable[T]]
) -> AsyncGenerator[T, None]:
    """Yields each node's response as it arrives."""
    semaphore = asyncio.Semaphore(_CONCURRENCY)

    async def limited(node: Node) -> T:
        async with semaphore:
            return await query(node)

    pending = [asyncio.create_task(limited(node)) for node in nodes]
    try:
        for response in asyncio.as_completed(pending):
            yield await response
    finally:
        for each in pending:
            each.cancel()
