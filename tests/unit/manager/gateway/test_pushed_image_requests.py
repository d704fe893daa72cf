"""Tests the REST endpoints of pushed images."""

from warren.model.pushed_images import PushedImage
from warren.state.commands import PutImage
from warren.testing.builders import NOON

from tests.unit.manager.gateway.gateway_kit import a_site


async def test_an_image_with_a_slash_in_its_name_is_listed_read_and_removed() -> None:
    image = PushedImage(digest="sha256:a", names=("team/shop:1",), holders=("w1",), pushed_at=NOON)
    async with a_site() as site:
        await site.manager.context.store.commit(PutImage(image=image))

        listed = await site.ask("GET", "/pushed-images")
        read = await site.ask("GET", "/pushed-images/team/shop:1")
        removed = await site.ask("DELETE", "/pushed-images/team/shop:1")
        gone = await site.ask("GET", "/pushed-images/team/shop:1")

    assert listed.body["items"] == [read.body]
    assert read.body["image"]["names"] == ["team/shop:1"]
    assert (removed.body["changed"], gone.status) == (True, 404)
