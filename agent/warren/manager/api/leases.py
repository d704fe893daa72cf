"""Acquires, renews, releases and lists leases.

A lease that someone else holds is a normal response, not an error, and the client polls until it is
free. Each poll is an attempt to acquire, so there is no race between checking and acquiring.
"""

import logging
from dataclasses import replace
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.manager.api import writes
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.constraints import DNS_LABEL
from warren.model.errors import Conflict, FailedPrecondition, InvalidInput, PermissionDenied
from warren.model.leases import MAINTENANCE, Lease, LeaseClaim, LeaseView
from warren.state import leases
from warren.state.cluster import ClusterState
from warren.state.commands import ReleaseLease, RenewLease, TakeLease

logger = logging.getLogger(__name__)

TTL_MIN, TTL_MAX = timedelta(seconds=10), timedelta(days=1)
TEXT_MAX = 500
"""The maximum length of a lease's holder, reason or job URL, in characters."""


class LeasesApi:
    """Handles the lease RPCs."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def take_lease(
        self, request: warren_pb2.TakeLeaseRequest, caller: ApiCaller
    ) -> warren_pb2.TakeLeaseResponse:
        now = self._context.now()
        requested = _validated(convert.from_message(request.lease, Lease), caller)
        _require_permission(requested.name, caller)
        requested = replace(requested, taken_at=now, expires_at=now + requested.valid)
        state = await self._context.store.barrier()
        self._context.store.require_support(TakeLease)
        held = self._view(state, requested.name)
        # An earlier attempt of this call may hold the lease, and only the log can determine that.
        is_held = held is not None and not leases.is_free(held) and not request.break_because
        if request.dry_run or (is_held and caller.attempt == 1):
            return _response(held if is_held else None, taken=not is_held)
        command = TakeLease(lease=requested, break_because=request.break_because, now=now)
        try:
            applied = await writes.commit(self._context, caller, command)
        except Conflict:
            state = await self._context.store.barrier()
            return _response(self._view(state, requested.name), taken=False)
        seen = self._view(self._context.store.state, requested.name)
        taken = seen is not None and seen.lease.token == applied.index
        if taken:
            logger.info("lease %s acquired by %s", requested.name, requested.holder)
        return _response(seen, taken=taken)

    async def renew_lease(
        self, request: warren_pb2.RenewLeaseRequest, caller: ApiCaller
    ) -> warren_pb2.LeaseView:
        claim = convert.from_message(request.claim, LeaseClaim)
        _require_permission(claim.name, caller)
        command = RenewLease(claim=claim, now=self._context.now())
        await self._context.store.commit(command, key=caller.key())
        seen = self._view(self._context.store.state, claim.name)
        if seen is None or seen.lease.token != claim.token:
            raise FailedPrecondition(leases.claim_error(self._context.store.state, claim))
        view: warren_pb2.LeaseView = convert.to_message(seen)
        return view

    async def release_lease(
        self, request: warren_pb2.ReleaseLeaseRequest, caller: ApiCaller
    ) -> warren_pb2.ReleaseLeaseResponse:
        """Releases a lease. Does nothing if the caller no longer holds it."""
        claim = convert.from_message(request.claim, LeaseClaim)
        _require_permission(claim.name, caller)
        command = ReleaseLease(claim=claim, now=self._context.now())
        state = await self._context.store.barrier()
        if caller.attempt == 1 and leases.claim_error(state, claim):
            return warren_pb2.ReleaseLeaseResponse(changed=False)
        await writes.commit(self._context, caller, command)
        logger.info("lease %s released by %s", claim.name, caller.name)
        left = self._view(self._context.store.state, claim.name)
        mine = left is not None and left.lease.token == claim.token
        return warren_pb2.ReleaseLeaseResponse(
            changed=True, unfinished=left.unfinished if left is not None and mine else ()
        )

    async def list_leases(
        self, request: warren_pb2.ListLeasesRequest, caller: ApiCaller
    ) -> warren_pb2.ListLeasesResponse:
        """Lists the leases that are not free."""
        state = await self._context.store.barrier()
        all_views = [self._view(state, name) for name in sorted(state.leases)]
        found = [seen for seen in all_views if seen is not None and not leases.is_free(seen)]
        return warren_pb2.ListLeasesResponse(leases=map(convert.to_message, found))

    def _view(self, state: ClusterState, name: str) -> LeaseView | None:
        lease = state.leases.get(name)
        return leases.view(state, lease, self._context.now()) if lease is not None else None


def _require_permission(name: str, caller: ApiCaller) -> None:
    if name == MAINTENANCE and caller.is_deployer:
        raise PermissionDenied(f"{caller.name} is a deployer, and cannot use the lease {name}")


def _validated(lease: Lease, caller: ApiCaller) -> Lease:
    if error := DNS_LABEL.check(lease.name):
        raise InvalidInput(error, path="name")
    if not TTL_MIN <= lease.valid <= TTL_MAX:
        raise InvalidInput("must be at least 10 seconds and at most 1 day", path="valid")
    for field in ("holder", "reason", "job"):
        if len(getattr(lease, field)) > TEXT_MAX:
            raise InvalidInput(f"must be at most {TEXT_MAX} characters long", path=field)
    return replace(lease, holder=lease.holder or caller.name)


def _response(seen: LeaseView | None, *, taken: bool) -> warren_pb2.TakeLeaseResponse:
    view = convert.to_message(seen) if seen is not None else None
    return warren_pb2.TakeLeaseResponse(taken=taken, lease=view)
