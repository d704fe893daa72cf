"""Tests what preflight detects in a host's firewall."""

from collections.abc import Iterator

import pytest
from ansible_collections.warren.core.plugins.module_utils.firewall import firewalls
from warren.drivers.firewall.guard import NftablesGuard
from warren.drivers.firewall.protocols import GuardConfig
from warren.model.callers import Callers

from tests.contract.support import namespaces
from tests.contract.support.namespaces import run


@pytest.fixture
def host(private_network: None) -> Iterator[None]:
    """Runs the test in a network namespace without any rules."""
    namespaces.require("nft", "ip")
    with namespaces.own_network():
        yield


def a_chain(family: str, table: str, chain: str, policy: str, hook: str = "forward") -> str:
    return (
        f"table {family} {table} {{\n chain {chain} {{\n"
        f" type filter hook {hook} priority 0; policy {policy};\n }}\n}}\n"
    )


@pytest.mark.parametrize(
    ("rules", "named"),
    [
        (a_chain("ip", "filter", "FORWARD", "drop"), "chain ip filter FORWARD"),
        (a_chain("inet", "mine", "forward", "drop"), "chain inet mine forward"),
        (a_chain("inet", "firewalld", "filter_FORWARD", "accept"), "inet firewalld filter_FORWARD"),
    ],
)
def test_a_chain_that_drops_what_is_forwarded_is_named(host: None, rules: str, named: str) -> None:
    run("nft -f -", text=rules)

    (problem,) = firewalls.foreign_firewalls()

    assert named in problem


@pytest.mark.parametrize(
    "rules",
    [
        a_chain("ip", "filter", "FORWARD", "accept"),
        a_chain("ip", "filter", "INPUT", "drop", hook="input"),
        a_chain("ip6", "filter", "FORWARD", "drop"),
        a_chain("ip", "warren", "forward", "drop"),
    ],
)
def test_harmless_chains_are_not_reported(host: None, rules: str) -> None:
    run("nft -f -", text=rules)

    assert firewalls.foreign_firewalls() == []


async def test_rules_that_guard_tasks_are_our_own(host: None) -> None:
    config = GuardConfig(
        mesh_network="10.86.0.0/16",
        task_network="10.88.0.0/14",
        vip_network="10.92.0.0/16",
        task_subnet_prefix=24,
    )

    await NftablesGuard().apply(config, Callers())

    assert firewalls.foreign_firewalls() == []
