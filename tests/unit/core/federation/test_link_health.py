"""Tests when a link counts as up. In a history, `+` is an answer and `-` a lost ping."""

from datetime import timedelta

import pytest
from warren.core.federation import link_health
from warren.core.federation.link_health import LinkHealth, LinkState


def after(history: str, *, other_link_up: bool = True) -> LinkHealth:
    health = LinkHealth()
    for each in history:
        round_trip = timedelta(milliseconds=7) if each == "+" else None
        health = link_health.record(health, round_trip, other_link_up=other_link_up)
    return health


@pytest.mark.parametrize(
    ("history", "state", "is_open"),
    [
        ("--", LinkState.UNKNOWN, False),
        ("---", LinkState.UNREACHED, False),
        ("+", LinkState.UP, True),
        ("-----+", LinkState.UP, True),
        ("+--+--", LinkState.UP, True),
        ("+---", LinkState.FAILED, False),
        ("+---" + "+" * 9, LinkState.FAILED, True),
        ("+---" + "+" * 10, LinkState.UP, True),
        ("+---" + "+" * 9 + "-", LinkState.FAILED, False),
        ("+---" + "+" * 9 + "-+", LinkState.FAILED, True),
    ],
)
def test_the_state_follows_the_pings(history: str, state: LinkState, *, is_open: bool) -> None:
    health = after(history)

    assert (health.state, health.is_open) == (state, is_open)


def test_the_only_link_of_a_peering_is_up_again_at_its_first_answer() -> None:
    assert after("+-----+", other_link_up=False) == LinkHealth(
        state=LinkState.UP, answers=1, round_trip=timedelta(milliseconds=7)
    )


def test_a_silent_link_gets_a_handshake_before_it_fails_and_then_every_three_pings() -> None:
    due = [lost for lost in range(9) if after("+" + "-" * lost).needs_handshake]

    assert due == [2, 5, 8]
