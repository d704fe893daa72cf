"""Tests that the dry runs of actions change nothing, and that their plans come true."""

from collections.abc import AsyncIterator
from typing import Any

import pytest
from warren.api import warren_pb2

from tests.browser.hosts import hosts
from tests.browser.scenes import until, waiting
from tests.unit.manager.gateway.gateway_kit import Site, a_site

WEB = {"image": "web:1", "replicas": 3, "drain_delay": "0s", "update": {"monitor": "0s"}}


@pytest.fixture
async def site() -> AsyncIterator[Site]:
    async with a_site() as found, hosts(found.manager, 2):
        await found.ask("PUT", "/services/web", WEB, warren_origin="deploy.yml")
        await found.ask("PUT", "/services/report", {"image": "report:1", "mode": "job"})
        await until(found, "web")
        yield found


async def dry_run(site: Site, path: str) -> Any:
    audit = site.manager.context.store.state.audit
    answer = await site.ask("POST", f"{path}?dry_run=true", {})
    assert answer.status == 200, answer.body
    assert site.manager.context.store.state.audit == audit
    return answer.body


def placement(site: Site) -> dict[str, tuple[str, str]]:
    """Returns the ID and the node of each task that is desired to run, by name."""
    state = site.manager.context.store.state
    wanted = (task for task in state.tasks.values() if task.wanted)
    return {task.name: (task.id, state.nodes[task.node_id].spec.name) for task in wanted}


def planned_nodes(plan: list[str]) -> dict[str, str]:
    return {line.split()[0]: line.split(" on ")[1].split()[0] for line in plan}


async def test_a_restart_replaces_every_task_where_its_plan_says(site: Site) -> None:
    before, plan = placement(site), (await dry_run(site, "/services/web/restart"))["plan"]

    await site.ask("POST", "/services/web/restart", {})
    await until(site, "web")

    after = placement(site)
    assert planned_nodes(plan) == {name: node for name, (_, node) in after.items()}
    assert not set(before.values()) & set(after.values())


async def test_a_restart_of_a_stack_replaces_the_tasks_of_its_running_services(site: Site) -> None:
    members = [WEB | {"name": name, "replicas": 1} for name in ("api", "db", "mail")]
    job = {"name": "backup", "image": "b:1", "mode": "job"}
    await site.ask("POST", "/declaration", {"owner": "team/shop", "services": [*members, job]})
    await until(site, "api", "db", "mail")
    await site.ask("POST", "/services/mail/stop", {})
    await until(site, "mail")
    before, plan = placement(site), (await dry_run(site, "/stacks/team%2Fshop/restart"))["plan"]

    await site.ask("POST", "/stacks/team%2Fshop/restart", {})
    await until(site, "api", "db")

    replaced = {name for name, task in placement(site).items() if task != before.get(name)}
    assert set(planned_nodes(plan)) == replaced == {"api.1", "db.1"}


async def test_an_invalid_restart_of_a_stack_is_refused(site: Site) -> None:
    await site.ask("PATCH", "/services/web", {"stack": "shop"})
    expected = {
        "blog/restart": "stack blog not found",
        "shop/restart?service=web": "service: cannot be combined with stack",
        "shop/restart?expected_version=1": "expected_version: cannot be combined with stack",
    }

    found = {path: (await site.ask("POST", f"/stacks/{path}", {})).body for path in expected}

    assert {path: body["message"] for path, body in found.items()} == expected
    viewer = await site.token()
    assert (await site.ask("POST", "/stacks/shop/restart", {}, authorization=viewer)).status == 403


async def test_a_drain_moves_the_tasks_where_its_plan_says(site: Site) -> None:
    (name,) = (name for name, (_, node) in placement(site).items() if node == "w2")
    plan = (await dry_run(site, "/nodes/w2/drain"))["plan"]

    await site.ask("POST", "/nodes/w2/drain", {})
    async for view in site.control.WatchService(warren_pb2.GetServiceRequest(name="web")):
        if view.status.converged and placement(site)[name][1] != "w2":
            break

    assert plan == [f"{name}  replace on {placement(site)[name][1]} instead of w2 (start first)"]


async def test_runs_stopped_tasks_and_paused_nodes_have_plans(site: Site) -> None:
    assert list(planned_nodes((await dry_run(site, "/tasks/web.2/stop"))["plan"])) == ["web.2"]
    assert (await dry_run(site, "/nodes/w2/pause"))["plan"] == ["no task starts or stops now"]
    (start,) = (await dry_run(site, "/services/report/run"))["plan"]
    await site.ask("POST", "/services/report/run", {})
    async for view in site.control.WatchRun(warren_pb2.GetRunRequest(service="report")):
        if view.running:
            break

    (stop,) = (await dry_run(site, "/services/report/runs/1/cancel"))["plan"]

    node = placement(site)["report.1.1"][1]
    assert (start, stop) == (f"report.1.1  +task on {node}", f"report.1.1  -task on {node}")


async def test_the_actions_on_a_rollout_plan_its_remainder(site: Site) -> None:
    canary = {"strategy": "canary", "monitor": "0s", "steps": [{"weight": 30, "manual": True}]}
    await site.ask("PATCH", "/services/web", {"image": "web:2", "update": canary})
    await waiting(site, "web")

    promoted, aborted, rolled_back, paused = [
        await dry_run(site, f"/services/web/{action}")
        for action in ("promote", "abort", "rollback", "pause")
    ]

    assert any("slot 3  replace on" in line for line in promoted["plan"]), promoted["plan"]
    assert any("slot 1  -task on" in line for line in aborted["plan"]), aborted["plan"]
    assert aborted["changes"] == [{"path": "image", "before": "web:2", "after": "web:1"}]
    assert (rolled_back["plan"], paused["plan"]) == (aborted["plan"], [])


async def test_no_action_is_applied_to_another_version(site: Site) -> None:
    await site.ask("PATCH", "/services/web", {"image": "web:2"})
    await until(site, "web")

    for key, path in enumerate(("web/restart", "web/rollback", "report/run")):
        url = f"/services/{path}?expected_version=1"
        assert (await site.ask("POST", url, {}, idempotency_key=str(key))).status == 409, path


async def test_an_older_leader_gets_no_request_that_it_would_misread(site: Site) -> None:
    site.manager.log.known_version = 5

    for path, status in (("web/restart?dry_run=true", 501), ("report/run?expected_version=1", 412)):
        answer = await site.ask("POST", f"/services/{path}", {})
        assert answer.status == status
        assert "not all managers have been upgraded yet" in answer.body["message"]


async def test_a_service_says_who_changed_it_last(site: Site) -> None:
    found = (await site.ask("GET", "/services/web")).body["provenance"]

    assert (found["changed_by"], found["origin"], found["owner"]) == ("anna", "deploy.yml", "")
