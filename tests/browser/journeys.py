"""Provides user journeys through the dashboard that work on any cluster with a suitable service."""

from playwright.async_api import Page, expect


async def promote(page: Page, base: str, service: str, shares: tuple[int, ...]) -> None:
    """Opens a waiting canary from its service, and promotes it through all its steps."""
    await page.goto(f"{base}/services/{service}")
    await page.get_by_role("link", name="A rollout is in progress").click()
    for now, after in zip(shares, (*shares[1:], 100), strict=True):
        await expect(page.locator(".shares .new")).to_have_text(f"{now} % new")
        await page.get_by_role("button", name="Promote", exact=True).click()
        await page.get_by_role("dialog").get_by_role("button", name="Promote").click()
        await expect(page.locator(".shares .new")).to_have_text(f"{after} % new")
    await expect(page.locator(".headline")).to_contain_text("complete")


async def set_share(page: Page, base: str, service: str, share: int) -> None:
    """Sets the share of a running canary, and waits until the page shows it."""
    await page.goto(f"{base}/services/{service}/rollout")
    await page.get_by_role("button", name="Set share").click()
    await page.get_by_label("Percent of the traffic").fill(str(share))
    await page.get_by_role("dialog").get_by_role("button", name="Set share").click()
    await expect(page.locator(".shares .new")).to_have_text(f"{share} % new")
    await expect(page.locator(".headline")).to_contain_text(f"held at {share} %")


async def follow_logs(page: Page, base: str, service: str) -> None:
    """Opens a service's log, waits for new lines, and then filters by one task."""
    await page.goto(f"{base}/services/{service}")
    await page.get_by_role("main").get_by_role("link", name="Logs").first.click()
    lines = page.locator(".log p")
    await lines.first.wait_for()
    before = await lines.count()
    await expect(lines.nth(before + 1)).to_be_attached()
    task = f"{service}.1"
    await page.get_by_label("Task").select_option(task)
    await expect(page.locator(".log b").filter(has_not_text=task)).to_have_count(0)
