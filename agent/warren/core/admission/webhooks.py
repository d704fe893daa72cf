"""Decides where a validating webhook's request goes, and what its response means.

`manager/webhooks.py` calls these functions around the driver. A response is untrusted input: all
text that is taken from it becomes one printable line of bounded length.
"""

import json
from bisect import bisect
from collections.abc import Container, Iterable
from dataclasses import replace
from itertools import accumulate
from urllib.parse import urlsplit

from warren.core.assignments import assignment
from warren.model import pem
from warren.model.errors import FailedPrecondition
from warren.model.webhooks import (
    Denial,
    FailurePolicy,
    Webhook,
    WebhookCall,
    WebhookChange,
    WebhookResponse,
    WebhookTarget,
    WebhookVerdict,
)
from warren.state.cluster import ClusterState

PROTOCOL = 1
"""The version of the request format. New keys do not change it."""
MESSAGE_MAX, NAME_MAX = 500, 80
"""The number of characters that are kept of a webhook's message, and of a name that it sent."""
WARNINGS_MAX = 20


class _InvalidResponseError(Exception):
    """Raised with the reason why a response does not follow the format."""


def without_services(call: WebhookCall, services: Container[str]) -> WebhookCall:
    """Returns the call without the changes to the services that run webhooks.

    A webhook in the cluster evaluates none of them. Otherwise, one that is down would block its own
    repair, and two that are down would block each other's.
    """
    if not call.webhook.service:
        return call
    others = (c for c in call.changes if c.kind != "service" or c.name not in services)
    return replace(call, changes=tuple(others))


def target_of(state: ClusterState, webhook: Webhook, draw: float) -> WebhookTarget:
    """Returns the server to call. Raises FailedPrecondition if there is none, or no CA to trust.

    A webhook in the cluster is called at a task's own address. Its virtual IP would depend on the
    leader's worker daemon, and an import with the same name could send the request to a peer.
    `draw` is a random number from 0 to below 1, which picks the task.
    """
    cas = _ca_certificates(state, webhook.ca_config) if webhook.ca_config else ""
    if webhook.url:
        parts = urlsplit(webhook.url)
        host, query = parts.hostname or "", parts.query and f"?{parts.query}"
        path = f"{parts.path or '/'}{query}"
        return WebhookTarget(
            host=host, port=parts.port or 443, path=path, server_name=host, ca_certificates=cas
        )
    return WebhookTarget(
        host=_task_address(state, webhook.service, draw),
        port=webhook.port,
        path=webhook.path or "/",
        server_name=webhook.service if cas else "",
        ca_certificates=cas,
    )


def encode_change(change: WebhookChange) -> bytes:
    """Returns one item of a request's `changes`."""
    item = {
        "kind": change.kind,
        "name": change.name,
        "before": change.before,
        "after": change.after,
    }
    return json.dumps(item, separators=(",", ":"), default=dict).encode()


def encode_request(
    policy: str, changes: Iterable[bytes], *, user: str, role: str, owner: str, dry_run: bool
) -> bytes:
    """Returns a request's body. The changes come encoded, so that the caller can pace the work."""
    head = {
        "protocol": PROTOCOL,
        "policy": policy,
        "dry_run": dry_run,
        "user": user,
        "role": role,
        "owner": owner,
    }
    start = json.dumps(head, separators=(",", ":")).removesuffix("}").encode()
    return b'%b,"changes":[%b]}' % (start, b",".join(changes))


def verdict_of(call: WebhookCall, response: WebhookResponse) -> WebhookVerdict:
    """Returns the verdict for the response, with the failure policy applied."""
    verdict = WebhookVerdict(policy=call.policy)
    if response.problem:
        return _failed(call, verdict, response.problem)
    try:
        denials, warnings = _parse(response.body)
    except _InvalidResponseError as error:
        return _failed(call, verdict, f"the response {error}")
    sent = {(each.kind, each.name) for each in call.changes}
    verdict = replace(
        verdict,
        denials=tuple(each for each in denials if (each.kind, each.name) in sent),
        warnings=tuple(f"admission policy {call.policy}: {each}" for each in warnings),
    )
    # The valid denials still count, so that `ignore` does not admit what the webhook has denied.
    for each in denials:
        if (each.kind, each.name) not in sent:
            unknown = _single_line(f"{each.kind} {each.name}", NAME_MAX)
            return _failed(call, verdict, f"the response denies {unknown!r}, which was not sent")
    return verdict


def _ca_certificates(state: ClusterState, name: str) -> str:
    config = state.configs.get(name)
    if config is None or not config.versions:
        raise FailedPrecondition(f"config {name} does not exist")
    found = pem.certificates_in(config.newest.data.decode("ascii", errors="ignore"))
    if not found:
        raise FailedPrecondition(f"config {name} contains no certificate in PEM format")
    return "\n".join(found)


def _task_address(state: ClusterState, name: str, draw: float) -> str:
    """Picks a task with the load balancer's weights, so a canary gets its share of the calls."""
    service = state.services.get(name)
    if service is None:
        raise FailedPrecondition(f"service {name} does not exist")
    receiving = assignment.receiving_tasks(state, service)
    if not receiving:
        raise FailedPrecondition(f"service {name} has no ready task")
    weighted = [each for each in receiving if each[1]] or [(task, 1) for task, _ in receiving]
    bounds = list(accumulate(weight for _, weight in weighted))
    return weighted[bisect(bounds, int(draw * bounds[-1]))][0].status.address


def _failed(call: WebhookCall, verdict: WebhookVerdict, problem: str) -> WebhookVerdict:
    line = f"admission policy {call.policy}: the webhook failed: {problem}"
    if call.webhook.failure_policy is FailurePolicy.FAIL:
        return replace(verdict, problem=problem, failure=line)
    warning = f"{line}; ignored, because its failure_policy is ignore"
    return replace(verdict, problem=problem, ignored=True, warnings=(*verdict.warnings, warning))


def _parse(body: bytes) -> tuple[list[Denial], list[str]]:
    try:
        data = json.loads(body)
    except (ValueError, RecursionError):
        is_html = body.lstrip().startswith(b"<")
        raise _InvalidResponseError("is HTML, not JSON" if is_html else "is not JSON") from None
    # An empty object must not admit anything: many servers send one from the wrong path.
    if not isinstance(data, dict) or not isinstance(data.get("denials"), list):
        raise _InvalidResponseError('has no list "denials"; to admit, send {"denials": []}')
    if unknown := sorted(data.keys() - {"denials", "warnings"}):
        raise _InvalidResponseError(f"has the unknown key {_single_line(unknown[0], NAME_MAX)!r}")
    warnings = data.get("warnings")
    warnings = [] if warnings is None else warnings
    if not isinstance(warnings, list) or not all(isinstance(each, str) for each in warnings):
        raise _InvalidResponseError('has "warnings" that are not a list of strings')
    lines = list(filter(None, (_single_line(each, MESSAGE_MAX) for each in warnings)))
    if len(lines) > WARNINGS_MAX:
        lines[WARNINGS_MAX:] = [f"{len(lines) - WARNINGS_MAX} more warnings are not shown"]
    return [_denial(each) for each in data["denials"]], lines


def _denial(item: object) -> Denial:
    match item:
        case {"kind": str(kind), "name": str(name), "message": str(message)}:
            message = _single_line(message, MESSAGE_MAX) or "the webhook gave no reason"
            return Denial(kind=kind, name=name, message=message)
        case _:
            raise _InvalidResponseError("has a denial without the strings kind, name and message")


def _single_line(text: str, length: int) -> str:
    line = " ".join("".join(each if each.isprintable() else " " for each in text).split())
    return line if len(line) <= length else f"{line[: length - 1]}…"
