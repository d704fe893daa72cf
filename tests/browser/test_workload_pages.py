"""Tests the pages of services, tasks, jobs and stacks in a browser, against a manager in memory."""

import re
from collections.abc import AsyncIterator

import pytest
import pytest_asyncio
from playwright.async_api import Browser, Locator, Page, expect

from tests.browser.browser import Tab, tab
from tests.browser.checks import check_page, tab_to
from tests.browser.conftest import HOSTILE
from tests.browser.scenes import change, sign_in
from tests.browser.workload_scene import SECRET_VALUE, a_workload_scene, run
from tests.unit.manager.gateway.gateway_kit import Site

pytestmark = pytest.mark.asyncio(loop_scope="session")


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def site() -> AsyncIterator[Site]:
    async with a_workload_scene(HOSTILE) as found:
        yield found


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def signed_in(chrome: Browser, site: Site) -> AsyncIterator[Tab]:
    async with tab(chrome, await sign_in(site)) as found:
        await expect(found.page.locator("header .name")).to_have_text("root")
        yield found


@pytest.fixture
def opened(signed_in: Tab) -> Tab:
    signed_in.complaints.clear()
    return signed_in


def column(page: Page, table: str, name: str) -> Locator:
    return page.get_by_role("table", name=table, exact=True).locator(f"td[data-name='{name}']")


def fact(page: Page, name: str) -> Locator:
    return page.locator(f"dt:text-is('{name}') + dd")


def link(page: Page, name: str) -> Locator:
    return page.get_by_role("main").get_by_role("link", name=name, exact=True).first


async def check(opened: Tab, name: str) -> None:
    await opened.settled()
    await check_page(opened, name)
    assert SECRET_VALUE not in await opened.page.content()


async def test_a_failed_job_leads_to_its_run_and_its_task_by_keyboard(
    opened: Tab, site: Site
) -> None:
    page = opened.page
    await page.goto(f"{site.base}/jobs")
    await expect(column(page, "Jobs", "Last result")).to_contain_text(["succeeded", "failed"])
    await expect(column(page, "Jobs", "Schedule")).to_have_text(
        ["on request", "0 3 1 1 * Europe/Berlin"]
    )
    await check(opened, "jobs")

    await tab_to(page, link(page, "report"))
    await page.keyboard.press("Enter")
    await expect(page.locator(".headline .bad")).to_contain_text("run 1 failed")
    await expect(fact(page, "Next times").locator("li")).to_contain_text(["03:00 CET"] * 5)
    await expect(column(page, "Runs", "Trigger")).to_have_text("started by anna")
    await check(opened, "job")
    assert not re.search("converged|Replicas", await page.locator("main").inner_text())

    await link(page, "run 1").press("Enter")
    await expect(page.locator(".last-log")).to_contain_text(HOSTILE)
    await expect(fact(page, "Exit code")).to_have_text("1")
    await expect(fact(page, "Environment")).to_have_text(f"DAY={HOSTILE}")
    await check(opened, "run")

    await link(page, "report.1.1").press("Enter")
    await expect(fact(page, "Run")).to_have_text("run 1")


async def test_the_service_url_of_a_job_leads_to_its_page_where_new_runs_appear(
    opened: Tab, site: Site
) -> None:
    page = opened.page
    await page.goto(f"{site.base}/services/backup")
    await expect(page).to_have_url(f"{site.base}/jobs/backup")
    await expect(page.locator(".headline .good")).to_have_text("run 1 succeeded")

    await run(site, "backup")

    await expect(column(page, "Runs", "Run")).to_have_text(["run 2", "run 1"])


async def test_a_service_shows_its_objects_and_its_revisions(opened: Tab, site: Site) -> None:
    page = opened.page

    await page.goto(f"{site.base}/services/web")

    await expect(column(page, "Tasks", "Node")).to_have_text([re.compile(r"^[mw]\d$")] * 5)
    await expect(column(page, "Routes", "Route")).to_have_text("shop.example/")
    await expect(column(page, "Secrets and configs", "Name")).to_have_text(["password", "banner"])
    await expect(column(page, "Containers", "Reserved")).to_have_text("0.1 CPUs")
    await expect(column(page, "Containers", "Limits")).to_have_text("256MiB memory")
    await expect(fact(page, "Depends on")).to_have_text("db started")
    await expect(fact(page, "Owner")).to_have_text(HOSTILE)
    await expect(page.locator(".changes ins")).to_have_text(["+ web:2", "+ (hidden)"])
    await page.get_by_role("button", name="Show values").click()
    await expect(page.locator(".changes ins")).to_have_text(["+ web:2", f"+ {HOSTILE}"])
    await check(opened, "service")
    await link(page, "Revisions").click()
    await expect(page.locator("h1")).to_have_text("Revisions of web")
    await expect(page.locator(".revisions > li").first).to_contain_text("by anna")
    await check(opened, "revisions")


async def test_a_canary_shows_its_pinned_header_and_what_changes(opened: Tab, site: Site) -> None:
    page = opened.page

    await page.goto(f"{site.base}/services/web/rollout")

    await expect(page.locator(".pinned")).to_contain_text("X-Canary: yes")
    await expect(page.locator(".changes del")).to_have_text(["\u2212 web:1", "\u2212 (hidden)"])
    await check(opened, "rollout")


async def test_a_failing_task_shows_its_exit_and_the_logs_of_each_container(
    opened: Tab, site: Site
) -> None:
    page = opened.page
    await page.goto(f"{site.base}/services/api")
    await expect(fact(page, "Range")).to_have_text("1 to 5 replicas, now 1")
    await expect(page.locator(".troubles pre")).to_contain_text(HOSTILE)
    await check(opened, "failing-service")

    await link(page, "api.1").click()

    await expect(page.locator(".headline")).to_have_text("restarting exit code 1, 3 times")
    await expect(column(page, "Containers", "Container")).to_have_text(["main", "tunnel sidecar"])
    await check(opened, "task")
    async with page.expect_request(re.compile(r"/tasks/api-1-\w+/logs\?.*container=tunnel")):
        await link(page, "tunnel").click()


async def test_a_stack_shows_its_health_and_its_objects(opened: Tab, site: Site) -> None:
    page = opened.page
    await page.goto(f"{site.base}/stacks")
    await expect(column(page, "Stacks", "Stack")).to_have_text([HOSTILE, "shop"])
    await expect(column(page, "Stacks", "Health")).to_contain_text(["failing"] * 2)
    # The extra task of the canary does not make up for the failing task of another service.
    await expect(column(page, "Stacks", "Tasks")).to_have_text(["5 of 6"] * 2)
    await check(opened, "stacks")

    await link(page, HOSTILE).click()
    await page.reload()  # The name of this owner contains a slash.

    await expect(column(page, "Objects", "Kind")).to_have_text(
        ["service", "job", "service", "job", "service", "route", "secret", "config", "volume"]
    )
    await check(opened, "stack")
    await link(page, "db").click()
    await expect(column(page, "Mounts", "Source").get_by_role("link")).to_have_text("data")


async def test_tasks_are_filtered_and_paginated(opened: Tab, site: Site) -> None:
    page = opened.page
    await change(site, "PUT", "/services/many", {"image": "many:1", "replicas": 55})
    await page.goto(f"{site.base}/tasks?service=many")
    await expect(column(page, "Tasks", "Task")).to_have_count(50)

    await link(page, "Next").click()
    await expect(column(page, "Tasks", "Task")).to_have_text([f"many.{n}" for n in range(51, 56)])
    await page.get_by_label("Service name").fill("")
    await expect(page).to_have_url(f"{site.base}/tasks")
    await page.get_by_label("State").select_option("restarting")

    await expect(column(page, "Tasks", "Task")).to_have_text(["api.1"])
    await check(opened, "tasks")


@pytest.mark.parametrize("path", ["/jobs/web", "/jobs/report/runs/9", "/tasks/x", "/stacks/x"])
async def test_a_missing_object_is_reported(opened: Tab, site: Site, path: str) -> None:
    await opened.page.goto(site.base + path)

    await expect(opened.page.get_by_role("alert")).to_contain_text("Not found")


async def test_the_pages_work_without_a_quorum(opened: Tab, site: Site) -> None:
    site.manager.log.follow(None)
    try:
        for path, table in (("/jobs/report", "Runs"), ("/stacks/shop", "Objects")):
            await opened.page.goto(site.base + path)
            await expect(opened.page.get_by_role("table", name=table)).to_be_visible()
    finally:
        site.manager.log.lead()
