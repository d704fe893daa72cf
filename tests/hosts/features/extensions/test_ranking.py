"""Tests that tasks follow a ranking. tests/hosts/extensions tests the failures of its writer."""

from warren.model.rankings import RankingSpec
from warren.model.services import Placement, ServiceSpec

from tests.harness.shared import REGISTRY
from tests.harness.waiting import wait_until

NAME = "ranked"


def test_a_task_waits_for_its_ranking_and_gets_the_node_that_the_plan_names(client):
    placement = Placement(ranking=NAME, ranking_required=True)
    service = ServiceSpec(name=NAME, image=f"{REGISTRY}/hello:1", placement=placement)
    ranking = RankingSpec(name=NAME, scores={"w1": 9, "m2": 5}, exclude={"w1": "on battery"})
    try:
        client.apply_service(service, ("image", "placement"))
        wait_until(
            lambda: "waiting for ranking" in client.get_service(NAME).status.reason, seconds=30
        )

        planned = client.apply_ranking(ranking, dry_run=True)
        client.apply_ranking(ranking)
        wait_until(lambda: client.get_service(NAME).status.running, seconds=60)

        assert planned.plan == (f"{NAME}.1  +task on m2",)
        assert client.get_service(NAME).node_names == ("m2",)
    finally:
        client.delete_service(NAME)
        client.delete_ranking(NAME)
