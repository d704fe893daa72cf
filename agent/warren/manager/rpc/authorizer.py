"""Authorizes every call against the current state of the cluster.

The router does this for all methods, so no handler needs to, and none can forget.
"""

import logging
from collections.abc import Awaitable, Callable
from typing import NoReturn

from warren.api.methods import NODES, PEER, PLANNER, Method
from warren.manager import authorization, request_rules
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext
from warren.model.errors import PermissionDenied, Unauthenticated, Unavailable
from warren.state.cluster import ClusterState

logger = logging.getLogger(__name__)


class Authorizer:
    """Checks that the caller of a method is allowed to call it."""

    def __init__(
        self,
        context: ManagerContext,
        catch_up: Callable[[], Awaitable[ClusterState]] | None = None,
    ) -> None:
        """`catch_up` returns a state with all acknowledged writes, also on a follower."""
        self._context = context
        self._catch_up = catch_up or context.store.barrier

    def precheck(self, method: Method, caller: ApiCaller, address: str = "") -> None:
        """Checks the roles that the caller has presented, which needs no leader.

        Raises PermissionDenied or Unauthenticated if they do not allow the call. `address` is the
        address that the call came from.
        """
        if caller.forwarded and not method.leader:
            raise PermissionDenied(
                f"{method.name} must be sent directly to a manager and cannot be forwarded"
            )
        try:
            authorization.require(caller, method)
            authorization.require_unexpired(caller.name, caller.expires_at, self._context.now())
        except (PermissionDenied, Unauthenticated) as error:
            _reject(method, caller, error, address)

    async def authorize(self, method: Method, caller: ApiCaller) -> ApiCaller:
        """Authorizes the caller just before the call is handled, and returns its current roles.

        The local state may not yet show a new credential, or a node that has just joined or been
        promoted, so a rejection is checked again in the newest state. A follower sends a rejected
        node or peer on to the leader instead.
        """
        store = self._context.store
        try:
            return authorization.authorized(method, caller, store.state, self._context.now())
        except (PermissionDenied, Unauthenticated, Unavailable):
            newest = await (store.barrier() if caller.roles & {*NODES, PEER} else self._catch_up())
        try:
            return authorization.authorized(method, caller, newest, self._context.now())
        except (PermissionDenied, Unauthenticated) as error:
            _reject(method, caller, error)

    def check_request(self, method: Method, request: object, caller: ApiCaller) -> None:
        """Raises PermissionDenied if a planner or a limited credential must not send the request.

        The caller is the one that `authorize` has returned.
        """
        try:
            if PLANNER in caller.roles:
                request_rules.check_plan(method, request, caller.name)
            if caller.scope is not None:
                state = self._context.store.state
                request_rules.check_request(method, request, caller.scope, state)
        except PermissionDenied as error:
            _reject(method, caller, error)

    def state_for(self, method: Method, caller: ApiCaller) -> ClusterState:
        """Returns the part of the local state that the caller may see.

        Raises the reason why the state does not allow the call.
        """
        state = self._context.store.state
        scope = authorization.authorized(method, caller, state, self._context.now()).scope
        return state if scope is None else scope.visible_state(state)


def _reject(method: Method, caller: ApiCaller, error: Exception, address: str = "") -> NoReturn:
    """Logs a rejected call and raises its error. Rejections are logged nowhere else.

    A caller without a certificate is logged only by address, without the port, so that its lines
    are identical and cannot flood the journal.
    """
    origin = caller.origin if caller.roles else ""
    who = f"{caller.name or 'somebody'}{origin and f' ({origin})'}{address and f' at {address}'}"
    call = {"caller": caller.name, "origin": origin, "method": method.name}
    logger.warning("rejected %s from %s: %s", method.name, who, error, extra=call)
    raise error
