"""Handles RotateCa, and provides the leader loop that advances a CA rotation.

The state holds the phase of the rotation, and each node reports its own progress in its session. A
new leader therefore continues once the nodes have reconnected to it.
"""

import asyncio
import logging
from contextlib import suppress
from datetime import timedelta

from warren.api import warren_pb2
from warren.core.cluster import ca_rotation
from warren.manager.api.writes import WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.workers.sessions import Sessions
from warren.model.errors import FailedPrecondition, WarrenError
from warren.pki import certificates
from warren.retrying import RetryBackoff
from warren.state.cluster import ClusterState
from warren.state.commands import SetCa
from warren.store.watch import wait_until

logger = logging.getLogger(__name__)

POLL_INTERVAL = timedelta(seconds=0.5)
"""The interval between checks of the nodes' progress, which does not change the state."""


class CaApi:
    """Handles the RotateCa RPC."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions

    async def rotate_ca(
        self, request: warren_pb2.RotateCaRequest, caller: ApiCaller
    ) -> warren_pb2.RotateCaResponse:
        """Starts a rotation, or shortens the overlap period for users if one is in progress."""
        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        now, overlap = self._context.now(), request.overlap.ToTimedelta()
        oldest = now - request.older_than.ToTimedelta()

        def decide(
            state: ClusterState, _: WriteOptions
        ) -> WriteIntent[warren_pb2.RotateCaResponse]:
            cluster = cluster_of(state)
            command: SetCa | None = None
            if cluster.ca_rotation is not None:
                command = ca_rotation.shorten_overlap(cluster, now + overlap)
            elif certificates.valid_since(cluster.ca_certificate) <= oldest:
                self._require_nodes_ready(state)
                next_ca = certificates.create_ca(cluster.id, cluster.spec.name, now)
                command = ca_rotation.start(
                    cluster, next_ca.certificate, next_ca.key, now=now, overlap=overlap
                )
            return WriteIntent(
                command=command,
                version=state.index,
                respond=lambda changed, _: warren_pb2.RotateCaResponse(changed=changed),
                summary="CA rotation started or shortened",
            )

        return await execute_write(self._context, options, decide)

    def _require_nodes_ready(self, state: ClusterState) -> None:
        """Requires that every node is connected and supports CA rotation.

        A disconnected node would stall the rotation, and an outdated one would be locked out.
        """
        disconnected, old = [], []
        for node in sorted(state.nodes.values(), key=lambda node: node.spec.name):
            session = self._sessions.get(node.id)
            if session is None:
                disconnected.append(node.spec.name)
            elif not session.follows_ca:
                old.append(node.spec.name)
        if disconnected:
            raise FailedPrecondition(
                f"cannot rotate the CA while nodes are not connected: {', '.join(disconnected)}. "
                "Every node must receive the new CA; start them, or remove them from the cluster"
            )
        if old:
            raise FailedPrecondition(
                "cannot rotate the CA while nodes run an older release of Warren: "
                f"{', '.join(old)}; upgrade them first"
            )


async def run_rotation(context: ManagerContext, sessions: Sessions) -> None:
    """Advances CA rotations until canceled."""
    store, retrying = context.store, RetryBackoff()
    while True:
        await wait_until(
            lambda: store.state.cluster and store.state.cluster.ca_rotation, store.changes
        )
        count = store.changes.count
        command = ca_rotation.advance(store.state, sessions.ca_followed(), context.now())
        if command is None:
            with suppress(TimeoutError):
                async with asyncio.timeout(POLL_INTERVAL.total_seconds()):
                    await store.changes.wait_newer(count)
            continue
        try:
            await store.commit(command)
        except WarrenError as error:
            logger.warning("could not advance the CA rotation: %s", error)
            await retrying.wait()
            continue
        retrying.succeeded()
        rotation = command.ca_rotation
        logger.info("CA rotation: %s", f"phase {rotation.phase.value}" if rotation else "replaced")
