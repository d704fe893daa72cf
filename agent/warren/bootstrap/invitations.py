"""Invitation tokens, with which another cluster becomes a peer of this one.

    warren-1-p-<CA digest>-<secret>-<details>-<check>

The digest, the secret and the check digits work as in a join token. The details tell the dialer
where to redeem the invitation, and let it reject an unsuitable one without using it up.
"""

import hashlib
import json
import re
from dataclasses import dataclass
from datetime import UTC, datetime

from warren.bootstrap import tokens
from warren.model.constraints import DNS_LABEL, Network, Pattern, SocketAddress
from warren.model.errors import InvalidInput
from warren.model.services import Secret

SECRET_BYTES = 32
PLACEHOLDER_SECRET = bytes(SECRET_BYTES)
"""The secret in the token from a dry run, which is good only for a dry run in the other cluster."""
ADDRESSES_MAX = 16
CLUSTER_ID = Pattern(r"[A-Za-z0-9-]{1,64}", "a cluster ID")
_PATTERN = re.compile(
    tokens.INVITATION_PREFIX + r"([a-z2-7]{52})-([a-z2-7]{52})-([a-z2-7]{1,2000})-([0-9a-f]{4})"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class InvitationToken:
    """A parsed invitation token. All fields describe the acceptor."""

    ca_digest: bytes
    secret: bytes
    peering: str
    """The acceptor's name for the dialer."""
    cluster_id: str
    link_network: str
    expires_at: datetime
    addresses: tuple[str, ...]
    """The `address:port` of each manager's join port."""

    def text(self) -> Secret:
        """Returns the token in the text form that users see."""
        expiry = int(self.expires_at.timestamp())
        details = [self.peering, self.cluster_id, self.link_network, expiry, self.addresses]
        parts = self.ca_digest, self.secret, json.dumps(details, separators=(",", ":")).encode()
        body = tokens.INVITATION_PREFIX + "-".join(map(tokens.base32, parts))
        return Secret(f"{body}-{tokens.check_digits(body)}")


def hash_of(secret: bytes) -> str:
    """Returns the hash of a secret, which is what the acceptor stores."""
    return hashlib.sha256(secret).hexdigest()


def claim_of(token: InvitationToken, key: Secret) -> bytes:
    """Returns the value with which a dialer redeems a token. `key` is the dialer's CA key.

    Only that cluster can compute the same claim again. It can therefore repeat an interrupted
    redemption, although the token is used up for everybody else.
    """
    return tokens.secret_of(hash_of(token.secret), "peering claim", key)


def access_id_of(claim: bytes) -> str:
    """Returns the ID of the credential that a claim is given."""
    return hash_of(claim)[:32]


def parse(text: str) -> InvitationToken:
    """Parses an invitation token. Raises InvalidInput, whose message never includes the token.

    Case, white space and a byte order mark are ignored, because mail programs and editors add them.
    """
    text = "".join(text.split()).removeprefix("\ufeff").lower()
    match = _PATTERN.fullmatch(text)
    if match is None:
        raise InvalidInput(_malformed(text), path="token")
    digest, secret, details, check = match.groups()
    if check != tokens.check_digits(text.rpartition("-")[0]):
        raise InvalidInput("is mistyped: the check digits do not match", path="token")
    try:
        return _decode(digest, secret, details)
    except (ValueError, TypeError, OverflowError, OSError, RecursionError) as error:
        raise InvalidInput("is damaged; ask for a new invitation", path="token") from error


def _decode(digest: str, secret: str, details: str) -> InvitationToken:
    # A later release may append details.
    peering, cluster_id, network, expiry, addresses, *_ = json.loads(tokens.from_base32(details))
    if not all(isinstance(each, str) for each in (peering, cluster_id, network, *addresses)):
        raise TypeError("the details must be text")
    errors = DNS_LABEL.check(peering), CLUSTER_ID.check(cluster_id), Network().check(network)
    if any(errors) or any(map(SocketAddress().check, addresses)):
        raise ValueError("invalid details")
    if not 0 < len(addresses) <= ADDRESSES_MAX:
        raise ValueError("invalid number of addresses")
    return InvitationToken(
        ca_digest=tokens.from_base32(digest),
        secret=tokens.from_base32(secret),
        peering=peering,
        cluster_id=cluster_id,
        link_network=network,
        expires_at=datetime.fromtimestamp(expiry, UTC),
        addresses=tuple(addresses),
    )


def _malformed(text: str) -> str:
    advice = "run `warren peering invite` in the other cluster to get an invitation"
    if not text:
        return f"is empty; {advice}"
    if text.startswith(("warren-1-m-", "warren-1-w-")):
        return f"is a join token for a node; {advice}"
    if text.startswith(tokens.INVITATION_PREFIX):
        return "is truncated or mistyped: an invitation ends with a hyphen and 4 check digits"
    if re.match(r"warren-(?!1-)\d+-", text):
        return "has a format that this version of Warren does not support"
    return f"does not begin with {tokens.INVITATION_PREFIX}; {advice}"
