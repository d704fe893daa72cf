"""Access tokens, which the gateway accepts instead of a client certificate.

    warren-access-<id>-<secret>

The ID identifies the credential, and the secret authenticates it. Managers store only the hash of
the secret.
"""

import hashlib
import re
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

from warren.bootstrap import tokens
from warren.model.accesses import Access
from warren.model.errors import Unauthenticated
from warren.model.services import Secret

_PATTERN = re.compile(r"warren-access-([0-9a-f]{8})-([a-z2-7]{52})")


@dataclass(frozen=True, slots=True, kw_only=True)
class ParsedAccessToken:
    """A parsed access token."""

    id: str
    """The ID of the credential."""
    secret: str

    @property
    def secret_hash(self) -> str:
        """The hash of the secret, which is what managers store."""
        return hashlib.sha256(self.secret.encode()).hexdigest()

    def text(self) -> Secret:
        """Returns the token in the text form that users see."""
        return Secret(f"warren-access-{self.id}-{self.secret}")


def new(*, key: Secret, call: str) -> ParsedAccessToken:
    """Derives the token for an API call."""
    secret = tokens.secret_of(call, "access token", key)
    return ParsedAccessToken(
        id=hashlib.sha256(secret).hexdigest()[:8], secret=tokens.base32(secret)
    )


def access_in(file: Path, accesses: Iterable[Access], now: datetime) -> Access | None:
    """Returns the credential of the token in `file`, if at least a third of its lifetime remains.

    Returns None otherwise, so that the caller can replace it: tokens do not renew automatically. A
    token that lasts until its final date needs no replacement.
    """
    try:
        token = parse(file.read_text())
    except (OSError, ValueError, Unauthenticated):
        return None
    found = next((each for each in accesses if each.token_hash == token.secret_hash), None)
    if found is None or (found.expires_at - now < found.valid / 3 and not found.is_final):
        return None
    return found


def parse(text: str) -> ParsedAccessToken:
    """Parses a token. Raises Unauthenticated if the text is not an access token."""
    match = _PATTERN.fullmatch(text.strip())
    if match is None:
        raise Unauthenticated("invalid access token: create one with `warren token create`")
    return ParsedAccessToken(id=match[1], secret=match[2])


# These names were released and remain as aliases.
Token = ParsedAccessToken
