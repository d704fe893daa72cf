"""Simulates the followers m2 and m3, which share the leader's log and have their own keys."""

from collections.abc import Callable
from dataclasses import replace
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.bootstrap.node_files import NodeCredentials
from warren.manager.api.autolock import AutolockApi
from warren.manager.api.members import MembersApi
from warren.manager.api.stores import StoresApi
from warren.manager.authorization import ROOT
from warren.manager.context import ManagerContext
from warren.manager.rpc.forwarding import Forwarder
from warren.model.assignments import ManagerAddress
from warren.model.errors import Unavailable
from warren.model.views import MemberView
from warren.store.locking import Keyring
from warren.testing.fake_log import FakeLog


class LeaderLog(FakeLog):
    """A log whose member stays the leader, because no other manager could take over."""

    async def transfer_leadership(self, timeout: timedelta, to: str = "") -> None:
        raise Unavailable("no other manager is ready to become the leader")

    def install_snapshot(self, snapshot: bytes) -> None:
        """Replaces the entire state."""
        self._require_leader().restore(snapshot)


class LocalForwarder(Forwarder):
    """Calls the real handlers of the followers in this process."""

    def __init__(
        self,
        keyrings: dict[str, Keyring],
        context: ManagerContext,
        credentials: Callable[[], NodeCredentials],
    ) -> None:
        super().__init__(context, credentials)
        self._keyrings = keyrings

    async def member(self, manager: ManagerAddress) -> MemberView:
        api = MembersApi(self._context_of(manager))
        answer = await api.get_member(warren_pb2.GetMemberRequest(), ROOT)
        return replace(convert.from_message(answer, MemberView), node_id=manager.node_id)

    async def unlock_member(
        self, manager: ManagerAddress, request: warren_pb2.UnlockRequest
    ) -> None:
        await AutolockApi(self._context_of(manager)).unlock_member(request, ROOT)

    async def call_manager(self, manager, method, request, timeout):
        api = StoresApi(self._context_of(manager), self.call_manager)
        return await getattr(api, convert.snake_case(method))(request, ROOT)

    def _context_of(self, manager: ManagerAddress) -> ManagerContext:
        return replace(self._context, keyring=self._keyrings[manager.node_id])
