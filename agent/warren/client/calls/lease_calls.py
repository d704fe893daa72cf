"""The `Client` methods for leases."""

from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.client import answers
from warren.client.calls.rpc import RpcCalls
from warren.model.leases import LeaseClaim, LeaseView


class LeaseCalls(RpcCalls):
    """Acquires, renews, releases and lists leases."""

    def take_lease(
        self,
        name: str,
        *,
        valid: timedelta,
        holder: str = "",
        reason: str = "",
        job: str = "",
        break_because: str = "",
        dry_run: bool = False,
    ) -> answers.LeaseTaken:
        """Tries once to acquire a lease. `lease_holding.take` retries until it succeeds.

        A non-empty `break_because` takes the lease from its current holder, for that reason.
        """
        request = warren_pb2.TakeLeaseRequest(
            lease=warren_pb2.Lease(name=name, holder=holder, reason=reason, job=job),
            break_because=break_because,
            dry_run=dry_run,
        )
        request.lease.valid.FromTimedelta(valid)
        # The manager overwrites these times, but cannot decode a message that lacks them.
        request.lease.taken_at.GetCurrentTime()
        request.lease.expires_at.GetCurrentTime()
        return convert.from_message(self._call("TakeLease", request), answers.LeaseTaken)

    def renew_lease(self, claim: LeaseClaim) -> LeaseView:
        """Extends a lease. Raises FailedPrecondition if someone else holds it."""
        return self._rpc("RenewLease", LeaseView, claim=claim)

    def release_lease(self, claim: LeaseClaim) -> answers.LeaseReleased:
        """Releases a lease if the caller still holds it."""
        return self._rpc("ReleaseLease", answers.LeaseReleased, claim=claim)

    def list_leases(self) -> tuple[LeaseView, ...]:
        """Returns the leases that are not free, sorted by name."""
        return self._rpc_list("ListLeases", LeaseView)
