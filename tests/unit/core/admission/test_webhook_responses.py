"""Tests where a webhook's request goes, and what its response means."""

import json
from dataclasses import replace

import pytest
from warren.core.admission import webhooks
from warren.model.errors import FailedPrecondition
from warren.model.tasks import TaskState, TaskStatus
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
from warren.testing.builders import NOON, a_node, a_service, a_state, a_task

WEB = WebhookChange(kind="service", name="web", before=None, after={})
CALL = WebhookCall(policy="ticket", webhook=Webhook(url="https://policy.test"), changes=(WEB,))
DENIAL = {"kind": "service", "name": "web", "message": "no ticket"}


def verdict(body: object, call: WebhookCall = CALL) -> WebhookVerdict:
    data = body if isinstance(body, bytes) else json.dumps(body).encode()
    return webhooks.verdict_of(call, WebhookResponse(body=data))


def test_denials_and_warnings_are_returned() -> None:
    assert verdict({"denials": [DENIAL], "warnings": ["a freeze begins at noon"]}) == (
        WebhookVerdict(
            policy="ticket",
            denials=(Denial(**DENIAL),),
            warnings=("admission policy ticket: a freeze begins at noon",),
        )
    )


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_an_empty_list_admits(encoding: str) -> None:
    body = '{"denials": [], "warnings": null}'.encode(encoding)

    assert verdict(body) == WebhookVerdict(policy="ticket")


@pytest.mark.parametrize(
    ("body", "problem"),
    [
        (b"", "is not JSON"),
        (b'{"denials": [], "warnings": ["caf\xe9"]}', "is not JSON"),
        (b"[" * 60_000, "is not JSON"),
        (b"\n<html>Sign in</html>", "is HTML, not JSON"),
        ({}, 'has no list "denials"; to admit, send {"denials": []}'),
        ([], 'has no list "denials"; to admit, send {"denials": []}'),
        ({"denials": [], "allowed": False}, "has the unknown key 'allowed'"),
        ({"denials": [], "warnings": "late"}, 'has "warnings" that are not a list of strings'),
        ({"denials": ["web"]}, "has a denial without the strings kind, name and message"),
        ({"denials": [{**DENIAL, "name": "a\nb"}]}, "denies 'service a b', which was not sent"),
    ],
    ids=lambda value: str(value)[:30],
)
def test_an_invalid_response_is_a_failure(body: object, problem: str) -> None:
    assert verdict(body) == WebhookVerdict(
        policy="ticket",
        problem=f"the response {problem}",
        failure=f"admission policy ticket: the webhook failed: the response {problem}",
    )


def test_an_ignored_failure_keeps_the_valid_denials() -> None:
    call = replace(CALL, webhook=replace(CALL.webhook, failure_policy=FailurePolicy.IGNORE))

    found = verdict({"denials": [{**DENIAL, "name": "other"}, DENIAL]}, call)

    assert (found.denials, found.failure) == ((Denial(**DENIAL),), "")
    assert found.warnings[0].endswith("not sent; ignored, because its failure_policy is ignore")


@pytest.mark.parametrize(
    ("sent", "shown"),
    [
        ("no\r\nticket\u2028\x1b[2J\u202e\ud800", "no ticket [2J"),
        ("<b>{{ 7 * 7 }}</b>", "<b>{{ 7 * 7 }}</b>"),
        ("x" * 9000, "x" * 499 + "…"),
        ("\n", "the webhook gave no reason"),
    ],
    ids=["controls", "markup", "long", "empty"],
)
def test_a_message_becomes_one_line_of_text(sent: str, shown: str) -> None:
    assert verdict({"denials": [{**DENIAL, "message": sent}]}).denials[0].message == shown


def test_warnings_are_limited() -> None:
    found = verdict({"denials": [], "warnings": [f"w\n{n}" for n in range(100)]}).warnings

    assert (found[0], len(found)) == ("admission policy ticket: w 0", 21)
    assert found[-1].endswith("80 more warnings are not shown")


def test_a_url_is_split_into_its_target() -> None:
    found = webhooks.target_of(a_state(), Webhook(url="https://[::1]?team=a#top"), 0.0)

    assert found == WebhookTarget(host="::1", port=443, path="/?team=a", server_name="::1")
    assert found.address == "[::1]:443"


@pytest.mark.parametrize(
    ("webhook", "message"),
    [
        (Webhook(service="policy", port=80), "service policy does not exist"),
        (replace(CALL.webhook, ca_config="ca"), "config ca does not exist"),
    ],
)
def test_a_missing_dependency_is_named(webhook: Webhook, message: str) -> None:
    with pytest.raises(FailedPrecondition, match=message):
        webhooks.target_of(a_state(), webhook, 0.0)


def test_a_webhook_in_the_cluster_is_called_at_one_of_its_ready_tasks() -> None:
    statuses = [
        TaskStatus(state=TaskState.RUNNING, since=NOON, address="10.88.1.1"),
        TaskStatus(state=TaskState.STARTING, since=NOON, address="10.88.1.2"),
        TaskStatus(state=TaskState.RUNNING, since=NOON, address="10.88.1.3"),
    ]
    node = a_node("w1")
    tasks = [replace(a_task(slot=n), node_id=node.id, status=s) for n, s in enumerate(statuses, 1)]
    state = a_state(nodes=[node], services=[a_service("web")], tasks=tasks)

    found = [webhooks.target_of(state, Webhook(service="web", port=80), n / 4) for n in range(4)]

    assert sorted(found, key=lambda each: each.host) == [
        WebhookTarget(host=f"10.88.1.{n}", port=80) for n in (1, 1, 3, 3)
    ]
