"""Issues, renews, lists and revokes user credentials.

A credential is stored in the replicated state when its first certificate is issued. Each
certificate names its credential and is useless without it. The leader signs with the CA key, which
never leaves the managers.
"""

import asyncio
import logging
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

from warren.api import convert, warren_pb2
from warren.api.methods import PEER
from warren.bootstrap import access_tokens
from warren.manager.api import writes
from warren.manager.api.certificates import user_ca
from warren.manager.api.writes import WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller, peering_of, require_unexpired
from warren.manager.context import ManagerContext, cluster_of
from warren.model.accesses import (
    USER_NAME,
    Access,
    AccessRole,
    AccessToken,
    check_validity,
    controlled_kinds,
    id_before,
    is_login_name,
    limited_stacks,
)
from warren.model.errors import FailedPrecondition, InvalidInput, NotFound
from warren.model.identity_providers import UsedToken
from warren.pki import certificates
from warren.pki.certificates import OPERATOR_LIFETIME
from warren.state.cluster import ClusterState
from warren.state.commands import AddLogin, Batch, Command, PutAccess, RemoveAccess

logger = logging.getLogger(__name__)

TOKEN_LIFETIME = timedelta(days=30)


class AccessesApi:
    """Handles the credential RPCs."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._changing = asyncio.Lock()
        """Held during a renewal or a revocation, since the first could undo the second."""

    async def issue_operator_certificate(
        self, request: warren_pb2.IssueOperatorCertificateRequest, caller: ApiCaller
    ) -> warren_pb2.IssueOperatorCertificateResponse:
        access_id = caller.mark or self._context.new_call()[:8]
        access = await self._requested(request, caller, request.name, OPERATOR_LIFETIME)
        access = replace(access, id=access_id)
        return await self._issue_certificate(request.csr, access, caller)

    async def create_token(
        self, request: warren_pb2.CreateTokenRequest, caller: ApiCaller
    ) -> warren_pb2.AccessToken:
        """Creates an API token. A retry returns the same token, although its text is not stored."""
        if not request.name and is_login_name(caller.name):
            raise InvalidInput("is required for a user of an identity provider", path="name")
        access = await self._requested(request, caller, request.name or caller.name, TOKEN_LIFETIME)
        key = cluster_of(await self._context.store.barrier()).ca_key
        token = access_tokens.new(key=key, call=caller.key() or self._context.new_call())
        access = replace(access, id=token.id, token_hash=token.secret_hash)
        await writes.commit(self._context, caller, PutAccess(access=access))
        stored = self._context.store.state.accesses.get(token.id)
        if stored is None:
            raise FailedPrecondition(f"token {token.id} was revoked after it was created")
        logger.info("token %s for %s issued by %s", stored.id, stored.name, caller.name)
        response: warren_pb2.AccessToken = convert.to_message(
            AccessToken(access=stored, text=token.text())
        )
        return response

    async def issue_login(
        self, request: warren_pb2.IssueLoginRequest, caller: ApiCaller
    ) -> warren_pb2.IssueOperatorCertificateResponse:
        """Stores the credential of a sign-in. The calling manager has verified its token."""
        access = convert.from_message(request.access, Access)
        command = AddLogin(access=access, token=convert.from_message(request.token, UsedToken))
        await writes.commit(self._context, replace(caller, name=access.name), command)
        logger.info("%s signed in with credential %s", access.name, access.id)
        cluster, now = cluster_of(self._context.store.state), self._context.now()
        authority, csr = user_ca(cluster), request.csr
        return warren_pb2.IssueOperatorCertificateResponse(
            certificate=certificates.sign_user(authority, csr, access, now) if csr else "",
            ca_certificate=authority.certificate,
            endpoints=self._context.client_endpoints(),
            cluster=cluster.spec.name,
            access=access.id,
        )

    async def renew_access(
        self, request: warren_pb2.RenewAccessRequest, caller: ApiCaller
    ) -> warren_pb2.IssueOperatorCertificateResponse:
        if PEER in caller.roles:
            return self._renew_peer(await self._context.store.barrier(), request.csr, caller)
        async with self._changing:
            await self._context.store.settle()
            access, now = self._context.store.state.accesses.get(caller.access), self._context.now()
            if access is None:
                raise FailedPrecondition(f"the certificate of {caller.name} cannot be renewed")
            require_unexpired(access.name, access.expires_at, now)
            renewed = replace(access, expires_at=access.expiry_from(now))
            return await self._issue_certificate(request.csr, renewed, caller)

    async def list_accesses(
        self, request: warren_pb2.ListAccessesRequest, caller: ApiCaller
    ) -> warren_pb2.ListAccessesResponse:
        state = await self._context.store.barrier()
        found = sorted(state.accesses.values(), key=lambda access: (access.name, access.issued_at))
        return warren_pb2.ListAccessesResponse(accesses=map(convert.to_message, found))

    async def revoke_access(
        self, request: warren_pb2.RevokeAccessRequest, caller: ApiCaller
    ) -> warren_pb2.RevokeAccessResponse:
        options, now = WriteOptions(caller=caller), self._context.now()

        def decide(
            state: ClusterState, _: WriteOptions
        ) -> WriteIntent[warren_pb2.RevokeAccessResponse]:
            commands = revocation_commands(state, request.access, by=caller.name, now=now)
            count = sum(isinstance(each, RemoveAccess) for each in commands)
            return WriteIntent(
                command=Batch(commands=commands) if commands else None,
                version=state.index,
                respond=lambda changed, _: warren_pb2.RevokeAccessResponse(
                    changed=changed, revoked=count
                ),
                summary=f"credential {request.access} revoked",
            )

        async with self._changing:
            return await execute_write(self._context, options, decide)

    async def _requested(
        self, request: Any, caller: ApiCaller, name: str, valid: timedelta
    ) -> Access:
        """Returns the credential that a request asks for, without an ID. `valid` is the default."""
        if error := USER_NAME.check(name):
            raise InvalidInput(error, path="name")
        now, not_after = self._context.now(), None
        if request.HasField("valid"):
            valid = request.valid.ToTimedelta()
        if request.HasField("not_after"):  # A certificate has no fractions of a second.
            not_after = request.not_after.ToDatetime(tzinfo=UTC).replace(microsecond=0)
        check_validity(valid, not_after, now)
        configured = cluster_of(await self._context.store.barrier()).spec.stacks
        if request.stacks and request.controls:
            raise InvalidInput("cannot be combined with controls", path="stacks")
        access = Access(
            id="",
            name=name,
            role=_role(request),
            issued_at=now,
            issued_by=caller.name,
            issued_with=caller.access if is_login_name(caller.name) else "",
            valid=valid,
            expires_at=now,
            controls=controlled_kinds(request.controls, _role(request)),
            not_after=not_after,
            stacks=limited_stacks(request.stacks, _role(request), configured),
        )
        return replace(access, expires_at=access.expiry_from(now))

    def _renew_peer(
        self, state: ClusterState, csr: str, caller: ApiCaller
    ) -> warren_pb2.IssueOperatorCertificateResponse:
        """Renews a dialer's certificate. Nothing is stored, so a peer cannot fill the log."""
        peering, authority = peering_of(caller, state), user_ca(cluster_of(state))
        certificate = certificates.sign_peer(
            authority, csr, name=caller.name, access_id=peering.access_id, now=self._context.now()
        )
        return warren_pb2.IssueOperatorCertificateResponse(
            certificate=certificate, ca_certificate=authority.certificate, access=peering.access_id
        )

    async def _issue_certificate(
        self, csr: str, access: Access, caller: ApiCaller
    ) -> warren_pb2.IssueOperatorCertificateResponse:
        cluster, now = cluster_of(await self._context.store.barrier()), self._context.now()
        authority = user_ca(cluster)
        # Sign first, so that an invalid signing request does not leave a credential behind.
        certificate = certificates.sign_user(authority, csr, access, now)
        try:
            # Renewing a sign-in changes nothing, and must not bring back a revoked one.
            if not access.login and self._context.store.state.accesses.get(access.id) != access:
                await writes.commit(self._context, caller, PutAccess(access=access))
        except FailedPrecondition:
            if access.role is not AccessRole.OPERATOR or access.controls or access.not_after:
                raise
            # Some managers predate stored credentials, so issue the certificate as they would.
            certificate = certificates.sign_operator(authority, csr, name=access.name, now=now)
            access = replace(access, id="")
        logger.info("credential %s for %s issued by %s", access.id, access.name, caller.name)
        return warren_pb2.IssueOperatorCertificateResponse(
            certificate=certificate,
            ca_certificate=authority.certificate,
            endpoints=self._context.client_endpoints(),
            cluster=cluster.spec.name,
            access=access.id,
        )


def revocation_commands(
    state: ClusterState, id_or_name: str, *, by: str, now: datetime
) -> tuple[Command, ...]:
    """Returns the commands that revoke one credential by ID, or all credentials of a user.

    Revoking by user also covers legacy certificates, which have a name but no credential ID. Raises
    NotFound if the argument is neither a known ID nor a valid user name.
    """
    if id_or_name in state.accesses:
        return (RemoveAccess(access_id=id_or_name),)
    owned = [
        each for each in state.accesses.values() if each.name == id_or_name and not each.revoked
    ]
    removed = tuple(RemoveAccess(access_id=each.id) for each in owned)
    if USER_NAME.check(id_or_name) and not owned:
        raise NotFound(f"credential {id_or_name} not found")
    if id_before(id_or_name) in state.accesses or is_login_name(id_or_name):
        return removed
    before = Access(
        id=id_before(id_or_name),
        name=id_or_name,
        issued_at=now,
        issued_by=by,
        valid=OPERATOR_LIFETIME,
        expires_at=now + OPERATOR_LIFETIME,
        revoked=True,
    )
    return (*removed, PutAccess(access=before))


def _role(request: Any) -> AccessRole:
    return AccessRole[warren_pb2.AccessRole.Name(request.role).removeprefix("ACCESS_ROLE_")]
