"""Defines validating webhooks: the settings that users write, and the calls and their verdicts.

A webhook belongs to an admission policy. The request and response formats are in
`core/admission/webhooks.py`.
"""

import re
from collections.abc import Mapping
from dataclasses import field
from datetime import timedelta
from enum import Enum
from typing import Annotated, Any
from urllib.parse import urlsplit

from warren.model.constraints import DNS_LABEL, DurationRange, MaxSize, OrNothing, Pattern, Range
from warren.model.errors import InvalidInput
from warren.model.records import dataclass

DEFAULT_TIMEOUT = timedelta(seconds=2)
RESPONSE_BYTES_MAX = 64 * 2**10
_PATH = Pattern(r'(/[!"$-~]*)?', "a URL path, such as /validate")


class FailurePolicy(Enum):
    """Determines what happens to a change when its webhook gives no valid response."""

    FAIL = "fail"
    """The change is denied."""
    IGNORE = "ignore"
    """The change is admitted with a warning."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Webhook:
    """The settings of a validating webhook. Written by users only."""

    url: Annotated[str, MaxSize(2048)] = ""
    """The HTTPS URL of a webhook outside the cluster."""
    service: Annotated[str, OrNothing(DNS_LABEL)] = ""
    """The service of a webhook that runs in the cluster. It never evaluates its own changes."""
    port: Annotated[int, Range(0, 65535)] = 0
    """The port that the service's tasks listen on."""
    path: Annotated[str, MaxSize(2048), _PATH] = ""
    """The path of the requests to `service`. The default is /."""
    timeout: Annotated[
        timedelta, DurationRange(timedelta(milliseconds=10), timedelta(seconds=10))
    ] = timedelta()
    """The deadline of the whole exchange, or 0 for the default of 2 seconds."""
    failure_policy: FailurePolicy = FailurePolicy.FAIL
    ca_config: Annotated[str, OrNothing(DNS_LABEL)] = ""
    """The config with the CA certificates to trust instead of the host's.

    With `service`, it turns on HTTPS, and the certificate must have the service's name.
    """


@dataclass(frozen=True, slots=True, kw_only=True)
class WebhookChange:
    """The change to one object, as manifests in which secret values are hidden."""

    kind: str
    name: str
    before: Mapping[str, Any] | None
    """The stored object, or None if the change creates it."""
    after: Mapping[str, Any]


@dataclass(frozen=True, slots=True, kw_only=True)
class WebhookCall:
    """The changes of one API call that a policy's webhook must evaluate."""

    policy: str
    webhook: Webhook
    changes: tuple[WebhookChange, ...]


@dataclass(frozen=True, slots=True, kw_only=True)
class WebhookTarget:
    """The server and path that receive a webhook's requests."""

    host: str
    port: int
    path: str = "/"
    """The path and query. It may hold a token, so no message contains it."""
    server_name: str = ""
    """The name that the server's certificate must have, or empty for plain HTTP."""
    ca_certificates: str = ""
    """The PEM of the CAs to trust, or empty for the host's."""

    @property
    def address(self) -> str:
        """The host and port, as they appear in a URL."""
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


@dataclass(frozen=True, slots=True, kw_only=True)
class WebhookResponse:
    """The body of a response with the status 200, or the reason why there is none."""

    body: bytes = b""
    problem: str = ""
    status: int = field(default=0, compare=False)
    """The status, if that is the problem."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Denial:
    """A webhook's denial of one change. The message is one printable line."""

    kind: str
    name: str
    message: str


@dataclass(frozen=True, slots=True, kw_only=True)
class WebhookVerdict:
    """The outcome of a `WebhookCall`, after its failure policy has been applied."""

    policy: str
    denials: tuple[Denial, ...] = ()
    warnings: tuple[str, ...] = ()
    """Complete lines for the user, which name the policy."""
    failure: str = ""
    """The complete error message, if the webhook failed and its failure policy is `fail`."""
    ignored: bool = False
    """True if the webhook failed and its failure policy is `ignore`."""
    problem: str = ""
    """The reason why the webhook failed, under either failure policy."""


def validate(webhook: Webhook, path: str) -> None:
    """Raises InvalidInput if the settings do not fit together. `path` names the `webhook` key."""
    if bool(webhook.url) == bool(webhook.service):
        raise InvalidInput("must have either url, or service and port", path=path)
    if webhook.service:
        if not webhook.port:
            raise InvalidInput("is required with service", path=f"{path}.port")
        return
    for key in ("port", "path"):
        if getattr(webhook, key):
            raise InvalidInput("applies only to service; put it in the url", path=f"{path}.{key}")
    if problem := _url_problem(webhook.url):
        raise InvalidInput(problem, path=f"{path}.url")


def _url_problem(url: str) -> str:
    """Returns the reason why the URL is invalid. It omits the URL, which may hold a password."""
    if "{{" in url:
        return "is a template; apply it with warren playbook deploy-service"
    try:
        parts = urlsplit(url)
        host, port = parts.hostname or "", parts.port
        host.encode("idna")
    except ValueError:
        return "has an invalid host or port"
    if parts.scheme != "https":
        return "must start with https://; for a webhook in the cluster, use service and port"
    if not re.fullmatch(r"[!-~]+", url):
        return "must be ASCII without spaces; use percent-encoding, and punycode for the host"
    if "@" in parts.netloc:
        return "must not contain a user name or password, because every viewer can read it"
    return "" if host and port != 0 else "has an invalid host or port"
