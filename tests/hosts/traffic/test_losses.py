"""Measures how long requests fail after a host loses power."""

import time
from collections.abc import Callable, Iterator

import pytest
from warren.client.client import Client
from warren.model.clusters import ClusterSpec

from tests.bench.figures import offer
from tests.harness.waiting import wait_until
from tests.hosts.support.web_load import Loaded, Scale, all_nodes, image, loaded, scale, web

Fleet = Callable[..., str]
HOSTS = ("m1", "m2", "m3", "w1", "w2")
WITHDRAWN_WITHIN = 6.0
BEFORE, AFTER = 2.0, 15.0
"""The seconds of load before and after the power cut. The test measures how long requests fail, so
the load must continue well beyond the expected outage.
"""


@pytest.fixture(autouse=True)
def usual_patience(client: Client) -> Iterator[None]:
    """Restores the default `node_down_after`, which the guarantee assumes. The scenario's is
    longer.
    """
    before = client.get_cluster().spec
    client.apply_cluster(ClusterSpec(name=before.name), ("node_down_after",))
    yield
    client.apply_cluster(before, ("node_down_after",))


@pytest.mark.parametrize("victim", ["w2", "the leader"])
def test_a_power_cut_costs_requests_for_six_seconds_at_most(
    loaded: Loaded, scale: Scale, fleet: Fleet, client: Client, victim: str
) -> None:
    scale(len(HOSTS))  # places one task on the victim
    host = victim if victim in HOSTS else client.get_cluster().leader
    try:
        with loaded(without=host) as report:
            time.sleep(BEFORE)
            fleet("kill", host)
            time.sleep(AFTER)
        print(f"  failed requests for {report.outage_seconds():.2f} s after the power of {host}")
        offer(f"power loss of {'a worker' if victim in HOSTS else victim}", report.outage_seconds())
        assert report.outage_seconds() <= WITHDRAWN_WITHIN, report
    finally:
        fleet("start", host)
        wait_until(lambda: managers_reachable(client), seconds=60)


def managers_reachable(client: Client) -> bool:
    return all(manager.reachable for manager in client.get_cluster().managers)
