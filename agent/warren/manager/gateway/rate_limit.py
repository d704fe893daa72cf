"""Applies the rate limit for unauthenticated requests to the gateway."""

import math

from starlette.exceptions import HTTPException
from starlette.requests import Request

from warren.manager import rate_limit


class RateLimiter(rate_limit.AddressBuckets):
    """Rate-limits one gateway."""

    def count(self, request: Request) -> None:
        """Raises HTTPException 429 if the client's address has no request left."""
        address = request.client.host if request.client else ""
        if seconds := self.take(address):
            headers = {"retry-after": str(math.ceil(seconds)), "connection": "close"}
            raise HTTPException(429, rate_limit.refusal(address), headers)
