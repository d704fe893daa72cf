"""Tests that no request fails during a rollout at 500 requests a second, even if the leader
dies.
"""

from datetime import timedelta

import pytest
from warren.client import rollouts
from warren.client.client import Client
from warren.model.rollouts import CanaryStep, RolloutPhase, RolloutState, Strategy, UpdatePolicy

from tests.bench.figures import offer
from tests.hosts.support.rollouts import (
    ROLLOUT_TIMEOUT,
    Fleet,
    MidwayAction,
    begin,
    canary_share,
    finished,
    leader_killed,
    managers_are_back,
    shares,
    versions,
)
from tests.hosts.support.web_load import WEB, Loaded, Way, all_nodes, loaded, web

pytestmark = pytest.mark.parametrize(
    ("middle", "way"),
    [("led", "all"), ("leader killed", "all"), ("leader killed", "ingress")],
    indirect=["middle"],
)

MONITOR = timedelta(seconds=2)
"""The monitor period. It is long enough to observe the rollout midway on a busy machine."""


@pytest.fixture
def middle(request: pytest.FixtureRequest, client: Client, fleet: Fleet) -> MidwayAction:
    """Returns the action to run midway through the rollout."""
    return MidwayAction() if request.param == "led" else leader_killed(client, fleet)


def test_rolling(
    loaded: Loaded, way: Way, client: Client, middle: MidwayAction, addresses: dict[str, str]
) -> None:
    policy = UpdatePolicy(parallelism="1", monitor=MONITOR)

    with loaded(way=way) as report:
        view = finished(client, begin(client, "2", policy), middle)

    managers_are_back(client)
    assert view.rollout.state is RolloutState.COMPLETE
    assert report.failures == [], report
    assert shares(addresses) == {"2": 100}


def test_blue_green_and_back(
    loaded: Loaded, way: Way, client: Client, middle: MidwayAction, addresses: dict[str, str]
) -> None:
    policy = UpdatePolicy(
        strategy=Strategy.BLUE_GREEN, monitor=MONITOR, grace_period=ROLLOUT_TIMEOUT
    )

    with loaded(way=way) as report:
        view = finished(client, begin(client, "2", policy), middle)
        switched = shares(addresses)
        acted = client.roll_back_service(WEB)
        back = rollouts.wait_rollout(
            client, WEB, acted.view.rollout.id, timeout=ROLLOUT_TIMEOUT, back=True
        )

    managers_are_back(client)
    assert (view.rollout.phase, switched) == (RolloutPhase.SWITCHED, {"2": 100})
    assert back.rollout.state is RolloutState.ROLLED_BACK
    assert report.failures == [], report
    assert shares(addresses) == {"1": 100}


def test_canary(
    loaded: Loaded, way: Way, client: Client, middle: MidwayAction, addresses: dict[str, str]
) -> None:
    steps = (CanaryStep(weight=10, manual=True), CanaryStep(weight=50, manual=True))
    policy = UpdatePolicy(strategy=Strategy.CANARY, steps=steps, parallelism="2", monitor=MONITOR)

    # Minutes of both the load and the measurement can starve a task until it is rolled back.
    with loaded(way=way) as to_ten:
        applied = begin(client, "2", policy)
        first = finished(client, applied, middle)
        managers_are_back(client)
    at_ten = canary_share(addresses, weight=10)
    with loaded(way=way) as to_fifty:
        client.promote_rollout(WEB, applied.rollout, step=1)
        second = finished(client, applied, MidwayAction())
        assert shares(addresses).keys() == {"1", "2"}
    at_fifty = canary_share(addresses, weight=50)
    with loaded(way=way) as to_the_end:
        client.promote_rollout(WEB, applied.rollout, step=2)
        last = finished(client, applied, MidwayAction())
        at_the_end = shares(addresses)

    states = [each.rollout.state for each in (first, second, last)]
    assert states == [RolloutState.WAITING, RolloutState.WAITING, RolloutState.COMPLETE]
    offer("canary shares", at_ten, at_fifty)
    assert at_ten == pytest.approx(10, abs=1)
    assert at_fifty == pytest.approx(50, abs=1)
    for report in (to_ten, to_fifty, to_the_end):
        assert report.failures == [], report
    assert at_the_end == {"2": 100}
