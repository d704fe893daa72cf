"""Opens the pages of admission policies, custom resources and rankings on real hosts."""

import pytest
from playwright.async_api import expect

from tests.browser.checks import check_page
from tests.browser.conftest import HOSTILE

pytestmark = pytest.mark.asyncio(loop_scope="session")

OBJECTS = {
    "/custom-resource-definitions/bucket": {
        "schema": {"type": "object", "additionalProperties": True}
    },
    "/custom-resources/bucket/photos": {"spec": {"note": HOSTILE}},
    "/rankings/cheap": {"scores": {"m1": 5}, "exclude": {"w2": HOSTILE}},
    "/admission-policies/small": {
        "kinds": ["service"],
        "when": "service.name == 'shop-web'",
        "require": "service.replicas <= 3",
        "message": HOSTILE,
    },
}


@pytest.fixture(scope="module")
def objects(gateway, shop):
    for path, manifest in OBJECTS.items():
        gateway.ask("PUT", path, manifest)
    yield
    for path in reversed(OBJECTS):
        gateway.ask("DELETE", path)


async def test_each_object_shows_its_text(dashboard, objects) -> None:
    async with dashboard("viewer", manager=1) as opened:
        for path in list(OBJECTS)[1:]:
            await opened.page.goto(path)

            await expect(opened.page.locator("main")).to_contain_text("<img src=x")
            await check_page(opened, f"hosts-{path.rpartition('/')[2]}")


async def test_a_denied_action_cannot_be_confirmed(dashboard, objects) -> None:
    async with dashboard("deployer", "/services/shop-web") as opened:
        dialog = opened.page.get_by_role("dialog")
        await opened.page.get_by_role("button", name="Scale").click()
        await dialog.get_by_label("Replicas").fill("4")

        await expect(dialog).to_contain_text(HOSTILE)
        await expect(dialog.get_by_role("button", name="Scale")).to_be_disabled()
