"""Gets the ID token of the pipeline job that this process belongs to.

GitHub Actions issues a new token on request. GitLab gives a job a single one, which its
`id_tokens` puts into `WARREN_ID_TOKEN`.
"""

import base64
import os
from dataclasses import dataclass, field
from http import HTTPStatus
from urllib.parse import urlencode

from warren.client.contexts import Context
from warren.client.login import gateway, web
from warren.client.login.gateway import Proof
from warren.model.errors import FailedPrecondition, Unavailable

SETUP_HINT = (
    "a job needs the permission id-token: write in GitHub Actions, or WARREN_ID_TOKEN in GitLab's "
    "id_tokens"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Job:
    """The running job."""

    secret: str = field(repr=False)
    """The job's only ID token, or the token with which it requests them. No other job has it."""
    token_url: str = ""
    """The URL that issues ID tokens, if the job can get more than one."""


def current() -> Job | None:
    """Returns the job that the environment describes, if any."""
    if token := os.environ.get("WARREN_ID_TOKEN", "").strip():
        return Job(secret=token)
    url = os.environ.get("ACTIONS_ID_TOKEN_REQUEST_URL")
    secret = os.environ.get("ACTIONS_ID_TOKEN_REQUEST_TOKEN")
    return Job(secret=secret, token_url=url) if url and secret else None


def prove(job: Job, context: Context, provider: str = "") -> Proof:
    """Returns the job's token for the named provider, or for the first one with its issuer."""
    if not job.token_url:
        return Proof(id_token=job.secret, provider=provider)
    # The issuer differs between GitHub's products, and only a token shows it.
    issuer = "GitHub Actions"
    for each in gateway.providers(context):
        if each.audience and provider in ("", each.name):
            token = _github_token(job, each.audience)
            if (issuer := _issuer_of(token)) == each.issuer:
                return Proof(id_token=token, provider=each.name)
    named = f" named {provider}" if provider else ""
    raise FailedPrecondition(
        f"cluster {context.cluster} has no identity provider{named} for the jobs of {issuer}; add "
        "one to warren_identity_providers"
    )


def _github_token(job: Job, audience: str) -> str:
    separator = "&" if "?" in job.token_url else "?"
    status, response = web.request(
        job.token_url + separator + urlencode({"audience": audience}),
        headers={"Authorization": f"Bearer {job.secret}"},
    )
    if status != HTTPStatus.OK:
        kind = Unavailable if status >= HTTPStatus.INTERNAL_SERVER_ERROR else FailedPrecondition
        raise kind(f"GitHub Actions issued no ID token: it responded with status {status}")
    return web.text(response, "value", "GitHub Actions")


def _issuer_of(token: str) -> str:
    """Returns the unverified issuer. The manager verifies the token."""
    try:
        claims = web.json_object(base64.urlsafe_b64decode(token.split(".")[1] + "=="))
    except (IndexError, ValueError):
        claims = {}
    return web.text(claims, "iss", "GitHub Actions")
