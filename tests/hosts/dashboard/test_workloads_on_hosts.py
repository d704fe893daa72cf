"""Tests the pages of services, tasks, jobs and stacks against real hosts."""

import re

import pytest
from playwright.async_api import expect

from tests.browser.checks import check_page
from tests.browser.conftest import HOSTILE
from tests.browser.test_workload_pages import column, fact, link

pytestmark = pytest.mark.asyncio(loop_scope="session")


async def test_a_failed_job_leads_to_the_exit_code_and_the_log_of_its_run(dashboard) -> None:
    async with dashboard("viewer", "/services/shop-report", manager=1) as opened:
        page = opened.page
        await expect(page.locator(".headline .bad")).to_contain_text("failed")
        await expect(fact(page, "Next times").locator("li")).to_contain_text(["03:00 UTC"] * 5)
        await opened.settled()
        await check_page(opened, "hosts-job")

        await link(page, "View the run").click()

        await expect(column(page, "Tasks", "Exit code")).to_have_text("3")
        await expect(page.locator(".log p span")).to_have_text(HOSTILE)
        await check_page(opened, "hosts-run")


async def test_a_stack_leads_to_a_service_its_task_and_its_log(dashboard) -> None:
    async with dashboard("operator", "/stacks/shop-playbook", manager=2) as opened:
        page = opened.page
        await expect(page.locator(".headline")).to_have_text("failing")
        await expect(link(page, "http://dashboard-shop.example")).to_be_visible()
        for task in ("shop-web.3", "shop-db.1", "shop-report."):
            await expect(page.locator(".log b", has_text=task).first).to_be_attached()
        await opened.settled()
        await check_page(opened, "hosts-stack")

        await link(page, "shop-web").click()
        await expect(column(page, "Tasks", "Node")).to_have_text([re.compile(r"^[mw]\d$")] * 3)
        await expect(link(page, "Terminal")).to_be_visible()
        await expect(column(page, "Routes", "Route")).to_have_text("dashboard-shop.example/")
        await expect(column(page, "Secrets and configs", "Version")).to_contain_text(["1", "1"])
        await opened.settled()
        await check_page(opened, "hosts-service")

        await link(page, "shop-web.1").click()
        await expect(fact(page, "Image digest")).to_contain_text("sha256:")
        await opened.settled()
        await check_page(opened, "hosts-task")

        await link(page, "Logs").click()
        await expect(page.locator(".log b").first).to_have_text("shop-web.1")
