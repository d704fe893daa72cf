"""Invites, accepts, lists, pauses and removes peerings.

Only accepting an invitation contacts the other cluster, and a dry run never does. A token's text
appears only in the response that creates it.
"""

import hmac
from collections.abc import Callable
from dataclasses import replace
from datetime import datetime, timedelta

from warren.api import convert, status, warren_pb2
from warren.bootstrap import invitations, tokens
from warren.bootstrap.invitations import InvitationToken
from warren.core.federation import lifecycle, link_settings, views
from warren.manager.api import writes
from warren.manager.api.certificates import user_ca
from warren.manager.api.writes import WriteIntent, WriteOptions, execute_write
from warren.manager.authorization import ApiCaller
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.federation import redemption
from warren.manager.workers.sessions import Sessions
from warren.model import manifest
from warren.model.constraints import Network
from warren.model.errors import InvalidInput, NotFound, Unauthenticated
from warren.model.peerings import (
    DialerCredential,
    Invitation,
    Peering,
    PeeringChange,
    PeeringContact,
    PeeringSpec,
    PeeringView,
)
from warren.model.services import Secret
from warren.pki import certificates
from warren.state import commands as c
from warren.state import versions
from warren.state.apply import apply
from warren.state.cluster import ClusterState

DEFAULT_LIFETIME = timedelta(hours=1)
LIFETIME_MAX = timedelta(days=30)
_NO_CREDENTIAL = DialerCredential(managers=(), ca_certificates="", certificate="", key=Secret(""))
_Intent = WriteIntent[warren_pb2.PeeringChange]


class PeeringsApi:
    """Handles the peering RPCs."""

    def __init__(self, context: ManagerContext, sessions: Sessions) -> None:
        self._context = context
        self._sessions = sessions

    async def invite_peer(
        self, request: warren_pb2.InvitePeerRequest, caller: ApiCaller
    ) -> warren_pb2.PeeringChange:
        """Creates an invitation. A retry returns the same secret, although it is not stored."""
        name, now = request.name, self._context.now()
        given = _valid_spec(name, tuple(dict.fromkeys(request.manager_addresses)))
        expires_at = (now + _lifetime(request)).replace(microsecond=0)
        call = caller.key() or self._context.new_call()

        def decide(state: ClusterState, options: WriteOptions) -> _Intent:
            self._require_ready(state)
            stored, key = state.peerings.get(name), cluster_of(state).ca_key
            spec = stored.spec if stored is not None else given
            if given.manager_addresses or request.reset_manager_addresses:
                spec = replace(spec, manager_addresses=given.manager_addresses)
            secret = tokens.secret_of(call, f"invitation|{name}", key)
            command = c.PutInvitation(
                spec=spec,
                invitation=Invitation(
                    secret_hash=invitations.hash_of(secret), expires_at=expires_at
                ),
                expected_version=_version(state, name),
                now=now,
            )
            shown = invitations.PLACEHOLDER_SECRET if options.dry_run else secret
            token = _token(state, spec, shown, expires_at).text()
            return self._intent(state, name, command, "invited", token)

        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        return await execute_write(self._context, options, decide)

    async def accept_peering(
        self, request: warren_pb2.AcceptPeeringRequest, caller: ApiCaller
    ) -> warren_pb2.PeeringChange:
        """Redeems an invitation, unless this cluster has already done so."""
        name, token = _valid_spec(request.name).name, invitations.parse(request.token)
        options = WriteOptions(caller=caller, dry_run=request.dry_run)
        first = await writes.state_for(self._context, options)
        claim = invitations.claim_of(token, cluster_of(first).ca_key)
        access_id, credential = invitations.access_id_of(claim), _NO_CREDENTIAL

        def decide(state: ClusterState, _: WriteOptions) -> _Intent:
            command = c.AcceptInvitation(
                name=name,
                cluster_id=token.cluster_id,
                access_id=access_id,
                credential=credential,
                expected_version=_version(state, name),
                now=self._context.now(),
            )
            return self._intent(state, name, command, "accepted")

        stored = first.peerings.get(name)
        if stored is not None and stored.access_id == access_id:
            return self._intent(first, name, None, "").respond(False, stored.version)
        # Everything that can be checked here is checked before the token is used up.
        decide(first, options)
        self._require_ready(first)
        _require_redeemable(token, self._context.now(), dry_run=options.dry_run)
        lifecycle.require_common_block(first, name, token.link_network)
        if not options.dry_run:
            credential = await redemption.redeem(
                name, token, _redemption(first, name, token, claim)
            )
        return await execute_write(self._context, options, decide)

    async def redeem_invitation(
        self, request: warren_pb2.RedeemInvitationRequest, caller: ApiCaller
    ) -> warren_pb2.RedeemInvitationResponse:
        """Admits a dialer. Anyone can call this, so the secret is checked before anything else."""
        if not len(request.secret) == len(request.claim) == invitations.SECRET_BYTES:
            raise InvalidInput("the secret or the claim has the wrong length")
        name, access_id = request.peering, invitations.access_id_of(request.claim)

        def decide(
            state: ClusterState, _: WriteOptions
        ) -> WriteIntent[warren_pb2.RedeemInvitationResponse]:
            now, cluster = self._context.now(), cluster_of(state)
            peering = _invited(state, request, now)
            command = None
            if peering.invitation and not peering.invitation.redeemed:
                _check_dialer(state, request)
                command = c.RedeemInvitation(
                    name=name,
                    cluster_id=request.cluster_id,
                    access_id=access_id,
                    expected_version=peering.version,
                )
            ca = user_ca(cluster)
            response = warren_pb2.RedeemInvitationResponse(
                certificate=certificates.sign_peer(
                    ca, request.csr, name=name, access_id=access_id, now=now
                ),
                ca_certificates=ca.certificate,
                managers=lifecycle.manager_addresses(state, peering, cluster.spec.api_port),
            )
            return WriteIntent(
                command=command,
                version=peering.version,
                respond=lambda *_: response,
                summary=f"the invitation of peering {name} redeemed",
            )

        options = WriteOptions(caller=ApiCaller(name=f"peer {name}"))
        return await execute_write(self._context, options, decide)

    async def get_peering(
        self, request: warren_pb2.GetPeeringRequest, caller: ApiCaller
    ) -> warren_pb2.PeeringView:
        state = await self._context.read(stale=request.stale)
        view: warren_pb2.PeeringView = convert.to_message(
            self._view(state, _stored(state, request.name))
        )
        return view

    async def list_peerings(
        self, request: warren_pb2.ListPeeringsRequest, caller: ApiCaller
    ) -> warren_pb2.ListPeeringsResponse:
        state = await self._context.read(stale=request.stale)
        found = (self._view(state, state.peerings[name]) for name in sorted(state.peerings))
        return warren_pb2.ListPeeringsResponse(peerings=map(convert.to_message, found))

    async def pause_peering(
        self, request: warren_pb2.ChangePeeringRequest, caller: ApiCaller
    ) -> warren_pb2.PeeringChange:
        decide = self._set_paused(request.name, paused=True)
        return await execute_write(self._context, WriteOptions.of(request, caller), decide)

    async def resume_peering(
        self, request: warren_pb2.ChangePeeringRequest, caller: ApiCaller
    ) -> warren_pb2.PeeringChange:
        decide = self._set_paused(request.name, paused=False)
        return await execute_write(self._context, WriteOptions.of(request, caller), decide)

    async def delete_peering(
        self, request: warren_pb2.ChangePeeringRequest, caller: ApiCaller
    ) -> warren_pb2.PeeringChange:
        name = request.name

        def decide(state: ClusterState, options: WriteOptions) -> _Intent:
            command = None
            if (stored := state.peerings.get(name)) is not None:
                options.require_version(stored.version, f"peering {name}")
                since = versions.FIELDS_SINCE[c.RemovePeering, "remember"]
                remember = self._context.store.knows(since)
                command = c.RemovePeering(
                    name=name, expected_version=stored.version, remember=remember
                )
            return self._intent(state, name, command, "removed")

        return await execute_write(self._context, WriteOptions.of(request, caller), decide)

    async def forget_peer(
        self, request: warren_pb2.ChangePeeringRequest, caller: ApiCaller
    ) -> warren_pb2.PeeringChange:
        name = request.name

        def decide(state: ClusterState, options: WriteOptions) -> _Intent:
            options.require_stored(state.peerings.get(name), f"peering {name}")
            command = c.ForgetPeer(name=name) if name in cluster_of(state).former_peers else None
            return self._intent(state, name, command, "forgotten")

        return await execute_write(self._context, WriteOptions.of(request, caller), decide)

    def _set_paused(
        self, name: str, *, paused: bool
    ) -> Callable[[ClusterState, WriteOptions], _Intent]:
        def decide(state: ClusterState, options: WriteOptions) -> _Intent:
            stored = _stored(state, name)
            options.require_version(stored.version, f"peering {name}")
            spec = replace(stored.spec, paused=paused)
            command = c.PutPeeringSpec(spec=spec, expected_version=stored.version)
            verb = "paused" if paused else "resumed"
            return self._intent(state, name, command if spec != stored.spec else None, verb)

        return decide

    def _intent(
        self, state: ClusterState, name: str, command: c.Command | None, verb: str, token: str = ""
    ) -> _Intent:
        """Returns the intent of a command, or raises the error that it would be rejected with."""
        result = state
        if command is not None:
            result, outcome = apply(state.fork(), command)
            if isinstance(outcome, c.Rejected):
                raise status.error_named(outcome.reason, outcome.message)
        before, after = (
            self._view(each, each.peerings[name]) if name in each.peerings else None
            for each in (state, result)
        )

        def respond(changed: bool, version: int) -> warren_pb2.PeeringChange:
            stored = replace(after, version=version) if after is not None else None
            change = PeeringChange(
                changed=changed, before=before, after=stored, token=Secret(token)
            )
            response: warren_pb2.PeeringChange = convert.to_message(change)
            return response

        version = before.version if before is not None else state.index
        return WriteIntent(
            command=command, version=version, respond=respond, summary=f"peering {name} {verb}"
        )

    def _view(self, state: ClusterState, peering: Peering) -> PeeringView:
        contact = self._context.peers.contact(peering.spec.name)
        if not self._context.is_leader():
            # A stale read has only what the leader has recorded.
            contact = PeeringContact(connected=peering.catalog is not None and not peering.problem)
        reports = self._sessions.link_reports(peering)
        return views.view(state, peering, contact, reports, self._context.now())

    def _require_ready(self, state: ClusterState) -> None:
        self._context.store.require_support(c.PutInvitation)
        link_settings.require_usable(state)


def _valid_spec(name: str, addresses: tuple[str, ...] = ()) -> PeeringSpec:
    spec = PeeringSpec(name=name, manager_addresses=addresses)
    manifest.check(spec, ("name", "manager_addresses"), ())
    if len(addresses) > invitations.ADDRESSES_MAX:
        message = f"must have at most {invitations.ADDRESSES_MAX} addresses"
        raise InvalidInput(message, path="manager_addresses")
    return spec


def _lifetime(request: warren_pb2.InvitePeerRequest) -> timedelta:
    if not request.HasField("expires_in"):
        return DEFAULT_LIFETIME
    lifetime: timedelta = request.expires_in.ToTimedelta()
    if not timedelta(minutes=1) <= lifetime <= LIFETIME_MAX:
        raise InvalidInput("must be at least 1m and at most 30d", path="expires_in")
    return lifetime


def _stored(state: ClusterState, name: str) -> Peering:
    if (stored := state.peerings.get(name)) is None:
        raise NotFound(f"peering {name} not found")
    return stored


def _version(state: ClusterState, name: str) -> int:
    return state.peerings[name].version if name in state.peerings else 0


def _token(
    state: ClusterState, spec: PeeringSpec, secret: bytes, expires_at: datetime
) -> InvitationToken:
    cluster = cluster_of(state)
    return InvitationToken(
        ca_digest=certificates.digest(cluster.ca_certificate),
        secret=secret,
        peering=spec.name,
        cluster_id=cluster.id,
        link_network=cluster.spec.effective_link_network,
        expires_at=expires_at,
        addresses=lifecycle.join_addresses(state, spec)[: invitations.ADDRESSES_MAX],
    )


def _require_redeemable(token: InvitationToken, now: datetime, *, dry_run: bool) -> None:
    if token.secret == invitations.PLACEHOLDER_SECRET and not dry_run:
        raise InvalidInput("is from a dry run; create a real invitation", path="token")
    if token.expires_at <= now:
        message = f"expired at {token.expires_at:%Y-%m-%d %H:%M} UTC; ask for a new invitation"
        raise InvalidInput(message, path="token")


def _redemption(
    state: ClusterState, name: str, token: InvitationToken, claim: bytes
) -> warren_pb2.RedeemInvitationRequest:
    cluster = cluster_of(state)
    return warren_pb2.RedeemInvitationRequest(
        peering=token.peering,
        secret=token.secret,
        claim=claim,
        cluster_id=cluster.id,
        link_network=cluster.spec.effective_link_network,
        taken_blocks=lifecycle.blocks_of_others(state, name),
    )


def _invited(
    state: ClusterState, request: warren_pb2.RedeemInvitationRequest, now: datetime
) -> Peering:
    """Returns the peering whose invitation the request may redeem, or raises Unauthenticated."""
    peering, secret_hash = state.peerings.get(request.peering), invitations.hash_of(request.secret)
    invitation = peering.invitation if peering is not None else None
    if not (peering and invitation and hmac.compare_digest(invitation.secret_hash, secret_hash)):
        raise Unauthenticated("it was replaced by a newer one, or its peering was removed")
    if invitation.redeemed and peering.access_id != invitations.access_id_of(request.claim):
        raise Unauthenticated("it has already been used; ask for a new one")
    if invitation.expires_at <= now:
        raise Unauthenticated("it has expired; ask for a new one")
    return peering


def _check_dialer(state: ClusterState, request: warren_pb2.RedeemInvitationRequest) -> None:
    if invitations.CLUSTER_ID.check(request.cluster_id):
        raise InvalidInput("is not a cluster ID", path="cluster_id")
    if Network().check(request.link_network):
        raise InvalidInput("is not a network", path="link_network")
    lifecycle.require_common_block(
        state, request.peering, request.link_network, request.taken_blocks
    )
