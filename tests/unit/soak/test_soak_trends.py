"""The trends that a soak test derives from its samples."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from tests.faults.soak import trends, verdicts
from tests.faults.soak.trends import Sample


def an_hour(
    value: Callable[[int], float],
    resource: str = "memory",
    *,
    lifetime: Callable[[int], object] = lambda _: 0,
    leads: Callable[[int], bool] = lambda _: False,
    containers: Callable[[int], int] = lambda _: 5,
    directory: str = "",
) -> list[Sample]:
    """Returns a manager's samples, one for each minute. The functions take the minute."""
    return [
        Sample(
            at=minute * 60,
            host="m1",
            leads=leads(minute),
            daemons={}
            if directory
            else {
                "warren-manager": {
                    "lifetime": str(lifetime(minute)),
                    "usage": {resource: value(minute)},
                }
            },
            disk={directory: value(minute)} if directory else {},
            objects={"containers": containers(minute)},
            retained={},
        )
        for minute in range(61)
    ]


def growth(samples: list[Sample]) -> list[str]:
    judged = trends.trends(samples)
    assert judged
    return verdicts.growth(judged)


@pytest.mark.parametrize("resource", ["memory", "descriptors", "threads"])
def test_a_steady_leak_is_found(resource: str) -> None:
    assert growth(an_hour(lambda minute: 100 + minute / 2, resource)) == [
        f"m1: {resource} of warren-manager grew from 107 to 122 within 50 minutes"
    ]


def test_growth_during_the_warm_up_is_not_a_leak() -> None:
    assert growth(an_hour(lambda minute: 10 * min(minute, 10))) == []


def test_late_peaks_are_not_a_leak() -> None:
    assert growth(an_hour(lambda minute: 200 if minute > 40 and minute % 2 else 100)) == []


def test_a_busy_daemon_that_returns_to_its_early_usage_has_not_leaked() -> None:
    samples = an_hour(lambda minute: 60 if minute > 40 and minute % 8 else 30, "descriptors")

    assert growth(samples) == []


def test_additional_containers_explain_only_their_own_descriptors() -> None:
    def with_two_more(added: int) -> list[Sample]:
        return an_hour(
            lambda minute: added * (minute > 30), "descriptors", containers=lambda m: 2 * (m > 30)
        )

    assert (len(growth(with_two_more(26))), len(growth(with_two_more(27)))) == (0, 1)


def test_a_longer_raft_log_explains_a_managers_memory() -> None:
    samples = an_hour(lambda minute: minute / 2)
    logging = [replace(each, disk={"/var/lib/warren/raft": each.at / 240}) for each in samples]

    assert (len(growth(samples)), len(growth(logging))) == (1, 0)


def test_a_restart_does_not_hide_a_leak() -> None:
    samples = an_hour(lambda minute: 100 + minute % 31, lifetime=lambda minute: minute // 31)

    assert len(growth(samples)) == 2


def test_a_manager_that_becomes_the_leader_has_not_leaked() -> None:
    samples = an_hour(lambda minute: 150 if minute > 35 else 100, leads=lambda minute: minute > 35)

    assert growth(samples) == []


def test_short_lifetimes_are_not_judged_and_do_not_pass_for_a_spared_daemon() -> None:
    judged = trends.trends(an_hour(float, lifetime=lambda m: m // 15, leads=lambda _: True))

    assert judged == []
    assert "m1: too few samples of warren-manager as the leader" in verdicts.unjudged(
        judged, "m1", "w1"
    )


def test_only_directories_without_a_limit_of_their_own_must_be_flat() -> None:
    assert growth(an_hour(float, directory="/var/lib/warren/raft")) == []
    assert growth(an_hour(float, directory="/var/lib/containerd")) == [
        "m1: disk of /var/lib/containerd grew from 14 to 44 within 50 minutes"
    ]
