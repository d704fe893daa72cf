"""Tests the records of the digests that tags point to."""

from warren.model import image_tags
from warren.model.image_tags import ImageTag
from warren.state.apply import apply
from warren.state.commands import PutImageTag
from warren.testing.builders import a_state, at


def test_the_oldest_record_makes_room_for_a_new_one(monkeypatch):
    monkeypatch.setattr(image_tags, "TAGS_MAX", 2)
    state = a_state()

    for second, stack in enumerate("abac"):
        tag = ImageTag(stack=stack, image="db:1", digest=f"sha256:{second}", resolved_at=at(second))
        state, _ = apply(state, PutImageTag(tag=tag))

    found = {each.stack: each.digest for each in state.image_tags.values()}
    assert found == {"a": "sha256:2", "c": "sha256:3"}
