"""Defines the bodies of the requests for single sign-on, and their OpenAPI description."""

from dataclasses import dataclass
from typing import TypeVar

from starlette.requests import Request

from warren.manager.gateway import bodies
from warren.model import manifest

B = TypeVar("B")

CALLBACK_PATH = "/login/callback"
"""The dashboard's page to which a provider sends the browser back."""
PUBLIC_SETTINGS = ("name", "issuer", "client_id", "audience", "scopes", "ca_certificate")
"""The settings of a provider that anybody may read."""
_LIMIT = bodies.BodyLimit(bytes_max=40 * 2**10, seconds=10.0)


@dataclass(frozen=True, slots=True, kw_only=True)
class LoginRequest:
    """Asks for a certificate for the signing request, or without one for a bearer token."""

    id_token: str
    access_token: str = ""
    provider: str = ""
    csr: str = ""
    explain: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class BrowserStart:
    """Begins the dashboard's sign-in."""

    provider: str


@dataclass(frozen=True, slots=True, kw_only=True)
class BrowserCallback:
    """Finishes the dashboard's sign-in."""

    provider: str
    code: str
    verifier: str


async def read(request: Request, kind: type[B]) -> B:
    """Reads and parses a body, or raises InvalidInput."""
    return manifest.parse(kind, bodies.parse(await bodies.read(request, _LIMIT)), "body")[0]
