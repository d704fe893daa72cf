"""Tests the REST endpoints of jobs, stacks, single tasks and the differences between revisions."""

from dataclasses import replace
from datetime import UTC, datetime

from warren.api import warren_pb2
from warren.manager.gateway import job_reports
from warren.model.jobs import Calendar, JobPolicy
from warren.model.services import RegistryAuth, Secret, Service, ServiceSpec
from warren.state.commands import PutService

from tests.unit.manager.gateway.gateway_kit import Site

AUTH = RegistryAuth(username="ci", password=Secret("hunter2"))
"""Credentials in a spec, which only earlier releases accepted."""


async def fail_a_run(site: Site, job: str) -> None:
    """Runs a job whose deadline is too short."""
    await site.ask("POST", f"/services/{job}/run", {})
    async for _ in site.control.WatchRun(warren_pb2.GetRunRequest(service=job)):
        pass


async def test_a_failed_run_shows_in_the_job_and_in_its_stack(site: Site) -> None:
    job = {"image": "b:1", "mode": "job", "job": {"deadline": "1ms"}}
    declared = {
        "owner": "team/shop",
        "services": [{"name": "backup", **job}, {"name": "web", "image": "w:1", "replicas": 0}],
        "secrets": [{"name": "db", "value": "hunter2"}],
    }
    await site.ask("POST", "/declaration", declared)
    await site.ask("PUT", "/services/other", job)

    await fail_a_run(site, "backup")

    failed = (await site.ask("GET", "/jobs?last_run.state=failed")).body
    stack = (await site.ask("GET", "/stacks/team%2Fshop")).body
    objects = (await site.ask("GET", "/stack-objects/team%2Fshop")).body["items"]
    assert [each["name"] for each in failed["items"]] == ["backup"]
    assert (await site.ask("GET", "/jobs")).body["total"] == 2
    assert (await site.ask("GET", "/stacks")).body == {"items": [stack], "total": 1}
    assert (stack["health"], stack["services"], stack["jobs"]) == ("failing", 1, 1)
    assert (await site.ask("GET", "/usage/history?stack=team/shop")).status == 200
    assert stack["problems"][0]["reason"].startswith("run 1 failed: did not finish within")
    assert [(each["kind"], each["name"]) for each in objects] == [
        ("job", "backup"),
        ("service", "web"),
        ("secret", "db"),
    ]


async def test_a_stack_without_an_owner_lists_the_objects_that_its_services_use(site: Site) -> None:
    web = {"name": "web", "image": "w:1", "stack": "shop", "configs": [{"name": "banner"}]}
    declared = {
        "services": [web | {"ports": [{"target": 80}]}],
        "configs": [{"name": name, "content": "a"} for name in ("banner", "unused")],
        "routes": [{"name": "www", "host": "shop.example", "service": "web", "tls": "off"}],
    }
    await site.ask("POST", "/declaration", declared)

    objects = (await site.ask("GET", "/stack-objects/shop")).body["items"]

    assert [each["name"] for each in objects] == ["web", "www", "banner"]


async def test_the_urls_of_a_stack_and_of_its_services_include_standalone_routes(
    site: Site,
) -> None:
    web = {"name": "web", "image": "w:1", "replicas": 0, "routes": [{"host": "shop.example"}]}
    declared = {"owner": "team/shop", "services": [web | {"ports": [{"target": 80}]}]}
    www = {"host": "www.example", "path": "/a", "service": "web", "tls": "off"}
    await site.ask("POST", "/declaration", declared)
    await site.ask("PUT", "/routes/www", www)
    await site.ask("PUT", "/routes/old", {"host": "old.example", "redirect": "https://a.example"})

    urls = (await site.ask("GET", "/stack-urls/team%2Fshop")).body["urls"]
    (row,) = (await site.ask("GET", "/services?short=true")).body["items"]

    assert row["urls"] == ["https://shop.example", "http://www.example/a"]
    assert [(each["url"], each["route"], each["certificate"]) for each in urls] == [
        ("https://shop.example", "web.routes[0]", "wanted"),
        ("http://www.example/a", "routes.www", None),
    ]
    assert urls[1]["problems"] == ["there is no edge node", "service web has no ready task"]


async def test_a_task_and_a_diff_have_no_registry_password(site: Site) -> None:
    spec = ServiceSpec(name="web", image="w:1", registry_auth=AUTH)
    put = PutService(spec=spec, expected_version=0, now=datetime.now(UTC))
    await site.manager.context.store.commit(put)
    async for view in site.control.WatchService(warren_pb2.GetServiceRequest(name="web")):
        if view.tasks:
            break
    task = (await site.ask("GET", f"/tasks/{view.tasks[0].id}")).body
    await site.ask("PATCH", "/services/web", {"image": "w:2", "env": {"MODE": "fast"}})

    diff = await site.ask("GET", "/services/web/diff?from=1&to=2")

    assert diff.body["changes"] == [
        {"path": "image", "before": "w:1", "after": "w:2"},
        {"path": "env.MODE", "before": "", "after": "fast"},
    ]
    assert (task["name"], task["template"]["registry_auth"]["password"]) == ("web.1", "(hidden)")
    assert (await site.ask("GET", "/services/web?summary=true")).body["tasks"] == []


async def test_invalid_requests_are_rejected(site: Site) -> None:
    await site.ask("PUT", "/services/web", {"image": "w:1"})
    expected = {
        "/jobs/web": (404, "job web not found"),
        "/stacks/shop": (404, "stack shop not found"),
        "/stack-objects/": (404, "stack  not found"),
        "/stack-urls/shop": (404, "stack shop not found"),
        "/stack-logs/team%2Fshop": (404, "stack team/shop has no services"),
        "/tasks/web-1-x": (404, "task web-1-x not found, or it is no longer retained"),
        "/services/web/diff?from=1": (400, "to: must be the number of a revision"),
        "/services/web/diff?from=1&to=2": (404, "revision 2 of web is not in the revision history"),
    }

    found = {path: await site.ask("GET", path) for path in expected}

    assert {path: (each.status, each.body["message"]) for path, each in found.items()} == expected
    backup = await site.token("bea", "backup")
    assert (await site.ask("GET", "/jobs", authorization=backup)).status == 403
    assert (await site.ask("GET", "/jobs", authorization="")).status == 401


def test_the_next_times_follow_the_time_zone_across_a_daylight_saving_change() -> None:
    first = datetime(2026, 3, 28, 3, tzinfo=UTC)
    policy = JobPolicy(schedule="0 4 * * *", time_zone="Europe/Berlin")
    spec = ServiceSpec(name="backup", image="b:1", job=policy)
    paused = Service(spec=spec, version=1, revision=1, created_at=first, updated_at=first)
    job = replace(paused, calendar=Calendar(since=first, next_at=first))

    times = job_reports.schedule_of(job).next_times

    assert [(each.day, each.hour) for each in times] == [(28, 3), (29, 2), (30, 2), (31, 2), (1, 2)]
    assert job_reports.schedule_of(paused).next_times == ()
