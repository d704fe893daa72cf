"""Tests the list of nodes, the page of a node, and draining it."""

from collections.abc import AsyncIterator
from datetime import UTC, datetime

import pytest
import pytest_asyncio
from playwright.async_api import Browser, expect
from warren.model.conditions import ConditionState, NodeCondition, Subsystem
from warren.state.commands import AddNode, SetNodeConditions

from tests.browser.action_scene import PLAYBOOK, an_action_scene, change, signed_in
from tests.browser.checks import check_page
from tests.browser.conftest import HOSTILE
from tests.unit.device_kit import a_gpu_node
from tests.unit.manager.gateway.gateway_kit import Site

pytestmark = pytest.mark.asyncio(loop_scope="session")


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def site() -> AsyncIterator[Site]:
    async with an_action_scene() as found:
        yield found


async def test_the_list_tells_usage_from_reservations(chrome: Browser, site: Site) -> None:
    async with signed_in(chrome, site, "/nodes", "deployer") as opened:
        cpus = opened.page.get_by_role("row").filter(has_text="w2").locator("[data-name=CPUs]")

        await expect(cpus).to_contain_text("of 4 used")
        await expect(cpus).to_contain_text("of 4 reserved")
        await expect(opened.page.get_by_text("Read-only access: the-deployer")).to_be_visible()
        await expect(opened.page.locator(".actions button")).to_have_count(0)
        await check_page(opened, "nodes")


async def test_a_node_shows_its_tasks_and_volumes(chrome: Browser, site: Site) -> None:
    async with signed_in(chrome, site, "/nodes") as opened:
        page = opened.page

        await page.get_by_role("link", name="w3", exact=True).click()

        await expect(page.get_by_role("table", name="Tasks")).to_contain_text("db.1")
        await expect(page.get_by_role("table", name="Volumes")).to_contain_text("data")
        await expect(page.locator(".labels")).to_have_text(f"zone={HOSTILE}")
        await check_page(opened, "node")
        await page.goto(f"{site.base}/nodes/w99")
        await expect(page.get_by_role("alert")).to_contain_text("Not found")


async def test_a_drain_shows_what_moves_and_what_stops(chrome: Browser, site: Site) -> None:
    await change(site, "PATCH", "/nodes/w3", {"weight": 2})
    async with signed_in(chrome, site, "/nodes/w3") as opened:
        page, dialog = opened.page, opened.page.get_by_role("dialog")
        await page.get_by_role("button", name="Drain").click()
        await expect(dialog).to_contain_text("instead of w3")
        await expect(dialog).to_contain_text("agent.w3 stop")
        await expect(dialog).to_contain_text("1 task of db would stop without a replacement")
        await expect(dialog).to_contain_text(f"w3 was configured by {PLAYBOOK}")
        await check_page(opened, "drain")

        await dialog.get_by_role("button", name="Drain").click()
        await expect(page.get_by_text("no tasks remaining")).to_be_visible()
        await page.get_by_role("button", name="Move volumes").click()
        await expect(dialog).to_contain_text("No volume can move")  # db may run only on w3.
        await page.keyboard.press("Escape")
        await page.get_by_role("button", name="Activate").click()

        await expect(dialog).to_contain_text("db.1 start on w3")
        await expect(dialog).to_contain_text("agent.w3 start")
        await dialog.get_by_role("button", name="Activate").click()
        await expect(page.get_by_text("Node activated.")).to_be_focused()


async def test_devices_and_conditions_are_shown_with_reasons(chrome: Browser, site: Site) -> None:
    node, store = a_gpu_node("w9", 2, problems=(HOSTILE,)), site.manager.context.store
    failing = NodeCondition(
        subsystem=Subsystem.DNS,
        state=ConditionState.FAILING,
        since=datetime.now(UTC),
        message=f"no answer {HOSTILE}",
    )
    await store.commit(AddNode(node=node))
    await store.commit(SetNodeConditions(node_id="w2", conditions=(failing,)))

    async with signed_in(chrome, site, "/") as opened:
        for name, text in (("w9", "gpu: 0 of 2 reserved"), ("w2", failing.message)):
            for path in ("/nodes", f"/nodes/{name}"):
                await opened.page.goto(site.base + path)

                await expect(opened.page.get_by_text(text)).to_be_visible()
            await check_page(opened, f"node-{name}")
