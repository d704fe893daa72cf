"""Provides an operator and a deployer of an in-memory manager, and a webhook that it can call."""

from dataclasses import replace
from datetime import timedelta

import pytest
from warren.client import issuing
from warren.client.client import connect
from warren.model.accesses import AccessRole
from warren.testing.fake_webhooks import FakeWebhook, FakeWebhookSender


@pytest.fixture
def operator(endpoint):
    with connect(endpoints=[endpoint]) as client:
        yield client


@pytest.fixture
def deployer(manager, operator, config_dir):
    found = issuing.issue(operator, "ci", role=AccessRole.DEPLOYER, valid=timedelta(days=1))
    issuing.write(config_dir / "contexts/ci.yml", replace(found, endpoints=(manager.listen_tls(),)))
    with connect(context="ci") as client:
        yield client


@pytest.fixture
def hook(manager):
    sender = manager._context.webhooks.sender = FakeWebhookSender()
    return sender.webhooks.setdefault("policy.example:443", FakeWebhook())
