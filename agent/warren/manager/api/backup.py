"""Streams a backup of the entire state to an authorized client.

The backup contains every secret, so managers never write it to disk; the client encrypts it before
storing it. The CA key is included only for root on a manager, who can read it anyway: the key lets
its holder impersonate any operator or node. A cluster restored without it gets a new CA. The
same holds for the identity CA, whose key lets its holder impersonate any service.
"""

import asyncio
import logging
from collections.abc import AsyncGenerator, Iterator
from dataclasses import replace
from datetime import datetime

import warren
from warren.api import convert, warren_pb2
from warren.core.federation import lifecycle
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.model.services import Secret
from warren.model.views import BackupHead
from warren.state import versions
from warren.state.cluster import ClusterState
from warren.store import store

logger = logging.getLogger(__name__)

PART_BYTES = 256 << 10


class BackupApi:
    """Handles the Backup RPC."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def backup(
        self, request: warren_pb2.BackupRequest, caller: ApiCaller
    ) -> AsyncGenerator[warren_pb2.BackupPart, None]:
        """Streams a point-in-time snapshot. States are immutable, so writes continue meanwhile."""
        state = await self._context.store.barrier()
        if not caller.is_root:
            state = _without_ca_key(state)
        head = head_of(state, self._context.now())
        logger.info("backup at index %s started for %s", state.index, caller.name)
        yield warren_pb2.BackupPart(head=convert.to_message(head))
        parts = _parts(store.snapshot_chunks(state))
        while (part := await asyncio.to_thread(next, parts, b"")) != b"":
            yield warren_pb2.BackupPart(data=part)
        self._context.backups.set(head.created_at)
        logger.info("backup at index %s sent to %s", state.index, caller.name)


def head_of(state: ClusterState, now: datetime) -> BackupHead:
    """Returns the description of a backup of this state."""
    cluster = cluster_of(state)
    return BackupHead(
        cluster=cluster.spec.name,
        cluster_id=cluster.id,
        created_at=now,
        index=state.index,
        nodes=len(state.nodes),
        services=len(state.services),
        commands_version=versions.COMMANDS_VERSION,
        warren=warren.__version__,
    )


def _without_ca_key(state: ClusterState) -> ClusterState:
    cluster = cluster_of(state)
    rotation = cluster.ca_rotation
    if rotation is not None:
        rotation = replace(rotation, next_key=Secret(""))
    cluster = replace(cluster, ca_key=Secret(""), ca_rotation=rotation, identity_ca=None)
    return replace(state, cluster=cluster, peerings=lifecycle.without_credentials(state))


def _parts(pieces: Iterator[bytes]) -> Iterator[bytes]:
    """Combines small pieces into fewer, larger messages."""
    buffer = bytearray()
    for piece in pieces:
        buffer += piece
        if len(buffer) >= PART_BYTES:
            yield bytes(buffer)
            buffer.clear()
    if buffer:
        yield bytes(buffer)
