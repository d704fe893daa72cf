"""Tests that pinned sources and headers reach only the new tasks, whatever the canary weight."""

from datetime import timedelta

import pytest
from warren.client.client import Client
from warren.model.rollouts import CanaryStep, Pin, RolloutState, Strategy, UpdatePolicy
from warren.model.views import ServiceView

from tests.harness.waiting import wait_until
from tests.hosts.support.ingress import request_via
from tests.hosts.support.rollouts import MidwayAction, begin, finished, shares, shares_of, versions
from tests.hosts.support.web_load import HOST, WEB, Loaded, all_nodes, loaded, web

CONNECTIONS = 10_000
"""The sample size. A measured share of 10% has a standard deviation of 0.3%."""
STEPS = (CanaryStep(weight=0, manual=True), CanaryStep(weight=10, manual=True))


def test_a_host_that_is_pinned_reaches_the_canary_from_everywhere(
    loaded: Loaded, client: Client, web: ServiceView, addresses: dict[str, str]
) -> None:
    """The source is the host's address for published ports, and in its task subnet for the VIP."""
    pin = Pin(
        sources=(addresses["w1"], client.get_node("w1").node.mesh.subnet),
        headers={"X-Canary": "yes"},
    )
    policy = UpdatePolicy(
        strategy=Strategy.CANARY, steps=STEPS, monitor=timedelta(seconds=1), pin=pin
    )

    def all_pinned_reach(version: str) -> bool:
        by_port = shares(addresses, where="w1")
        by_address = shares_of([f"http://{web.service.vip}:8080/"], where="w1")
        header = ("--header", "X-Canary: yes")
        by_header = {request_via(each, f"http://{HOST}/", *header) for each in addresses.values()}
        versions = {answer.rpartition(" ")[2].strip() for answer in by_header}
        return by_port == by_address == {version: 100} and versions == {version}

    with loaded() as report:
        applied = begin(client, "2", policy)
        finished(client, applied, MidwayAction())
        assert all_pinned_reach("2")
        others_at_none = shares(addresses)
        client.promote_rollout(WEB, applied.rollout, step=1)
        finished(client, applied, MidwayAction())
        others_at_ten = shares(addresses, connections=CONNECTIONS)
        assert all_pinned_reach("2")
        client.abort_rollout(WEB, applied.rollout)
        wait_until(lambda: has_gone_back(client), seconds=60)

    assert others_at_none == {"1": 100}
    assert others_at_ten["2"] == pytest.approx(10, abs=1.2)
    assert all_pinned_reach("1")
    assert report.failures == [], report


def has_gone_back(client: Client) -> bool:
    return client.get_rollout(WEB).rollout.state is RolloutState.ROLLED_BACK
