"""Calls `/api/v1/login` on a context's gateways, which exchange a token for a certificate."""

import json
import time
from dataclasses import dataclass, field
from datetime import datetime
from http import HTTPStatus
from typing import Any

from warren.client.contexts import Context
from warren.client.login import web
from warren.client.login.credentials import Credential
from warren.model import errors
from warren.model.services import Secret
from warren.pki import certificates

RETRY_DELAYS = (0.0, 1.0, 2.0, 4.0)
"""The seconds before each round over the gateways. Together they cover an election."""
_BUSY = (408, 429, 502, 503, 504)
_ERRORS = {
    400: errors.InvalidInput,
    401: errors.Unauthenticated,
    403: errors.PermissionDenied,
}
_SENDER = "the gateway"


@dataclass(frozen=True, slots=True, kw_only=True)
class Provider:
    """An identity provider of the cluster. People need its `client_id`, and jobs its `audience`."""

    name: str
    issuer: str
    client_id: str
    audience: str
    scopes: tuple[str, ...]
    ca_certificate: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Proof:
    """The tokens that prove an identity, and the private key that is to be certified."""

    id_token: str = field(repr=False)
    access_token: str = field(default="", repr=False)
    provider: str = ""
    """The name of the provider. If it is empty, the token's issuer and audience select one."""
    key: Secret = field(default_factory=certificates.new_key, repr=False)


def providers(context: Context) -> list[Provider]:
    """Returns the cluster's identity providers."""
    return [
        Provider(
            name=web.text(each, "name", _SENDER),
            issuer=web.text(each, "issuer", _SENDER),
            client_id=each.get("client_id") or "",
            audience=each.get("audience") or "",
            scopes=tuple(each.get("scopes") or ()),
            ca_certificate=each.get("ca_certificate") or "",
        )
        for each in _call(context, None).get("providers", ())
    ]


def exchange(context: Context, proof: Proof, now: datetime) -> Credential:
    """Returns a new credential. Raises Unauthenticated or PermissionDenied with the reason."""
    response = _call(context, _body(proof))
    certificate = web.text(response, "certificate", _SENDER)
    return Credential(
        provider=proof.provider,
        name=web.text(response, "name", _SENDER),
        role=web.text(response, "role", _SENDER),
        stacks=tuple(response.get("stacks") or ()),
        access=web.text(response, "access", _SENDER),
        issued_at=now,
        not_after=certificates.valid_until(certificate),
        certificate=certificate,
        key=str(proof.key),
    )


def explain(context: Context, proof: Proof) -> dict[str, Any]:
    """Returns the token's claims and the outcome of each rule, without using the token up."""
    return _call(context, _body(proof, explain=True))


def _body(proof: Proof, **more: object) -> bytes:
    values = {
        "id_token": proof.id_token,
        "access_token": proof.access_token,
        "provider": proof.provider,
        "csr": certificates.signing_request(proof.key, "login"),
        **more,
    }
    return json.dumps({key: value for key, value in values.items() if value}).encode()


def _call(context: Context, body: bytes | None) -> dict[str, Any]:
    """Returns the first final response. Only gateways that responded as busy are asked again."""
    failures: dict[str, str] = {}
    candidates = list(context.gateways)
    for delay in RETRY_DELAYS:
        time.sleep(delay if candidates else 0)
        for url in tuple(candidates):
            try:
                status, response = web.request(
                    f"{url.rstrip('/')}/api/v1/login",
                    ca_cert=context.ca_cert,
                    body=body,
                    headers={"Content-Type": "application/json"},
                )
            except errors.Unavailable as error:
                is_untrusted = isinstance(error, web.UntrustedServer)
                hint = " (after a CA rotation, export the context again)" if is_untrusted else ""
                failures[url] = error.message + hint
                candidates.remove(url)
                continue
            if status not in _BUSY:
                return _final(url, status, response)
            failures[url] = f"{url}: {response.get('message') or f'status {status}'}"
    raise errors.Unavailable(f"cannot sign in: {'; '.join(failures.values())}")


def _final(url: str, status: int, response: dict[str, Any]) -> dict[str, Any]:
    if status == HTTPStatus.OK and response:
        return response
    message = str(response.get("message", ""))
    if not message or message.startswith("no such endpoint"):
        raise errors.FailedPrecondition(
            f"cannot sign in: {url} responded with status {status}; check that it is a gateway of "
            "the cluster, and that the managers are upgraded"
        )
    raise _ERRORS.get(status, errors.FailedPrecondition)(f"cannot sign in: {message}")
