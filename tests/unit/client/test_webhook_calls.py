"""Tests validating webhooks in the write path of an in-memory manager, with the fake sender."""

import asyncio
import json
import runpy
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
import yaml
from warren.client.client import Client, connect
from warren.core.admission import webhooks
from warren.model import declarations
from warren.model.errors import FailedPrecondition
from warren.model.nodes import NodeState, NodeStatus
from warren.model.webhooks import Webhook, WebhookCall, WebhookChange, WebhookResponse
from warren.state.commands import SetNodeStatus
from warren.telemetry import exposition
from warren.testing.fake_webhooks import FakeWebhook, FakeWebhookSender

from tests.harness import documented
from tests.harness.in_memory.manager import InMemoryManager

EXAMPLE = Path(__file__).parents[3] / "examples/webhook"
WEB = {"name": "web", "image": "web:1"}


def apply(client: Client, *, dry_run: bool = False, **sections: Any) -> Any:
    return client.apply_declaration(declarations.parse(sections, lambda _: b""), dry_run=dry_run)


def denial(client: Client, **sections: Any) -> str:
    with pytest.raises(FailedPrecondition) as denied:
        apply(client, **sections)
    return str(denied.value)


def policy(name: str, **webhook: object) -> dict[str, Any]:
    target = {} if "service" in webhook else {"url": f"https://{name}.test/?token=hunter2"}
    return {"name": name, "kinds": ["service"], "webhook": target | webhook}


@pytest.fixture
def client(endpoint: str) -> Iterator[Client]:
    with connect(endpoints=[endpoint]) as connected:
        yield connected


@pytest.fixture(autouse=True)
def servers(manager: InMemoryManager) -> dict[str, FakeWebhook]:
    sender = manager._context.webhooks.sender = FakeWebhookSender()
    return sender.webhooks


def test_all_webhooks_are_called_at_once_with_all_changes(
    client: Client, servers: dict[str, FakeWebhook]
) -> None:
    one = servers["one.test:443"] = FakeWebhook()
    two = servers["two.test:443"] = FakeWebhook(hold=one.called)
    one.hold = two.called
    apply(client, services=[WEB])
    apply(client, admission_policies=[policy("one"), policy("two")])
    api = {"name": "api", "image": "api:1", "secrets": [{"name": "key"}]}

    apply(
        client, services=[{**WEB, "image": "web:2"}, api], secrets=[{"name": "key", "value": "b0b"}]
    )

    (request,) = one.requests
    changes = {each["name"]: each for each in request["changes"]}
    assert two.requests == [{**request, "policy": "two"}]
    assert (request["protocol"], request["user"], request["dry_run"]) == (1, "root", False)
    assert (changes["web"]["before"]["image"], changes["web"]["after"]["image"]) == (
        "docker.io/library/web:1",
        "docker.io/library/web:2",
    )
    assert changes["api"]["before"] is None
    assert "b0b" not in json.dumps(request)


def test_a_failure_denies_and_is_reported_until_the_webhook_recovers(
    manager: InMemoryManager, client: Client, servers: dict[str, FakeWebhook]
) -> None:
    failure = "admission policy one: the webhook failed: one.test:443: connection refused"
    apply(client, admission_policies=[policy("one")])
    index = manager.state.index

    checked = denial(client, services=[WEB], dry_run=True)
    index_after_check = manager.state.index
    denied = {denial(client, services=[WEB]) for _ in range(2)}
    failing = exposition.render(manager._context.webhooks.metrics(manager.state))
    servers["one.test:443"] = FakeWebhook()
    apply(client, services=[WEB])

    assert (denied, checked, index_after_check) == ({failure}, failure, index)
    assert 'warren_admission_webhook_failing{policy="one"} 1' in failing
    assert 'warren_admission_webhook_calls_total{policy="one",result="failed"} 3' in failing
    assert [each.message for each in client.events() if "webhook" in each.kind.value] == [
        failure,
        "admission policy one: the webhook no longer fails",
    ]


def test_an_ignored_failure_is_a_warning_and_is_audited(
    manager: InMemoryManager, client: Client
) -> None:
    apply(client, admission_policies=[policy("one", failure_policy="ignore")])

    applied = apply(client, services=[WEB])

    assert manager.state.audit is not None
    for text in repr(applied), manager.state.audit.line:
        assert "connection refused; ignored, because its failure_policy is ignore" in text
        assert "hunter2" not in text


def test_webhooks_in_the_cluster_do_not_block_their_own_repair(
    manager: InMemoryManager, client: Client, servers: dict[str, FakeWebhook]
) -> None:
    policies = [policy(name, service=name, port=8000) for name in ("one", "two")]
    hooks = [{"name": name, "image": "hook:1", "replicas": 0} for name in ("one", "two")]
    apply(client, admission_policies=policies, services=hooks)

    denied = denial(client, services=[WEB])
    for name in "one", "two":
        apply(client, services=[{"name": name, "replicas": 1}])
    for task in manager.state.tasks.values():
        servers[f"{task.status.address}:8000"] = FakeWebhook()

    assert "the webhook failed: service one has no ready task" in denied
    assert apply(client, services=[WEB]).changed


def test_a_waiting_declaration_delays_neither_writes_nor_replacements(
    manager: InMemoryManager, client: Client, endpoint: str, servers: dict[str, FakeWebhook]
) -> None:
    hook = servers["one.test:443"] = FakeWebhook(hold=asyncio.Event())
    for image in "web:1", "web:2":
        apply(client, services=[{**WEB, "image": image, "replicas": 3}])
    apply(client, admission_policies=[policy("one", timeout="10s")])
    large = [
        {**WEB, "name": f"s{n}", "replicas": 0, "ports": [{"target": 80, "published": 9000 + n}]}
        for n in range(20)
    ]

    with ThreadPoolExecutor(1) as pool, connect(endpoints=[endpoint]) as other:
        waiting = pool.submit(apply, other, services=large)
        manager._run(hook.called.wait)
        client.roll_back_service("web")
        manager.crash("m3")
        down = NodeStatus(state=NodeState.DOWN, since=datetime.now(UTC))
        manager.commit(SetNodeStatus(node_id="m3", status=down))
        apply(client, nodes=[{"name": "m2", "availability": "drain"}])
        manager.wait_until(
            lambda state: (
                [t.node_id for t in state.tasks.values() if t.ready and t.wanted] == ["m1"] * 3
            )
        )
        was_waiting = not waiting.done()
        manager._run(hook.hold.set)  # type: ignore[union-attr]

        assert (was_waiting, waiting.result().changed, len(hook.requests)) == (True, True, 1)


def test_the_documented_exchange_is_that_of_the_example() -> None:
    page = (documented.DOCS / "extend/admission.md").read_text()
    request, response = (json.loads(part.split("```")[0]) for part in page.split("```json")[1:])
    changes = tuple(WebhookChange(**each) for each in request["changes"])
    sent = webhooks.encode_request(
        request["policy"],
        map(webhooks.encode_change, changes),
        user="ci",
        role="deployer",
        owner="",
        dry_run=False,
    )
    call = WebhookCall(policy=request["policy"], webhook=Webhook(), changes=changes)

    answered = runpy.run_path(str(EXAMPLE / "webhook.py"))["evaluate"](json.loads(sent))

    assert (json.loads(sent), answered) == (request, response)
    assert webhooks.verdict_of(call, WebhookResponse(body=json.dumps(answered).encode())).denials
    example = yaml.safe_load((EXAMPLE / "webhook.yml").read_text())["admission_policies"]
    assert {"admission_policies": example} in map(
        yaml.safe_load, documented.blocks_in("extend/admission.md")
    )
