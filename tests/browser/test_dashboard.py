"""The dashboard in a real browser, against a manager in memory."""

import re
from datetime import UTC, datetime, timedelta

import pytest
from playwright.async_api import Browser, Page, expect
from warren.api import convert, warren_pb2
from warren.model.clusters import ClusterSpec
from warren.model.host_runtimes import HostRuntime, RuntimeName
from warren.model.jobs import JobPolicy
from warren.model.services import ServiceSpec
from warren.model.stores import StoreEngine
from warren.state.commands import AddNode
from warren.testing.builders import a_node, a_portable_runtime, a_spec

from tests.browser import journeys
from tests.browser.browser import Tab, tab
from tests.browser.checks import tab_to
from tests.browser.conftest import HOSTILE
from tests.browser.scenes import a_federation_scene, a_mesh_scene, sign_in
from tests.unit.manager.gateway.gateway_kit import PORT, Site, a_site

pytestmark = pytest.mark.asyncio(loop_scope="session")

SCREENS = {
    "overview": "/",
    "nodes": "/nodes",
    "services": "/services",
    "service": "/services/mail",
    "rollout": "/services/web/rollout",
    "events": "/events",
    "logs": "/logs?service=shop",
}
"""The path of each screen, by name."""
WRITTEN = {
    "overview": ".reason",
    "nodes": ".labels",
    "services": ".why",
    "service": "pre",
    "rollout": ".headline",
    "events": ".said",
    "logs": ".log p",
}
"""The selector of the element that shows user-provided text on each screen."""
OVERLAPS = """all => all.map(each => each.getBBox()).flatMap((one, at, boxes) =>
  boxes.slice(0, at).filter(other => one.x < other.x + other.width && other.x < one.x + one.width &&
    one.y < other.y + other.height && other.y < one.y + one.height)).length"""
"""The function that counts the pairs of SVG elements that overlap."""


async def test_a_job_whose_last_run_failed_is_shown(chrome: Browser) -> None:
    """This must run before the first test that uses `site`, which then holds the gateway port."""
    job = ServiceSpec(name="backup", image="b:1", job=JobPolicy(deadline=timedelta(milliseconds=1)))
    async with a_site() as site, tab(chrome, await sign_in(site)) as opened:
        await site.apply(job, "mode", "job")
        await site.control.RunJob(warren_pb2.RunJobRequest(service="backup"))

        await expect(opened.page.locator(".health")).to_contain_text("1 critical problem")
        for path in ("/", "/services", "/services/backup"):
            await opened.page.goto(site.base + path)
            # The list of events has the same text after the name of the job.
            failure = opened.page.get_by_text(re.compile("^run 1 failed: did not finish within"))
            await expect(failure).to_be_visible()


async def test_the_age_of_portable_runtimes_is_shown(chrome: Browser) -> None:
    """This must also run before the first test that uses `site`."""
    now = datetime.now(UTC)
    runtimes = (
        a_portable_runtime(now - timedelta(days=12)),
        a_portable_runtime(now - timedelta(days=61)),
        HostRuntime(name=RuntimeName.PORTABLE, message="cannot read runtime.json"),
    )
    async with a_site() as site, tab(chrome, await sign_in(site)) as opened:
        for number, runtime in enumerate(runtimes, 2):
            node = a_node(f"w{number}", host_runtime=runtime)
            await site.manager.context.store.propose(AddNode(node=node))
        await expect(opened.page.locator("header .name")).to_have_text("root")

        await opened.page.goto(f"{site.base}/nodes")

        await expect(opened.page.locator("td[data-name=Version] div div")).to_have_text(
            [
                "portable, 12d",
                "portable, 61d To update it, run: "
                "ansible-playbook upgrade.yml -e warren_runtime_refresh=true",
                "portable, age unknown cannot read runtime.json",
            ]
        )


async def test_the_federation_screen_shows_who_serves_each_import(chrome: Browser) -> None:
    """This must also run before the first test that uses `site`."""
    async with (
        a_federation_scene(HOSTILE) as site,
        tab(chrome, await sign_in(site), phone=True) as opened,
    ):
        page = opened.page
        await page.get_by_role("button", name="Menu").click()
        await page.get_by_role("link", name="Federation").click()

        served_by = page.locator("td[data-name='Served by']")
        await expect(served_by).to_have_text(["west", "nobody", "west failed over"])
        peerings = page.get_by_role("table", name="Peerings")
        await expect(peerings).to_contain_text(f"disconnected{HOSTILE}")
        await expect(peerings).to_contain_text("up w2 to b1")
        offers = page.get_by_role("table", name="Offered by peers")
        await expect(offers.locator("td[data-name=Name]")).to_have_text(["billing", "web"])
        await expect(peerings).to_contain_text("down w2 to b2")
        exported_to = ["west", "west does not import it", "west"]
        await expect(page.locator("td[data-name=To]")).to_have_text(exported_to)
        await expect(page.locator("td[data-name=Version]")).to_have_text(["none yet"])
        assert await page.locator("#evil, img").count() == 0
        assert await page.evaluate("document.documentElement.scrollWidth") == 390

        await site.ask("POST", "/peerings/west/pause", {})

        await expect(served_by).to_have_text(["nobody"] * 3)
        assert opened.complaints == []


async def test_the_graph_shows_calls_and_leads_to_services_by_keyboard(chrome: Browser) -> None:
    """This must also run before the first test that uses `site`."""
    async with a_mesh_scene() as site, tab(chrome, await sign_in(site)) as opened:
        page = opened.page
        await page.get_by_role("link", name="Traffic").click()
        for name in (
            "checkout calls payments: mTLS · 40/s · 95% ok · 75 ms · 1 ejected",
            "storefront calls sessions: plaintext · not measured",
        ):
            await expect(page.get_by_role("img", name=name, exact=True)).to_be_visible()

        await page.locator(".graph").get_by_role("link", name="reports").focus()
        await expect(page.locator(".graph .arrow:not(.dimmed)")).to_have_count(1)
        await page.get_by_text("failing", exact=True).click()
        await expect(page.locator(".graph a text")).to_have_text(["checkout", "payments"])
        await tab_to(page, page.get_by_role("link", name="checkout", exact=True).first)
        await page.keyboard.press("Enter")

        await expect(page.locator("h1")).to_be_focused()
        await expect(page.locator("td[data-name=Caller]")).to_have_text(["storefront"])
        callees = ["catalog", "payments", "postgres"]
        await expect(page.locator("td[data-name=Callee]")).to_have_text(callees)
        await expect(page.locator("dl")).to_contain_text("strict mTLS")
        assert opened.complaints == []


async def test_a_large_graph_with_cycles_has_no_overlaps_and_can_be_filtered(
    chrome: Browser,
) -> None:
    """This must also run before the first test that uses `site`."""
    names = [f"s{number}" for number in range(199)] + ["x" * 63]
    async with a_site() as site, tab(chrome, await sign_in(site), phone=True) as opened:
        page = opened.page
        for number, name in enumerate(names):
            callers = tuple({names[number // 3], names[number * 7 % 200]} - {name})
            await site.apply(a_spec(name, replicas=0, allow_from=callers), "replicas", "allow_from")
        await expect(page.locator("header .name")).to_be_attached()

        await page.goto(f"{site.base}/traffic")

        await expect(page.locator(".graph .arrow")).to_have_count(60)
        assert await page.locator(".graph rect, .graph .arrow text").evaluate_all(OVERLAPS) == 0
        await page.get_by_label("Service", exact=True).fill("S66")
        await expect(page.locator(".graph a")).to_have_count(6)
        assert await page.evaluate("document.documentElement.scrollWidth") == 390
        assert opened.complaints == []


async def test_a_sign_in_link_works_once_and_the_session_survives_a_reload(
    chrome: Browser, site: Site
) -> None:
    url = await sign_in(site)

    async with tab(chrome, url) as first, tab(chrome, url) as second:
        await expect(first.page.locator("header .name")).to_have_text("root")
        assert first.page.url == f"{site.base}/"
        await first.page.reload()
        await expect(first.page.locator("header .name")).to_have_text("root")
        used_up = second.page.get_by_role("alert")
        await expect(used_up).to_contain_text(
            "was already used or has expired; run `warren ui` again"
        )
        assert first.complaints == []


@pytest.mark.parametrize("screen", SCREENS)
async def test_markup_from_users_and_tasks_is_escaped(
    chrome: Browser, site: Site, screen: str
) -> None:
    async with tab(chrome, await sign_in(site)) as opened:
        page = await at(opened, site, screen)
        if screen == "rollout":  # shop's rollout was aborted with a reason
            await page.goto(f"{site.base}/services/shop/rollout")

        await expect(page.locator(WRITTEN[screen]).filter(has_text=HOSTILE).first).to_be_visible()

        assert await page.locator("#evil, img").count() == 0
        assert opened.complaints == []


async def test_markup_in_the_url_is_escaped(chrome: Browser, site: Site) -> None:
    async with tab(chrome, await sign_in(site)) as opened:
        await expect(opened.page.locator("header .name")).to_have_text("root")
        await opened.page.goto(f"{site.base}/services/%3Cb%20id=%22evil%22%3Ex")

        await expect(opened.page.locator("h1")).to_have_text('<b id="evil">x')

        assert await opened.page.locator("#evil").count() == 0


@pytest.mark.parametrize("screen", SCREENS)
async def test_each_screen_fits_on_a_phone(chrome: Browser, site: Site, screen: str) -> None:
    async with tab(chrome, await sign_in(site), phone=True) as opened:
        page = await at(opened, site, screen)
        await page.locator(WRITTEN[screen]).first.wait_for()

        width = await page.evaluate("document.documentElement.scrollWidth")

        assert width == 390


async def test_the_first_view_is_small(chrome: Browser, site: Site) -> None:
    async with tab(chrome, await sign_in(site)) as opened:
        await opened.page.locator(".events li").first.wait_for()

        sizes = await opened.page.evaluate(
            "performance.getEntries().map(each => each.transferSize || 0)"
        )

        assert 20_000 < sum(sizes) < 150_000


async def test_a_viewer_sees_a_notice_instead_of_buttons(chrome: Browser, site: Site) -> None:
    token = (await site.token("vera")).removeprefix("Bearer ")

    async with tab(chrome, f"{site.base}/services/web/rollout") as opened:
        page = opened.page
        await page.get_by_label("Token").fill(token)
        await page.get_by_role("button", name="Sign in").click()

        told = page.get_by_text("Read-only access: vera has the role viewer.")
        await expect(told).to_be_visible()
        assert await page.get_by_role("main").get_by_role("button").count() == 0


async def test_a_deployer_has_buttons_for_services_but_not_for_nodes(
    chrome: Browser, site: Site
) -> None:
    token = (await site.token("ci", "deployer")).removeprefix("Bearer ")

    async with tab(chrome, f"{site.base}/services/web/rollout") as opened:
        page = opened.page
        await page.get_by_label("Token").fill(token)
        await page.get_by_role("button", name="Sign in").click()
        await expect(page.locator(".actions button").first).to_be_visible()

        await page.goto(f"{site.base}/nodes")
        told = page.get_by_text("Read-only access: ci has the role deployer.")
        await expect(told).to_be_visible()


async def test_a_disconnected_page_shows_since_when(chrome: Browser, site: Site) -> None:
    async with tab(chrome, await sign_in(site)) as opened:
        page = opened.page
        await expect(page.locator("header .live")).to_have_text("live")

        await listen(site, 0)
        banner = page.locator(".banner")
        await expect(banner).to_contain_text("The connection to m1 was lost at")
        await listen(site, PORT)

        await expect(banner).to_have_count(0)


async def test_without_quorum_it_shows_stale_data(chrome: Browser, site: Site) -> None:
    async with tab(chrome, await sign_in(site)) as opened:
        page = await at(opened, site, "services")
        site.manager.log.follow(None)
        try:
            await page.reload()

            await expect(page.locator(".banner")).to_contain_text("The cluster has no leader")
            await expect(page.get_by_role("link", name="mail", exact=True)).to_be_visible()
        finally:
            site.manager.log.lead()


async def test_an_etcd_error_appears_without_a_reload(chrome: Browser, site: Site) -> None:
    async with tab(chrome, await sign_in(site)) as opened:
        page, log = opened.page, site.manager.log
        await expect(page.locator(".facts")).to_contain_text("storage: raft")

        log._change(engine=StoreEngine.ETCD, trouble="etcd is unreachable")
        try:
            banner = page.locator(".banner")
            await expect(banner).to_contain_text("etcd is unreachable", timeout=20_000)
            await expect(page.locator(".problems").first).to_contain_text("etcd is unreachable")
        finally:
            log._change(engine=StoreEngine.RAFT, trouble="")


async def test_a_rollout_is_paused_and_resumed_with_keys_alone(chrome: Browser, site: Site) -> None:
    async with tab(chrome, await sign_in(site)) as opened:
        page = opened.page
        await expect(page.locator("header .name")).to_have_text("root")
        await page.goto(f"{site.base}/services/web")

        await tab_to(
            page, page.get_by_role("link", name="A rollout is in progress", exact=True).first
        )
        await page.keyboard.press("Enter")
        await expect(page.locator("h1")).to_be_focused()
        for action, state in (("Pause", "paused"), ("Resume", "waiting")):
            await tab_to(page, page.get_by_role("button", name=action, exact=True).first)
            await page.keyboard.press("Enter")
            await expect(page.get_by_role("dialog").get_by_role("button").last).to_be_enabled()
            await page.keyboard.press("Tab")
            await page.keyboard.press("Enter")
            await expect(page.locator(".headline .state")).to_have_text(state)


async def test_a_node_is_drained_and_reactivated(chrome: Browser, site: Site) -> None:
    async with tab(chrome, await sign_in(site)) as opened:
        page = await at(opened, site, "nodes")
        node = page.get_by_role("row").filter(has_text="w5")

        drained = re.compile("draining|drained")  # It may be over when the page shows it.
        for action, told in (("Drain", drained), ("Activate", "ready")):
            await node.get_by_role("button", name=action).click()
            await page.get_by_role("dialog").get_by_role("button", name=action).click()
            await expect(node).to_contain_text(told)

        await expect(node).not_to_contain_text(drained)


async def test_logs_are_followed_and_searched(chrome: Browser, site: Site) -> None:
    async with tab(chrome, await sign_in(site)) as opened:
        await expect(opened.page.locator("header .name")).to_have_text("root")
        await journeys.follow_logs(opened.page, site.base, "shop")

        await opened.page.get_by_label("Text").fill("/item/7 ")

        await expect(opened.page.locator(".log p")).to_have_count(1)
        assert opened.page.url == f"{site.base}/logs?service=shop&task=shop.1&search=%2Fitem%2F7+"


async def test_a_canary_is_watched_and_promoted(chrome: Browser, site: Site) -> None:
    async with tab(chrome, await sign_in(site)) as opened:
        await expect(opened.page.locator("header .name")).to_have_text("root")

        await journeys.set_share(opened.page, site.base, "web", 0)
        await journeys.set_share(opened.page, site.base, "web", 30)
        await journeys.promote(opened.page, site.base, "web", (30, 50))

        assert site.manager.context.store.state.services["web"].live_rollout is None
        assert opened.complaints == []


async def listen(site: Site, port: int) -> None:
    """Sets the gateway port, as the inventory would. Port 0 disables the gateway."""
    spec = convert.to_message(ClusterSpec(gateway_port=port))
    request = warren_pb2.ApplyClusterRequest(spec=spec, fields=("gateway_port",))
    await site.control.ApplyCluster(request)


async def at(opened: Tab, site: Site, screen: str) -> Page:
    """Waits for the sign-in, opens the screen and returns its page."""
    await expect(opened.page.locator("header .name")).to_be_attached()
    await opened.page.goto(site.base + SCREENS[screen])
    return opened.page
