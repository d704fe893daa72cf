"""Tests the overview and the list of services in Chromium."""

import re

import pytest
from playwright.async_api import Browser, Locator, Page, expect
from warren.core.problems.problem import Kind
from warren.manager.gateway.dashboard.views import VIEWS
from warren.testing.builders import a_spec

from tests.browser.browser import tab
from tests.browser.checks import check_page, tab_to
from tests.browser.conftest import HOSTILE
from tests.browser.hosts import hosts
from tests.browser.overview_scene import a_troubled_scene, fail_job
from tests.browser.scenes import sign_in, until
from tests.unit.manager.gateway.gateway_kit import a_site

pytestmark = pytest.mark.asyncio(loop_scope="session")


def problem(page: Page, name: str) -> Locator:
    """Returns the rows whose link has this text."""
    return page.locator(".problems li", has=page.get_by_role("link", name=name, exact=True))


async def test_problems_are_listed_by_severity_with_their_reasons(chrome: Browser) -> None:
    async with a_troubled_scene(HOSTILE) as site, tab(chrome, await sign_in(site)) as opened:
        page = opened.page

        await expect(problem(page, "job backup")).to_contain_text("run 1 failed: did not finish")
        await expect(problem(page, "service mail")).to_contain_text(f"DATABASE_URL {HOSTILE}")
        await expect(problem(page, "rollout web")).to_contain_text("waiting at 10 % of the traffic")
        await expect(problem(page, "route www").first).to_contain_text("there is no edge node")
        await expect(problem(page, "custom resource database/orders")).to_contain_text(HOSTILE)
        await expect(page.locator("h1")).to_have_text(re.compile(r"^\d critical problems, \d warn"))
        severities = await page.locator(".problems .state").all_inner_texts()
        assert severities == sorted(severities, key=("critical", "warning", "info").index)
        await expect(page.get_by_role("heading", name="Last hour")).to_be_visible()
        await opened.settled()
        await check_page(opened, "overview")

        await tab_to(page, page.get_by_role("link", name="rollout web"))
        await page.keyboard.press("Enter")
        await expect(page).to_have_url(f"{site.base}/services/web/rollout")

        await page.goto(f"{site.base}/services")
        job = page.get_by_role("row").filter(has_text="backup")
        await expect(job.locator(".state.bad")).to_have_text("failed")
        await expect(job.locator(".good")).to_have_count(0)
        await expect(job.get_by_role("link")).to_have_attribute("href", "/jobs/backup")
        await check_page(opened, "services")


async def test_the_overview_follows_changes_and_filters_a_long_list(chrome: Browser) -> None:
    async with (
        a_site() as site,
        hosts(site.manager, 0),
        tab(chrome, await sign_in(site), dark=True) as opened,
    ):
        page, rows = opened.page, opened.page.locator(".problems li")
        await site.apply(a_spec("web"))
        await until(site, "web")
        await expect(page.locator("h1")).to_have_text("Cluster is healthy")
        await expect(rows).to_have_count(0)

        for number in range(21):
            await site.apply(a_spec(f"mail-{number}", image="registry.example/mail:fails"))
        await fail_job(site, "backup")
        await expect(page.locator("h1")).to_have_text("22 critical problems")
        await expect(rows).to_have_count(20)
        await check_page(opened, "overview-long")

        await tab_to(page, page.get_by_role("button", name="job (1)"))
        await page.keyboard.press("Enter")
        await expect(rows).to_have_text([re.compile("job backup")])
        await expect(page).to_have_url(f"{site.base}/?kind=job")

        site.manager.log.follow(None)
        await page.goto(site.base)
        await expect(rows.first).to_contain_text("changes are not possible: no leader")
        site.manager.log.lead()


async def test_every_kind_of_problem_links_to_a_page(chrome: Browser) -> None:
    items = [
        {"severity": "warning", "kind": kind.value, "message": HOSTILE, "since": None}
        | {"name": "a/b" if kind is Kind.CUSTOM_RESOURCE else HOSTILE}
        for kind in Kind
    ]
    listed = {"items": items, "total": len(items), "severities": {"warning": 1}, "kinds": {}}
    async with a_site() as site, tab(chrome, await sign_in(site)) as opened:
        page, links = opened.page, opened.page.locator(".problems a")
        await page.locator(".health").wait_for()
        await page.route("**/api/v1/problems*", lambda route: route.fulfill(json=listed))
        await page.reload()

        await expect(links).to_have_count(len(Kind))
        paths = await links.evaluate_all("links => links.map(each => each.pathname)")
        pages = "|".join(re.sub(r"{\w+}", "[^/]+", view.path) for view in VIEWS)
        assert [path for path in paths if not re.fullmatch(pages, path)] == []
        await check_page(opened)
