"""Limits the rate of the calls on the join port that have no valid token or invitation.

Those that have one are never limited, so any number of hosts can join from one address, whatever
else comes from it. The check uses the local state, so a limited call never reaches the leader. It
grants nothing: the leader checks the token again.
"""

import hmac
from datetime import datetime

from google.protobuf.message import DecodeError

from warren.api import warren_pb2
from warren.api.methods import Method
from warren.bootstrap import invitations, tokens
from warren.manager import rate_limit
from warren.manager.context import ManagerContext
from warren.model.clusters import JoinToken
from warren.model.errors import InvalidInput, Unavailable
from warren.model.peerings import Invitation
from warren.state.cluster import ClusterState


class AnonymousCalls:
    """Admits the calls to the methods that need no certificate."""

    def __init__(self, context: ManagerContext) -> None:
        self._context = context
        self._buckets = rate_limit.AddressBuckets()

    def admit(self, method: Method, data: bytes, address: str) -> None:
        """Raises Unavailable if the call exceeds the limit, or InvalidInput if it is malformed."""
        malformed = None
        try:
            if _is_exempt(method, data, self._context.store.state, self._context.now()):
                return
        except InvalidInput as error:
            malformed = error
        except DecodeError:
            malformed = InvalidInput(f"the request is not a valid message for {method.name}")
        if self._buckets.take(address):
            raise Unavailable(rate_limit.refusal(address))
        if malformed is not None:
            raise malformed


def _is_exempt(method: Method, data: bytes, state: ClusterState, now: datetime) -> bool:
    stored: JoinToken | Invitation | None
    match method.name:
        case "GetJoinKey":
            # Every joining host asks for it without a token. Any manager answers from memory.
            warren_pb2.GetJoinKeyRequest.FromString(data)
            return True
        case "Join":
            token = tokens.parse(warren_pb2.JoinRequest.FromString(data).token)
            stored, presented = state.tokens.get(token.id), token.secret_hash
        case "RedeemInvitation":
            request = warren_pb2.RedeemInvitationRequest.FromString(data)
            peering = state.peerings.get(request.peering)
            stored = peering.invitation if peering is not None else None
            presented = invitations.hash_of(request.secret)
        case _:
            return False
    if stored is None or stored.expires_at <= now:
        return False
    return hmac.compare_digest(stored.secret_hash, presented)
