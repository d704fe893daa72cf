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


async def test_a_prune_has_safe_defaults_and_a_dry_run() -> None:
    pushed_at = NOON.replace(year=2000)
    image = PushedImage(digest="sha256:a", names=("shop:1",), holders=("w1",), pushed_at=pushed_at)
    async with a_site() as site:
        await site.manager.context.store.commit(PutImage(image=image))

        queries = ("", "?keep=0&older_than=1h&dry_run=true", "?keep=0", "?keep=0")
        answers = [await site.ask("POST", f"/pushed-images/prune{each}") for each in queries]

    assert [each.body["changed"] for each in answers] == [False, True, True, False]
    assert [each["image"]["names"] for each in answers[2].body["images"]] == [["shop:1"]]
