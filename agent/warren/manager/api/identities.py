"""Handles the RPCs for workload identities, and provides the leader loop that rotates their CA.

The state holds the phase of a rotation, and each node reports its own progress and certificates in
its session. A new leader therefore continues once the nodes have reconnected to it.
"""

import asyncio
import logging
from contextlib import suppress
from dataclasses import replace
from datetime import datetime, timedelta

from warren.api import convert, warren_pb2
from warren.core.cluster import identity_rotation, identity_views
from warren.core.cluster.identity_rotation import Reports
from warren.manager.api.writes import WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.time_slices import map_sliced
from warren.manager.workers.sessions import Sessions
from warren.model.errors import InvalidInput, WarrenError
from warren.model.identity_ca import IdentityCaView
from warren.pki import certificates, identity_certificates
from warren.retrying import RetryBackoff
from warren.state.cluster import ClusterState
from warren.store.watch import wait_until

logger = logging.getLogger(__name__)

OVERLAP_MAX = timedelta(days=365)
POLL_INTERVAL = timedelta(seconds=0.2)
"""The interval between checks of the nodes' progress, which does not change the state."""


class IdentitiesApi:
    """Handles GetIdentityCa, RotateIdentityCa and ListIdentities."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions

    async def get_identity_ca(
        self, request: warren_pb2.GetIdentityCaRequest, caller: ApiCaller
    ) -> warren_pb2.IdentityCaView:
        state = await self._context.store.barrier()
        view = ca_view(state, self._sessions.identity_reports(), self._context.now())
        response: warren_pb2.IdentityCaView = convert.to_message(view)
        return response

    async def list_identities(
        self, request: warren_pb2.ListIdentitiesRequest, caller: ApiCaller
    ) -> warren_pb2.ListIdentitiesResponse:
        state = await self._context.store.barrier()
        if request.service:
            state.require_service(request.service)
        tasks = state.tasks_of(request.service) if request.service else state.tasks.values()
        reports = self._sessions.identity_reports()
        views = identity_views.of_tasks(state, tasks, reports, self._context.now())
        return warren_pb2.ListIdentitiesResponse(
            identities=await map_sliced(convert.to_message, views)
        )

    async def rotate_identity_ca(
        self, request: warren_pb2.RotateIdentityCaRequest, caller: ApiCaller
    ) -> warren_pb2.RotateCaResponse:
        """Starts a rotation, or shortens the overlap of the one that is in progress."""
        now, older_than = self._context.now(), request.older_than.ToTimedelta()
        overlap = request.overlap.ToTimedelta()
        if not timedelta() <= overlap <= OVERLAP_MAX:
            raise InvalidInput(f"must be between 0s and {OVERLAP_MAX.days}d", path="overlap")

        def decide(
            state: ClusterState, _: WriteOptions
        ) -> WriteIntent[warren_pb2.RotateCaResponse]:
            cluster, command = cluster_of(state), None
            ca = cluster.identity_ca
            if ca is not None and identity_rotation.is_rotating(state):
                command = identity_rotation.shorten_overlap(ca, now + overlap)
            elif ca is not None:
                created_at, _end = identity_certificates.validity(ca.certificates)
                # The CA's time may come from another leader, whose clock was ahead.
                if max(now - created_at, timedelta()) >= older_than:
                    new = identity_certificates.create_ca(cluster.id, now)
                    command = identity_rotation.start(
                        ca, new.certificate, new.key, now=now, overlap=overlap
                    )
            return WriteIntent(
                command=command,
                version=state.index,
                respond=lambda changed, _: warren_pb2.RotateCaResponse(changed=changed),
                summary="identity CA rotation started or shortened",
            )

        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        return await execute_write(self._context, options, decide)


def ca_view(state: ClusterState, reports: Reports, now: datetime) -> IdentityCaView:
    """Describes the identity CA, with the problems that need an operator."""
    cluster = cluster_of(state)
    ca = cluster.identity_ca
    view = IdentityCaView(
        trust_domain=cluster.id, lifetime=cluster.spec.effective_identity_lifetime
    )
    if ca is None:
        return view
    created_at, expires_at = identity_certificates.validity(ca.certificates)
    return replace(
        view,
        certificates=ca.certificates,
        fingerprint=certificates.digest(ca.certificates).hex(),
        created_at=created_at,
        expires_at=expires_at,
        phase=ca.phase,
        overlap_until=ca.overlap_until,
        nodes_left=identity_rotation.pending_nodes(state, reports),
        warnings=identity_views.warnings(state, reports, expires_at, now),
    )


async def run_rotation(context: ManagerContext, sessions: Sessions) -> None:
    """Advances rotations of the identity CA until canceled."""
    store, retrying = context.store, RetryBackoff()
    applied_at: datetime | None = None
    while True:
        await wait_until(lambda: identity_rotation.is_rotating(store.state), store.changes)
        count = store.changes.count
        if identity_rotation.pending_nodes(store.state, sessions.identity_reports()):
            applied_at, command = None, None
        else:
            applied_at = applied_at or context.now()
            command = identity_rotation.advance(store.state, applied_at, context.now())
        if command is None:
            with suppress(TimeoutError):
                async with asyncio.timeout(POLL_INTERVAL.total_seconds()):
                    await store.changes.wait_newer(count)
            continue
        try:
            await store.commit(command)
        except WarrenError as error:
            logger.warning("could not advance the rotation of the identity CA: %s", error)
            await retrying.wait()
            continue
        retrying.succeeded()
        applied_at = None
        logger.info("identity CA rotation: phase %s", command.ca.phase.value)
