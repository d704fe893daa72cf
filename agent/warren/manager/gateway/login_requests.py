"""Defines the bodies of the requests for single sign-on, and their OpenAPI description."""

from dataclasses import dataclass
from typing import Any, TypeVar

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


def _object(texts: str, **others: Any) -> dict[str, Any]:
    return {"type": "object", "properties": {**dict.fromkeys(texts.split(), _TEXT), **others}}


def _list(item: dict[str, Any]) -> dict[str, Any]:
    return {"type": "array", "items": item}


_TEXT = {"type": "string"}
_TEXTS = _list(_TEXT)
_PROVIDERS = _object("cluster", providers=_list(_object(" ".join(PUBLIC_SETTINGS), scopes=_TEXTS)))
_CREDENTIAL = _object(
    "name role access not_after cluster ca_certificate certificate token",
    stacks=_TEXTS,
    endpoints=_TEXTS,
)
_EXPLANATION = _object(
    "provider name denial",
    role={"type": ["string", "null"]},
    stacks=_TEXTS,
    claims=_object(""),
    rules=_list(_object("when role outcome", stacks=_TEXTS)),
)
OPERATIONS = (
    ("get", "/login", "getIdentityProviders", "list the identity providers", None, _PROVIDERS),
    (
        *("post", "/login", "logIn", "exchange an ID token for a credential, or explain the rules"),
        *(LoginRequest, {"anyOf": [_CREDENTIAL, _EXPLANATION]}),
    ),
    (
        *("post", "/login/redirect", "beginBrowserLogin", "get the provider's URL for a browser"),
        *(BrowserStart, _object("url state verifier")),
    ),
    (
        *("post", "/login/session", "finishBrowserLogin", "sign a browser in with its code"),
        *(BrowserCallback, _object("")),
    ),
)
"""The verb, path, ID, summary, body and response schema of each operation."""


async def read(request: Request, kind: type[B]) -> B:
    """Reads and parses a body, or raises InvalidInput."""
    return manifest.parse(kind, bodies.parse(await bodies.read(request, _LIMIT)), "body")[0]
