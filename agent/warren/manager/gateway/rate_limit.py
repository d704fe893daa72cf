"""Applies the rate limit for unauthenticated requests to the gateway."""

import math

from starlette.exceptions import HTTPException
from starlette.requests import Request

from warren.manager import rate_limit

ASSETS = "/assets/"
_ASSET_COST = 0.1
"""The cost of one of the dashboard's files. A first visit loads dozens before it can sign in."""


class RateLimiter(rate_limit.AddressBuckets):
    """Rate-limits one gateway."""

    def count(self, request: Request) -> None:
        """Raises HTTPException 429 if the client's address has no request left."""
        address = request.client.host if request.client else ""
        cost = _ASSET_COST if request.scope["path"].startswith(ASSETS) else 1
        if seconds := self.take(address, cost):
            headers = {"retry-after": str(math.ceil(seconds)), "connection": "close"}
            raise HTTPException(429, rate_limit.refusal(address), headers)
