"""Tests the dashboard's actions: their plans, their warnings, and that they are applied once."""

import json
import re
from collections.abc import AsyncIterator
from typing import Any

import pytest
import pytest_asyncio
from playwright.async_api import Browser, Locator, Page, Route, expect

from tests.browser.action_scene import PLAYBOOK, an_action_scene, change, signed_in
from tests.browser.checks import check_page, tab_to
from tests.browser.conftest import HOSTILE
from tests.browser.scenes import until
from tests.unit.manager.gateway.gateway_kit import Site

pytestmark = pytest.mark.asyncio(loop_scope="session")


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def site() -> AsyncIterator[Site]:
    async with an_action_scene() as found:
        yield found


def button(within: Page | Locator, name: str) -> Locator:
    return within.get_by_role("button", name=name, exact=True)


async def begin(page: Page, action: str, replicas: int | None = None) -> Locator:
    await button(page, action).click()
    if replicas is not None:
        await page.get_by_label("Replicas").fill(str(replicas))
    return page.get_by_role("dialog")


def last_audit_entry(site: Site) -> dict[str, Any]:
    audit = site.manager.context.store.state.audit
    assert audit is not None
    entry: dict[str, Any] = json.loads(audit.line)
    return entry


async def test_scaling_shows_the_plan_and_keeps_warning_about_the_playbook(
    chrome: Browser, site: Site
) -> None:
    async with signed_in(chrome, site, "/services/api", "deployer") as opened:
        dialog = await begin(opened.page, "Scale", 30)
        await expect(dialog).to_contain_text(re.compile(r"slot 4 start on \w+"))
        await expect(dialog).to_contain_text("slot 30 stays pending: ")
        await expect(dialog).to_contain_text(f"api was configured by {PLAYBOOK}. If it sets")
        await check_page(opened, "scale")
        await opened.page.get_by_label("Replicas").fill("2")
        await expect(dialog).to_contain_text("slot 3 stop on ")
        assert site.manager.context.store.state.services["api"].spec.replicas == 3

        await button(dialog, "Scale").click()
        await expect(opened.page.get_by_text("Scaling started.")).to_be_visible()

        entry = last_audit_entry(site)
        assert (entry["by"], entry["origin"]) == (
            "the-deployer",
            f"dashboard, overriding {PLAYBOOK}",
        )
        assert site.manager.context.store.state.services["api"].spec.replicas == 2
        await expect(await begin(opened.page, "Scale", 1)).to_contain_text(f"by {PLAYBOOK}. If")


async def test_a_conflict_shows_the_new_plan_and_applies_nothing(
    chrome: Browser, site: Site
) -> None:
    async with signed_in(chrome, site, "/services/web") as opened:
        dialog = await begin(opened.page, "Scale", 3)
        await expect(dialog).to_contain_text("slot 3 start on ")
        await expect(dialog).to_contain_text("whose next deployment can reset replicas.")
        await change(site, "PATCH", "/services/web", {"replicas": 4})
        await until(site, "web")

        await button(dialog, "Scale").click()

        await expect(dialog).to_contain_text("your change was not applied")
        await expect(dialog).to_contain_text("slot 4 stop on ")
        await expect(button(dialog, "Cancel")).to_be_focused()
        assert site.manager.context.store.state.services["web"].spec.replicas == 4


async def test_an_admission_denial_is_shown_and_cannot_be_confirmed(
    chrome: Browser, site: Site
) -> None:
    rule = {"require": "service.replicas < 9", "message": HOSTILE}
    await change(site, "PUT", "/admission-policies/few", {"kinds": ["service"], **rule})
    async with signed_in(chrome, site, "/services/web") as opened:
        dialog = await begin(opened.page, "Scale", 9)

        await expect(dialog.locator(".note.bad")).to_contain_text(HOSTILE)
        await expect(button(dialog, "Scale")).to_be_disabled()
    await change(site, "DELETE", "/admission-policies/few", None)


async def test_scaling_explains_autoscaled_and_global_services(chrome: Browser, site: Site) -> None:
    async with signed_in(chrome, site, "/services/auto") as opened:
        dialog = await begin(opened.page, "Scale", 3)
        await expect(dialog).to_contain_text("The autoscaler keeps the replicas between 1 and 4")
        await expect(dialog).to_contain_text("This is not possible: ")
        await opened.page.get_by_label("Replicas").fill("0")
        await expect(dialog).to_contain_text("slot 1 stop on ")

        await opened.page.goto(f"{site.base}/services/agent")
        dialog = await begin(opened.page, "Scale")

        await expect(dialog).to_contain_text("runs one task on each node")
        await expect(dialog.get_by_role("button")).to_have_text(["Close"])


async def test_a_restart_works_by_keyboard_and_is_not_the_default(
    chrome: Browser, site: Site
) -> None:
    store = site.manager.context.store
    before = {task.id for task in store.state.tasks_of("agent")}
    async with signed_in(chrome, site, "/services/agent", phone=True) as opened:
        page, dialog = opened.page, opened.page.get_by_role("dialog")
        await tab_to(page, button(page, "Restart"))
        for key in ("Escape", "Enter"):
            await page.keyboard.press("Enter")
            await expect(dialog.get_by_role("listitem")).to_have_count(3)
            await page.keyboard.press(key)
            await expect(dialog).to_have_count(0)
            await expect(button(page, "Restart")).to_be_focused()
        assert not any(task.restart_queued for task in store.state.tasks_of("agent"))

        await page.keyboard.press("Enter")
        await expect(button(dialog, "Restart")).to_be_enabled()
        await page.keyboard.press("Tab")
        await page.keyboard.press("Enter")

        await expect(page.get_by_text("Restart started.")).to_be_visible()
        await until(site, "agent")
        assert not before & {task.id for task in store.state.tasks_of("agent") if task.wanted}


async def test_a_rollback_shows_what_changes_and_who_undoes_it(chrome: Browser, site: Site) -> None:
    async with signed_in(chrome, site, "/services/web/revisions") as opened:
        dialog = await begin(opened.page, "Roll back to revision 1")
        await expect(dialog.locator("del")).to_contain_text("(hidden)")
        await button(dialog, "Show values").click()
        await expect(dialog.locator("del")).to_contain_text("onerror")
        await expect(dialog).to_contain_text("web belongs to shop")
        await expect(dialog).to_contain_text("can reset env.")
        await check_page(opened, "rollback")

        await button(dialog, "Roll back to revision 1").click()

        await expect(dialog).to_have_count(0)
        assert site.manager.context.store.state.services["web"].spec.env == {"GREETING": "hello"}


async def test_a_run_starts_once_despite_a_double_click_and_a_lost_response(
    chrome: Browser, site: Site
) -> None:
    keys: list[str] = []

    async def lose_first_response(route: Route) -> None:
        keys.append(route.request.headers["idempotency-key"])
        response = await route.fetch()
        await (route.abort() if len(keys) == 1 else route.fulfill(response=response))

    async with signed_in(chrome, site, "/jobs/report") as opened:
        page = opened.page
        await page.route(re.compile(r"/run\?expected_version=\d+$"), lose_first_response)
        dialog = await begin(page, "Run now")
        await expect(dialog).to_contain_text("report.1.1 start on ")

        await button(dialog, "Run now").dblclick()
        await expect(dialog).to_contain_text("The change may have been applied")
        await button(dialog, "Try again").click()

        await expect(page.get_by_text("Run started.")).to_be_visible()
        assert keys == [keys[0]] * 2
        assert len(site.manager.context.store.state.services["report"].runs) == 1

        await page.goto(f"{site.base}/jobs/report/runs/1")
        dialog = await begin(page, "Cancel run")
        await expect(dialog).to_contain_text("report.1.1 stop on ")
        await button(dialog, "Cancel run").click()
        await expect(page.get_by_text("Run canceled.")).to_be_focused()
        assert last_audit_entry(site)["origin"] == "dashboard"


async def test_stopping_a_task_shows_its_replacement(chrome: Browser, site: Site) -> None:
    task = next(each for each in site.manager.context.store.state.tasks_of("api") if each.wanted)
    async with signed_in(chrome, site, f"/tasks/{task.id}") as opened:
        dialog = await begin(opened.page, "Stop task")
        await expect(dialog).to_contain_text(f"{task.name} replace on ")

        await button(dialog, "Stop task").click()

        await expect(button(opened.page, "Stop task")).to_have_count(0)


async def test_a_viewer_has_no_actions(chrome: Browser, site: Site) -> None:
    async with signed_in(chrome, site, "/", "viewer") as opened:
        for path in ("/services/web", "/jobs/report", "/nodes/w2"):
            await opened.page.goto(site.base + path)

            await expect(opened.page.get_by_text("Read-only access: the-viewer")).to_be_visible()
            await expect(opened.page.locator(".actions button")).to_have_count(0)
