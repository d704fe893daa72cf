"""Tests the label selectors of the `_info` modules."""

import pytest
from ansible_collections.warren.core.plugins.module_utils.api.selectors import selector

LABELS = {"zone": "north", "example.org/disk": "ssd"}


@pytest.mark.parametrize(
    ("texts", "fits"),
    [
        ([], True),
        (["zone=north"], True),
        (["zone == north", "example.org/disk=ssd"], True),
        (["zone=south"], False),
        (["zone=north", "zone!=north"], False),
        (["zone!=south"], True),
        (["edge!=yes"], True),
        (["zone"], True),
        (["edge"], False),
        (["!edge"], True),
        (["!zone"], False),
        (["edge="], False),
    ],
)
def test_labels_match_if_every_selector_matches(texts: list[str], fits: bool) -> None:
    assert selector(texts)(LABELS) is fits


@pytest.mark.parametrize("text", ["", "=north", "!zone=north", "zone in (a)"])
def test_an_invalid_selector_is_quoted_in_the_error(text: str) -> None:
    with pytest.raises(
        ValueError, match="is not a valid selector: use key=value, key!=value, key or !key"
    ) as told:
        selector([text])

    assert repr(text) in str(told.value)
