"""The `Client` methods for peerings."""

from collections.abc import Sequence
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.client.calls.rpc import RpcCalls
from warren.model.peerings import PeeringChange, PeeringView

_REDEEM_SECONDS = 15.0
"""The time that the leader may spend on the other cluster's managers."""


class PeeringCalls(RpcCalls):
    """Manages the peerings with other clusters."""

    def invite_peer(
        self,
        name: str,
        *,
        expires_in: timedelta | None = None,
        manager_addresses: Sequence[str] | None = None,
        dry_run: bool = False,
    ) -> PeeringChange:
        """Creates an invitation for the cluster `name`. Only this response contains the token.

        `manager_addresses` replaces the addresses at which the peer reaches this cluster's
        managers. None keeps them, and an empty list selects the managers' own. The token from a dry
        run is good only for a dry run of `accept_peering`.
        """
        return self._rpc(
            "InvitePeer",
            PeeringChange,
            name=name,
            expires_in=expires_in,
            manager_addresses=manager_addresses,
            reset_manager_addresses=manager_addresses is not None,
            dry_run=dry_run,
        )

    def accept_peering(self, name: str, token: str, *, dry_run: bool = False) -> PeeringChange:
        """Redeems an invitation, and names the inviting cluster `name`.

        The call can be repeated with the same token. `peering_waits.wait_linked` waits for a link.
        """
        request = warren_pb2.AcceptPeeringRequest(name=name, token=token, dry_run=dry_run)
        duration = 0.0 if dry_run else _REDEEM_SECONDS
        timeout = None if dry_run else 2 * _REDEEM_SECONDS
        response = self._call("AcceptPeering", request, timeout=timeout, duration=duration)
        return convert.from_message(response, PeeringChange)

    def get_peering(self, name: str, *, stale: bool = False) -> PeeringView:
        """Returns a peering. Raises NotFound if it does not exist."""
        return self._rpc("GetPeering", PeeringView, name=name, stale=stale)

    def list_peerings(self, *, stale: bool = False) -> tuple[PeeringView, ...]:
        """Returns all peerings, sorted by name."""
        return self._rpc_list("ListPeerings", PeeringView, stale=stale)

    def pause_peering(self, name: str, *, dry_run: bool = False) -> PeeringChange:
        """Stops all traffic and all exchange with a peer, and keeps the peering."""
        return self._rpc("PausePeering", PeeringChange, name=name, dry_run=dry_run)

    def resume_peering(self, name: str, *, dry_run: bool = False) -> PeeringChange:
        """Resumes a paused peering."""
        return self._rpc("ResumePeering", PeeringChange, name=name, dry_run=dry_run)

    def delete_peering(self, name: str, *, dry_run: bool = False) -> PeeringChange:
        """Removes a peering. Raises FailedPrecondition if anything is imported from it."""
        return self._rpc("DeletePeering", PeeringChange, name=name, dry_run=dry_run)

    def forget_peer(self, name: str, *, dry_run: bool = False) -> PeeringChange:
        """Lets another cluster take the name of a removed peering, and with it the exports."""
        return self._rpc("ForgetPeer", PeeringChange, name=name, dry_run=dry_run)
