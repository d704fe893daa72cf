"""Tests the daily work with a Compose application: its stack, its services and its nodes."""

import json
import re
from collections.abc import AsyncIterator

import pytest
import pytest_asyncio
from playwright.async_api import Browser, Locator, Page, expect

from tests.browser.action_scene import signed_in
from tests.browser.checks import check_page, tab_to
from tests.browser.compose_scene import SERVICES, a_compose_scene
from tests.browser.conftest import HOSTILE
from tests.browser.resources_scene import wait_state
from tests.browser.scenes import change, until
from tests.browser.test_action_pages import begin, button
from tests.browser.test_workload_pages import column, link
from tests.unit.manager.gateway.gateway_kit import Site

pytestmark = pytest.mark.asyncio(loop_scope="session")


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def site() -> AsyncIterator[Site]:
    async with a_compose_scene(HOSTILE) as found:
        yield found


def menu(page: Page) -> Locator:
    return page.get_by_role("navigation", name="Views")


def wanted_tasks(site: Site) -> set[str]:
    return {task.id for task in site.manager.context.store.state.tasks.values() if task.wanted}


async def test_the_menu_has_the_used_features_and_can_show_all(chrome: Browser, site: Site) -> None:
    async with signed_in(chrome, site, "/") as opened:
        page, entries = opened.page, menu(opened.page).get_by_role("link")
        used = ["Overview", "Services", "Stacks", "Tasks", "Logs", "Routes", "Certificates"]
        used += ["Volumes", "Secrets", "Images", "Nodes", "Outage plan", "Control plane", "Events"]
        used += ["Audit trail", "Access", "Security check"]
        await expect(entries).to_have_text(used)

        await change(site, "PUT", "/configs/motd", {"content": "hello"})
        await expect(entries.filter(has_text="Configs")).to_be_visible()
        await change(site, "DELETE", "/configs/motd", None)
        await expect(entries).to_have_text(used)

        await page.goto(f"{site.base}/rankings")
        await expect(entries).to_have_text([*used, "Rankings"])
        await button(page, "Show all pages").click()
        await page.reload()
        await expect(entries.filter(has_text="Federation")).to_be_visible()
        await button(page, "Hide unused pages").click()
        await expect(entries).to_have_text([*used, "Rankings"])


async def test_the_menu_is_complete_if_the_used_features_are_unknown(
    chrome: Browser, site: Site
) -> None:
    async with signed_in(chrome, site, "/") as opened:
        await opened.page.route(re.compile("/used-features"), lambda route: route.abort())

        await opened.page.reload()

        await expect(menu(opened.page).get_by_role("link", name="Federation")).to_be_visible()


async def test_a_stack_has_its_urls_and_the_logs_of_all_services(
    chrome: Browser, site: Site
) -> None:
    async with signed_in(chrome, site, "/stacks/shop", "viewer") as opened:
        page = opened.page
        urls = column(page, "URLs", "URL").locator(".url")
        routes = ["https://shop.example", "https://api.shop.example/v1"]
        port = re.compile(r"^tcp://[\d.]+:8025$")
        await expect(urls).to_have_text([*routes, "http://*.preview.shop.example", port])
        await expect(urls.and_(page.get_by_role("link"))).to_have_text(routes)
        await expect(urls.first).to_have_attribute("rel", "noopener noreferrer")
        await expect(column(page, "URLs", "Certificate")).to_contain_text(["valid", "pending"])
        await expect(column(page, "URLs", "URL").nth(1)).to_contain_text("acme.email")
        for name in SERVICES:
            await expect(page.locator(".log p", has_text=f"{name}.1").first).to_contain_text(
                HOSTILE
            )
        await expect(page.get_by_text("Read-only access: the-viewer")).to_be_visible()
        await expect(page.locator(".actions button")).to_have_count(0)
        await check_page(opened, "compose-stack-viewer")

        await page.get_by_label("Text").fill("/item/7 ")

        await expect(page.locator(".log p")).to_have_count(6)
        await expect(column(page, "Objects", "Name").first).to_have_text("shop-cache")


async def test_a_digest_is_short_until_it_is_asked_for(chrome: Browser, site: Site) -> None:
    """Runs before the tests whose events would push the deployment off the first page."""
    image = site.manager.context.store.state.services["shop-db"].spec.image
    digest = image.partition("@sha256:")[2]
    async with signed_in(chrome, site, "/") as opened:
        page = opened.page
        pages = ("/events", "/services", "/stacks/shop", "/services/shop-db/revisions")
        for path in (*pages, "/services/shop-db"):
            await page.goto(site.base + path)
            await expect(button(page, f"@{digest[:12]}").first).to_be_attached()
            await opened.settled()
            assert digest not in await page.locator("main").text_content(), path

        await button(page, f"@{digest[:12]}").first.press("Enter")

        await expect(page.locator(".facts code")).to_have_text(image)
        await check_page(opened)


async def test_a_stack_is_stopped_started_and_restarted_after_a_plan(
    chrome: Browser, site: Site
) -> None:
    async with signed_in(chrome, site, "/stacks/shop", "deployer") as opened:
        page, buttons = opened.page, opened.page.locator("main > .actions > button")
        await expect(buttons).to_have_text(["Restart", "Stop"])
        await page.locator(".log p").first.wait_for()
        await check_page(opened, "compose-stack")

        dialog, before = await begin(page, "Stop"), wanted_tasks(site)
        await expect(dialog).to_contain_text(re.compile(r"shop-web\.1 stop .*shop-db\.1 stop "))
        await check_page(opened, "compose-stop")
        assert wanted_tasks(site) == before
        await button(dialog, "Stop").click()
        await expect(page.locator(".headline")).to_have_text("stopped")
        await expect(buttons).to_have_text(["Start"])
        await expect(column(page, "Objects", "State")).to_contain_text(["stopped"] * 5)
        await check_page(opened, "compose-stopped")
        assert wanted_tasks(site) == set()

        await expect(await begin(page, "Start")).to_contain_text("shop-db.1 start on ")
        await button(dialog, "Start").click()
        await expect(page.locator(".headline")).to_have_text("healthy")

        dialog, before = await begin(page, "Restart"), wanted_tasks(site)
        await expect(dialog.get_by_role("listitem")).to_have_count(6)
        await check_page(opened, "compose-restart")
        await button(dialog, "Restart").click()
        await wait_state(site, lambda _: before.isdisjoint(wanted_tasks(site)))
        await until(site, *SERVICES)


async def test_one_service_is_stopped_and_started(chrome: Browser, site: Site) -> None:
    async with signed_in(chrome, site, "/services/shop-mail") as opened:
        page = opened.page
        await button(await begin(page, "Stop"), "Stop").click()
        await expect(page.locator(".headline")).to_have_text("stopped")
        await page.goto(f"{site.base}/services")
        await expect(column(page, "Services", "State").nth(2)).to_have_text("stopped")
        await page.goto(f"{site.base}/stacks/shop")
        await expect(page.locator(".headline")).to_have_text("healthy, 1 stopped")
        await link(page, "shop-mail").click()
        await expect(page.locator("main > .actions > :is(a, button)")).to_have_text(["Start"])

        await button(await begin(page, "Start"), "Start").click()

        await expect(page.locator(".headline")).to_have_text("converged: 1 task")


async def test_only_a_web_address_becomes_a_link(chrome: Browser, site: Site) -> None:
    safe = ["http://[2001:db8::1]:8080", "https://shop.example/a'b"]
    unsafe = ["javascript:alert(1)", "data:text/html,a", "https://a@b.example", "//b.example"]
    unsafe += ["https://*", "/services", HOSTILE, f"https://{HOSTILE}"]
    rows = [{"url": url, "service": "shop-web", "problems": [HOSTILE]} for url in (*safe, *unsafe)]
    async with signed_in(chrome, site, "/") as opened:
        page = opened.page
        await page.route(re.compile("/stack-urls/"), lambda each: each.fulfill(json={"urls": rows}))

        await page.goto(f"{site.base}/stacks/shop")

        await expect(page.locator("a.url")).to_have_text(safe)
        await expect(page.locator("span.url")).to_have_text(unsafe)
        await check_page(opened)


async def test_a_log_says_which_node_it_lacks(chrome: Browser, site: Site) -> None:
    notice = "logs of shop-db.1 are on w2, which is not connected"
    async with signed_in(chrome, site, "/") as opened:
        page, body = opened.page, json.dumps({"notice": notice}) + "\n"
        await page.route(re.compile("/stack-logs/.*notices=true"), lambda r: r.fulfill(body=body))

        await page.goto(f"{site.base}/stacks/shop")

        await expect(page.locator(".log .notice span")).to_have_text(notice)
        await check_page(opened)


async def test_the_list_of_services_has_their_routes(chrome: Browser, site: Site) -> None:
    async with signed_in(chrome, site, "/services") as opened:
        routes = column(opened.page, "Services", "Routes").get_by_role("link")

        await expect(routes).to_have_text(
            ["https://shop.example", "https://api.shop.example/v1", "and 1 more"]
        )
        await check_page(opened, "compose-services")


async def test_a_service_leads_with_its_tasks_and_a_terminal(chrome: Browser, site: Site) -> None:
    tasks = site.manager.context.store.state.tasks_of("shop-worker")
    first = min((task for task in tasks if task.wanted), key=lambda task: task.slot)
    async with signed_in(chrome, site, "/services/shop-worker") as opened:
        page = opened.page
        await expect(page.locator("main h2").first).to_have_text("Tasks")
        await expect(column(page, "Tasks", "Open")).to_have_text(["LogsTerminal"] * 2)
        await opened.settled()
        await check_page(opened, "compose-service")

        await tab_to(page, link(page, "Terminal"))
        await page.keyboard.press("Enter")

        await expect(page).to_have_url(f"{site.base}/tasks/{first.id}/terminal")


async def test_a_deployer_is_offered_no_terminal(chrome: Browser, site: Site) -> None:
    async with signed_in(chrome, site, "/services/shop-worker", "deployer") as opened:
        await expect(column(opened.page, "Tasks", "Open")).to_have_text(["Logs"] * 2)
        await opened.settled()

        await expect(link(opened.page, "Terminal")).to_have_count(0)


async def test_scaling_names_only_the_owner_and_what_it_would_reset(
    chrome: Browser, site: Site
) -> None:
    """Compose declares the keys that its file omits too, and the last change was not its own."""
    await change(site, "PATCH", "/services/shop-cache", {"labels": {"a": "b"}}, warren_origin="ci")
    async with signed_in(chrome, site, "/services/shop-cache") as opened:
        dialog = await begin(opened.page, "Scale", 2)

        await expect(dialog.locator(".note")).to_have_text(
            "Warning: shop-cache belongs to shop, whose next deployment can reset replicas. "
            "To keep this change, also make it in the files of shop."
        )


async def test_a_drain_can_move_volumes_and_says_what_happens_otherwise(
    chrome: Browser, site: Site
) -> None:
    store = site.manager.context.store
    node = store.state.nodes[store.state.tasks_of("shop-db")[0].node_id]
    async with signed_in(chrome, site, f"/nodes/{node.spec.name}") as opened:
        dialog = await begin(opened.page, "Drain")
        await expect(dialog).to_contain_text("1 task of shop-db would stop without a replacement")
        await expect(dialog).to_contain_text("Without this, each task that uses one stops")
        await check_page(opened, "compose-drain")

        await dialog.get_by_label("Move local volumes").check()
        await expect(dialog).to_contain_text("once volume shop-data is copied")
        await expect(dialog).not_to_contain_text("without a replacement")
        await check_page(opened, "compose-drain-volumes")
        await button(dialog, "Drain").click()

        await expect(opened.page.get_by_text("Drain started.")).to_be_visible()
        assert store.state.nodes[node.id].moves_volumes


async def test_a_drained_node_can_move_its_volumes_later(chrome: Browser, site: Site) -> None:
    store = site.manager.context.store
    await change(site, "PUT", "/volumes/spare", {"node": "m1"})
    await change(site, "POST", "/nodes/m1/drain", {})
    async with signed_in(chrome, site, "/nodes/m1") as opened:
        dialog = await begin(opened.page, "Move volumes")
        await expect(dialog).to_contain_text("volume spare moves to another node")
        await check_page(opened, "compose-move-volumes")

        await button(dialog, "Move volumes").click()

        await expect(opened.page.get_by_text("Moving the volumes.")).to_be_focused()
        assert store.state.require_node("m1").moves_volumes
