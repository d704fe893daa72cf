"""Provides a cluster with the stacks shop and pay, and users who are limited to them."""

from collections.abc import Iterator
from contextlib import ExitStack

import pytest
from warren.client.client import Client, connect
from warren.model.accesses import AccessRole

from tests.harness.stacks import PAY, STACKS, apply, context_for


@pytest.fixture
def operator(endpoint: str) -> Iterator[Client]:
    with connect(endpoints=[endpoint]) as client:
        apply(client, cluster={"stacks": STACKS}, **PAY)
        yield client


@pytest.fixture
def user(manager, operator, config_dir):
    """Returns a function that connects as a new user."""
    with ExitStack() as stack:

        def connected(name: str, role: AccessRole, *stacks: str) -> Client:
            context_for(manager, operator, config_dir, name, role, *stacks)
            return stack.enter_context(connect(context=name))

        yield connected


@pytest.fixture
def shop(user) -> Client:
    return user("shop-ci", AccessRole.DEPLOYER, "shop")
