"""Configures identity providers, and signs in at a gateway."""

import hashlib
import json
from typing import Any

from cryptography.hazmat.primitives import serialization
from warren.pki import certificates

from tests.unit.manager.gateway.gateway_kit import HttpResponse, Site


async def configure(site: Site, *providers: dict[str, Any], **settings: Any) -> HttpResponse:
    """Replaces the cluster's identity providers."""
    response = await site.ask("PATCH", "/cluster", {"identity_providers": providers, **settings})
    assert response.status == 200, response.body
    return response


async def log_in(site: Site, id_token: str, **more: Any) -> HttpResponse:
    """Sends a token to the gateway, without any other credential."""
    return await site.ask("POST", "/login", {"id_token": id_token, **more}, authorization="")


async def log_in_raw(
    site: Site, id_token: str, source: str = "127.0.0.1", **more: Any
) -> HttpResponse:
    """Works like `log_in`, but without a thread, and from the address `source`."""
    body = json.dumps({"id_token": id_token, **more}).encode()
    head = site.head("POST", "/login", authorization="", content_length=str(len(body)))
    return await site.send(head + body, source)


def a_signing_request() -> tuple[str, str, str]:
    """Returns a new key, its signing request, and the nonce that binds a token to it."""
    key = certificates.new_key()
    form = serialization.Encoding.DER, serialization.PublicFormat.SubjectPublicKeyInfo
    nonce = hashlib.sha256(certificates.load_key(key).public_key().public_bytes(*form)).hexdigest()
    return key, certificates.signing_request(key, "anybody"), nonce
