"""Tests warren_outage_plan, and the warning that `survive_loss_of` adds to check mode."""

from tests.modules.conftest import Call, task

DB = {"name": "db", "image": "db:1", "placement": {"constraints": ["node.name == m1"]}}


def test_the_task_fails_for_an_outage_that_the_cluster_does_not_survive(call: Call) -> None:
    empty, _, failed, ignored, read, nothing = call(
        task("warren_outage_plan", {}, check=True),
        task("warren_service", DB),
        task("warren_outage_plan", {"each": "node"}),
        task("warren_outage_plan", {"ignore": ["db"]}),
        task("warren_outage_plan", {"nodes": ["m1"], "fail_on": "never"}),
        task("warren_outage_plan", {"nodes": []}),
    ).results

    results = (empty, failed, ignored, read)
    assert [(each["failed"], each["survives"]) for each in results] == [
        (False, True),
        (True, False),
        (False, True),
        (False, False),
    ]
    assert failed["msg"].startswith("without m1, service db is down: 0 of 1 ready")
    assert read["outages"] == failed["outages"][:1]
    assert nothing["msg"].startswith("nodes: must not be empty")


def test_check_mode_warns_also_if_an_earlier_task_would_create_the_volume(call: Call) -> None:
    db = {"name": "db", "image": "db:1", "mounts": [{"source": "data", "target": "/data"}]}

    done = call(
        task("warren_cluster", {"survive_loss_of": "node"}),
        task("warren_volume", {"name": "data"}, check=True),
        task("warren_service", db, check=True),
    )

    assert "service db is down: 0 of 1 ready: volume data is on" in str(
        done.results[-1]["warnings"]
    )
