"""Tests that a bad revision is rolled back, and fails no request unless it was healthy at first."""

from datetime import timedelta

import pytest
from warren.client.client import Client
from warren.client.rollouts import RolloutWaitFailed, explained
from warren.model.rollouts import RolloutState, UpdatePolicy

from tests.bench.figures import offer
from tests.hosts.support.rollouts import MidwayAction, begin, finished, shares, versions
from tests.hosts.support.web_load import WEB, Loaded, all_nodes, loaded, web

BAD_FOR = 10.0
"""The longest allowed outage in seconds. It covers three health checks one second apart,
propagation to every node, and the 2 s drain delay of keep-alive connections.
"""


@pytest.mark.parametrize(
    ("version", "reason"),
    [("crashes", "KeyError: DATABASE_URL"), ("never-healthy", "GET /healthz")],
)
def test_a_revision_that_is_never_ready_fails_no_request(
    loaded: Loaded, client: Client, addresses: dict[str, str], version: str, reason: str
) -> None:
    with loaded() as report:
        applied = begin(client, version, UpdatePolicy(monitor=timedelta(seconds=5)))
        with pytest.raises(RolloutWaitFailed) as failure:
            finished(client, applied, MidwayAction())
        told = explained(client, failure.value)

    assert str(told).startswith("web: rolled back to revision 1: ")
    assert reason in str(told)
    assert client.get_rollout(WEB, applied.rollout).rollout.state is RolloutState.ROLLED_BACK
    assert report.failures == [], report
    assert shares(addresses) == {"1": 100}


def test_a_revision_that_becomes_unhealthy_is_rolled_back(
    loaded: Loaded, client: Client, addresses: dict[str, str]
) -> None:
    with loaded() as report:
        applied = begin(client, "turns-bad", UpdatePolicy(monitor=timedelta(seconds=40)))
        with pytest.raises(RolloutWaitFailed, match="rolled back to revision 1: "):
            finished(client, applied, MidwayAction())

    print(f"  {len(report.failures)} of {report.sent} requests failed")
    offer("late rollback: requests", len(report.failures), report.sent)
    offer("late rollback: outage", report.outage_seconds())
    assert report.outage_seconds() < BAD_FOR, report
    assert shares(addresses) == {"1": 100}
