"""The `Client` methods for workload identities and their CA."""

from datetime import timedelta

from warren.client.calls.rpc import RpcCalls
from warren.model.identity_ca import IdentityCaView, IdentityView


class IdentityCalls(RpcCalls):
    """Reads the identities of tasks, and rotates the identity CA."""

    def get_identity_ca(self) -> IdentityCaView:
        """Returns the identity CA. It has no certificates until a task has needed one."""
        return self._rpc("GetIdentityCa", IdentityCaView)

    def list_identities(self, service: str = "") -> tuple[IdentityView, ...]:
        """Returns the identities of all tasks, or of one service's, sorted by service and slot."""
        return self._rpc_list("ListIdentities", IdentityView, service=service)

    def rotate_identity_ca(
        self,
        *,
        overlap: timedelta = timedelta(),
        older_than: timedelta = timedelta(),
        dry_run: bool = False,
    ) -> bool:
        """Starts a rotation of the identity CA. Returns False if there is nothing to do.

        The old CA keeps signing for `overlap`. If a rotation is already in progress, its overlap is
        counted from now if that makes it end sooner.
        """
        return self._rpc_changed(
            "RotateIdentityCa", overlap=overlap, older_than=older_than, dry_run=dry_run
        )
