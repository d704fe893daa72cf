"""Creates, lists and deletes join tokens. A token's text appears only in the create response."""

import logging
from datetime import timedelta

from warren.api import convert, warren_pb2
from warren.bootstrap import tokens
from warren.manager.api import writes
from warren.manager.api.writes import WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.model.clusters import JoinToken
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.nodes import NodeRole
from warren.model.views import JoinTokenView
from warren.pki import certificates
from warren.state.cluster import ClusterState
from warren.state.commands import AddJoinToken, RemoveJoinToken

logger = logging.getLogger(__name__)

DEFAULT_LIFETIME = timedelta(hours=24)
LIFETIME_MAX = timedelta(days=365)
_ROLES = {
    warren_pb2.NODE_ROLE_MANAGER: NodeRole.MANAGER,
    warren_pb2.NODE_ROLE_WORKER: NodeRole.WORKER,
}


class TokensApi:
    """Handles the join token RPCs."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context

    async def create_join_token(
        self, request: warren_pb2.CreateJoinTokenRequest, caller: ApiCaller
    ) -> warren_pb2.JoinTokenView:
        role = _ROLES.get(request.role)
        if role is None:
            raise InvalidInput("must be manager or worker", path="role")
        lifetime = _lifetime(request)
        cluster = cluster_of(await self._context.store.barrier())
        # The token is derived from the call, so a retry returns it again although it is not stored.
        token = tokens.new(
            role,
            certificates.digest(cluster.ca_certificate),
            key=cluster.ca_key,
            call=caller.key() or self._context.new_call(),
        )
        now = self._context.now()
        stored = JoinToken(
            id=token.id,
            role=role,
            secret_hash=token.secret_hash,
            created_at=now,
            expires_at=now + lifetime,
        )
        await writes.commit(self._context, caller, AddJoinToken(token=stored))
        created = self._context.store.state.tokens.get(token.id)
        if created is None:
            raise FailedPrecondition(f"join token {token.id} was revoked after it was created")
        logger.info("join token %s for a %s created by %s", token.id, role.value, caller.name)
        return _view(created, token.text())

    async def list_join_tokens(
        self, request: warren_pb2.ListJoinTokensRequest, caller: ApiCaller
    ) -> warren_pb2.ListJoinTokensResponse:
        state = await self._context.store.barrier()
        found = sorted(state.tokens.values(), key=lambda token: (token.created_at, token.id))
        return warren_pb2.ListJoinTokensResponse(tokens=[_view(token) for token in found])

    async def delete_join_token(
        self, request: warren_pb2.DeleteJoinTokenRequest, caller: ApiCaller
    ) -> warren_pb2.DeleteJoinTokenResponse:
        def decide(
            state: ClusterState, _: WriteOptions
        ) -> WriteIntent[warren_pb2.DeleteJoinTokenResponse]:
            return WriteIntent(
                command=RemoveJoinToken(token_id=request.id)
                if request.id in state.tokens
                else None,
                version=state.index,
                respond=lambda changed, _: warren_pb2.DeleteJoinTokenResponse(changed=changed),
                summary=f"join token {request.id} revoked",
            )

        return await execute_write(self._context, WriteOptions(caller=caller), decide)


def _lifetime(request: warren_pb2.CreateJoinTokenRequest) -> timedelta:
    if not request.HasField("expires_in"):
        return DEFAULT_LIFETIME
    lifetime = request.expires_in.ToTimedelta()
    if not lifetime:
        return DEFAULT_LIFETIME
    if not timedelta() < lifetime <= LIFETIME_MAX:
        raise InvalidInput("must be greater than 0 and at most 365d", path="expires_in")
    return lifetime


def _view(token: JoinToken, text: str = "") -> warren_pb2.JoinTokenView:
    view: warren_pb2.JoinTokenView = convert.to_message(
        JoinTokenView(
            id=token.id,
            role=token.role,
            created_at=token.created_at,
            expires_at=token.expires_at,
            token=text,
        )
    )
    return view
