"""Tests when a task's certificate is renewed, and how its expiry is explained."""

from dataclasses import replace
from datetime import timedelta

import pytest
from warren.core.tasks import identities

from tests.contract.support.identities import ISSUED_AT, a_stored_identity

STORED = a_stored_identity()
WANTED = identities.Wanted(signer="ab", lifetime=timedelta(days=7), aliases=("www",))


def test_renewals_are_spread_over_the_end_of_the_first_seventh() -> None:
    delays = [identities.renewal_delay(f"web-{n}-a", STORED, WANTED, ISSUED_AT) for n in range(200)]

    assert {delay // timedelta(hours=1) for delay in delays} == set(range(18, 24))


@pytest.mark.parametrize("hours", [-100, -0.1, 0.1, 200])
def test_a_wrong_clock_does_not_change_the_delay(hours: float) -> None:
    now = ISSUED_AT + timedelta(hours=hours)

    delay = identities.renewal_delay("a", replace(STORED, received_at=now), WANTED, now)

    assert delay == identities.renewal_delay("a", STORED, WANTED, ISSUED_AT)


@pytest.mark.parametrize(
    ("wanted", "minutes", "is_due"),
    [
        (WANTED, 1, False),
        (replace(WANTED, signer=""), 1, False),
        (replace(WANTED, signer="cd"), 1, True),
        (replace(WANTED, aliases=()), 1, True),
        (replace(WANTED, lifetime=timedelta(minutes=7)), 1, True),
        (replace(WANTED, lifetime=timedelta(days=70)), 24 * 60, True),
        (WANTED, -1, True),
    ],
)
def test_what_makes_a_renewal_due(wanted: identities.Wanted, minutes: int, is_due: bool) -> None:
    delay = identities.renewal_delay("a", STORED, wanted, ISSUED_AT + timedelta(minutes=minutes))

    assert (not delay) is is_due


def test_a_certificate_that_arrives_expired_blames_the_clock() -> None:
    stored = replace(STORED, received_at=ISSUED_AT + timedelta(days=8))

    message = identities.explain_expiry(stored, stored.identity.expires_at, "")

    assert message.endswith("this node's clock is ahead")


@pytest.mark.parametrize(("minutes", "expected"), [(5, ""), (60.5, "the node's clock was 1h")])
def test_a_clock_is_reported_if_it_is_too_far_behind(minutes: float, expected: str) -> None:
    stored = replace(STORED, received_at=ISSUED_AT - timedelta(minutes=minutes))

    assert identities.explain_clock(stored).partition(" behind")[0] == expected
