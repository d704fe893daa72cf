"""Takes the screenshots of docs/monitor/dashboard.md, for `make dashboard PICTURES=1`."""

import asyncio
from pathlib import Path

from playwright.async_api import Browser, expect

from tests.browser.browser import browser, picture, tab
from tests.browser.compose_scene import a_compose_scene
from tests.browser.scenes import a_federation_scene, a_mesh_scene, a_scene, sign_in
from tests.browser.workload_scene import a_workload_scene
from tests.unit.manager.gateway.gateway_kit import Site

DIRECTORY = Path(__file__).resolve().parents[2] / "docs/screenshots"


async def take(
    chrome: Browser, site: Site, name: str, path: str, ready: str, *, button: str = ""
) -> None:
    """Saves a picture of the page once it shows the selector `ready`."""
    async with tab(chrome, await sign_in(site), dark=name in ("rollout", "node")) as opened:
        page = opened.page
        await expect(page.locator("header .name")).to_be_attached()
        await page.goto(path)
        if button:
            await page.get_by_role("button", name=button, exact=True).click()
        await page.locator(ready).first.wait_for()
        await opened.settled()
        (DIRECTORY / f"{name}.webp").write_bytes(await picture(page))


async def main() -> None:
    async with browser() as chrome:
        async with a_scene() as site:
            await take(chrome, site, "overview", "/", "figure svg")
            await take(chrome, site, "rollout", "/services/web/rollout", ".shares")
            await take(chrome, site, "node", "/nodes/w2", "figure svg")
        async with a_compose_scene() as site:
            state = site.manager.context.store.state
            node = f"/nodes/{state.nodes[state.tasks_of('shop-db')[0].node_id].spec.name}"
            await take(chrome, site, "stack", "/stacks/shop", ".log p")
            await take(chrome, site, "service", "/services/shop-web", "figure svg")
            await take(chrome, site, "drain", node, "dialog :text-is('Plan')", button="Drain")
        async with a_workload_scene("shop") as site:
            await take(chrome, site, "job", "/jobs/report", "table")
        async with a_mesh_scene() as site:
            await take(chrome, site, "traffic", "/traffic", ".graph")
        async with a_federation_scene() as site:
            await take(chrome, site, "federation", "/federation", ":text('failed over')")


if __name__ == "__main__":
    asyncio.run(main())
