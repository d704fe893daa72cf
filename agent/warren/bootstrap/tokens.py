"""Join tokens, which admit a host to a cluster.

    warren-1-<m|w>-<CA digest>-<secret>-<check>

The digest lets the joining host recognize the cluster CA before it trusts any server. The secret
lets managers recognize the token. The check digits detect a typo before any connection is made.
Managers store only the hash of the secret.
"""

import base64
import binascii
import hashlib
import hmac
import re
from dataclasses import dataclass

from warren.model.errors import InvalidInput
from warren.model.nodes import NodeRole
from warren.model.services import Secret

INVITATION_PREFIX = "warren-1-p-"
"""The start of a peering's invitation token; see `invitations.py`."""
_PATTERN = re.compile(r"warren-1-([mw])-([a-z2-7]{52})-([a-z2-7]{52})-([0-9a-f]{4})")
_LETTERS = {NodeRole.MANAGER: "m", NodeRole.WORKER: "w"}
_ROLES = {letter: role for role, letter in _LETTERS.items()}


@dataclass(frozen=True, slots=True, kw_only=True)
class Token:
    """A parsed join token."""

    role: NodeRole
    ca_digest: bytes
    """The SHA-256 digest of the CA certificate in DER format."""
    secret: bytes

    @property
    def secret_hash(self) -> str:
        """The hash of the secret, which is what managers store."""
        return hashlib.sha256(self.secret).hexdigest()

    @property
    def id(self) -> str:
        """The ID that users see: the first 8 digits of the hash."""
        return self.secret_hash[:8]

    def text(self) -> Secret:
        """Returns the token in the text form that users see."""
        body = f"warren-1-{_LETTERS[self.role]}-{base32(self.ca_digest)}-{base32(self.secret)}"
        return Secret(f"{body}-{check_digits(body)}")


def new(role: NodeRole, ca_digest: bytes, *, key: Secret, call: str) -> Token:
    """Derives the token for an API call."""
    secret = secret_of(call, f"join token|{role.value}", key)
    return Token(role=role, ca_digest=ca_digest, secret=secret)


def secret_of(call: str, kind: str, key: Secret) -> bytes:
    """Derives a token's secret from a call, with the same result on every retry and every manager.

    The secret is unpredictable without `key`, which never leaves the managers.
    """
    return hmac.new(key.encode(), f"{kind}|{call}".encode(), hashlib.sha256).digest()


def parse(text: str) -> Token:
    """Parses a join token. Raises InvalidInput, whose message never includes the token."""
    text = text.strip()
    match = _PATTERN.fullmatch(text)
    if match is None:
        raise InvalidInput(_malformed(text), path="join token")
    body, _, check = text.rpartition("-")
    if check != check_digits(body):
        raise InvalidInput("is mistyped: the check digits do not match", path="join token")
    letter, digest, secret, _ = match.groups()
    try:
        return Token(role=_ROLES[letter], ca_digest=from_base32(digest), secret=from_base32(secret))
    except binascii.Error as error:
        raise InvalidInput("is mistyped", path="join token") from error


def _malformed(text: str) -> str:
    if not text.startswith("warren-"):
        return "is not a join token: it must begin with warren-1-"
    if text.startswith(INVITATION_PREFIX):
        return "is an invitation for a peer cluster, not a join token"
    if not text.startswith("warren-1-"):
        return "has a format that this version of Warren does not support"
    return "is mistyped or truncated: a join token has 121 characters"


def check_digits(body: str) -> str:
    """Returns the digits that end a token."""
    return hashlib.sha256(body.encode()).hexdigest()[:4]


def base32(data: bytes) -> str:
    """Encodes bytes as in tokens: lowercase base32 without padding."""
    return base64.b32encode(data).decode().rstrip("=").lower()


def from_base32(text: str) -> bytes:
    """Inverts `base32`. Raises ValueError for invalid text."""
    return base64.b32decode(text.upper() + "=" * (-len(text) % 8))
