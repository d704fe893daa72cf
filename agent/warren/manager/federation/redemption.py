"""Redeems an invitation on the acceptor's join port, for the dialer's leader.

The token's digest authenticates the acceptor, as it does for a joining host. The acceptor is
another administrative domain, so its response is validated, and its errors never pass for errors
of this cluster: a client would retry them with the next local manager, or sign its user out.
"""

import asyncio
from datetime import timedelta
from hashlib import sha256

import grpc

from warren.api import channels, status, warren_pb2, warren_pb2_grpc
from warren.bootstrap import invitations, join
from warren.bootstrap.invitations import InvitationToken
from warren.model import provenance
from warren.model.constraints import SocketAddress
from warren.model.errors import (
    DeadlineExceeded,
    FailedPrecondition,
    Unavailable,
    Unsupported,
    WarrenError,
)
from warren.model.peerings import DialerCredential
from warren.model.pem import certificates_in
from warren.model.services import Secret
from warren.pki import certificates

TIMEOUT = timedelta(seconds=15)
_CALL_TIMEOUT = timedelta(seconds=7)
_RESPONSE_BYTES_MAX = 16 * 2**10


async def redeem(
    name: str, token: InvitationToken, request: warren_pb2.RedeemInvitationRequest
) -> DialerCredential:
    """Generates a key and gets its certificate from the peer `name`, or raises FailedPrecondition.

    All addresses are probed at once, so that a dead manager costs no time.
    """
    key = certificates.new_key()
    request.csr = certificates.signing_request(key, token.peering)
    failures = dict.fromkeys(token.addresses, "timed out")
    probes = [asyncio.create_task(asyncio.to_thread(_probe, token, a)) for a in token.addresses]
    try:
        async with asyncio.timeout(TIMEOUT.total_seconds()):
            for probe in asyncio.as_completed(probes):
                address, ca, failures[address] = await probe
                try:
                    if ca:
                        return _credential(name, token, key, await _call(address, ca, request))
                except (Unavailable, DeadlineExceeded, Unsupported) as error:
                    failures[address] = _reason(error)
    except TimeoutError:
        pass
    finally:
        for each in probes:
            each.cancel()
    reasons = "; ".join(f"{address}: {why or 'timed out'}" for address, why in failures.items())
    raise FailedPrecondition(
        f"cannot redeem the invitation at any manager of {name} ({reasons}); the same token can be "
        "accepted again until it expires"
    )


def _probe(token: InvitationToken, address: str) -> tuple[str, str, str]:
    """Returns the address, and either the CA certificate that the token names or a failure."""
    try:
        chain = join.served_chain(address)
    except WarrenError as error:
        return address, "", error.message
    for data in chain:
        if sha256(data).digest() == token.ca_digest:
            return address, certificates.pem_from_der(data), ""
    return address, "", "it belongs to another cluster, or its CA was rotated after the invitation"


async def _call(
    address: str, ca: str, request: warren_pb2.RedeemInvitationRequest
) -> warren_pb2.RedeemInvitationResponse:
    credentials = grpc.ssl_channel_credentials(root_certificates=ca.encode())
    async with channels.for_redeemer(address, credentials, _RESPONSE_BYTES_MAX) as channel:
        stub = warren_pb2_grpc.MembershipStub(channel)
        try:
            return await stub.RedeemInvitation(request, timeout=_CALL_TIMEOUT.total_seconds())
        except grpc.RpcError as failure:
            error = status.error_from_rpc(failure)
            if isinstance(error, Unavailable | DeadlineExceeded | Unsupported):
                raise error from failure
            message = f"the other cluster refused the invitation: {_reason(error)}"
            raise FailedPrecondition(message) from failure


def _reason(error: WarrenError) -> str:
    if isinstance(error, Unsupported):
        return "it runs a release without peering; upgrade that cluster"
    return provenance.cleaned(str(error))


def _credential(
    name: str, token: InvitationToken, key: Secret, response: warren_pb2.RedeemInvitationResponse
) -> DialerCredential:
    """Validates the acceptor's response."""
    authorities = certificates_in(response.ca_certificates)
    try:
        subjects = [certificates.subject_of(each) for each in (response.certificate, *authorities)]
    except (ValueError, IndexError) as error:
        raise FailedPrecondition(f"{name} sent an invalid certificate") from error
    if not authorities or any(each.cluster_id != token.cluster_id for each in subjects):
        raise FailedPrecondition(f"{name} sent a certificate of another cluster")
    managers = tuple(response.managers)
    if not 0 < len(managers) <= invitations.ADDRESSES_MAX or any(
        SocketAddress().check(each) for each in managers
    ):
        raise FailedPrecondition(f"{name} sent invalid addresses for its managers")
    return DialerCredential(
        managers=managers,
        ca_certificates="".join(authorities),
        certificate=response.certificate,
        key=key,
    )
