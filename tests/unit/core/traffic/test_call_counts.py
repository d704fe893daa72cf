"""Tests the rates and percentiles that are computed from the counters of proxies."""

import pytest
from warren.core.traffic import call_counts
from warren.model.proxy_stats import CallCounts, OutboundStats, ProxyStats
from warren.model.service_graph import NodeCalls, PairCalls

WEB = {"a": "web", "b": "web"}


def stats(calls: int, *, refused: int = 0, retries: int = 0) -> ProxyStats:
    counts = CallCounts(calls=calls, retries=retries, latency_buckets=(calls,))
    return ProxyStats(
        outbound=(OutboundStats(callee="api", port=80, counts=counts, active=1),), refused=refused
    )


def test_the_proxies_of_a_service_are_added_up() -> None:
    before = {"a": stats(100, refused=1), "b": stats(10), "other": stats(0)}
    after = {"a": stats(130, refused=4, retries=1), "b": stats(20), "other": stats(5)}

    found = call_counts.between(before, after, WEB, 2)

    pair = PairCalls(
        caller="web",
        callee="api",
        port=80,
        proxies=2,
        total=CallCounts(calls=150, retries=1, latency_buckets=(150,)),
        recent=CallCounts(calls=40, retries=1, latency_buckets=(40,)),
        calls_per_second=20,
        retries_per_second=0.5,
        active=2,
    )
    assert found == NodeCalls(task_ids=("a", "b"), pairs=(pair,), refused={"web": 3})


@pytest.mark.parametrize(
    "before",
    [{}, {"a": ProxyStats()}, {"a": stats(2_000_000, refused=9)}, {"a": stats(5, retries=7)}],
    ids=["silent or new", "new callee", "restarted", "restarted and overtaken"],
)
def test_a_proxy_without_a_comparable_reading_adds_no_rate(before: dict[str, ProxyStats]) -> None:
    after = {"a": stats(1_000_000)}

    alone = call_counts.between(before, after, WEB, 1)
    both = call_counts.between({**before, "b": stats(1)}, {**after, "b": stats(8)}, WEB, 1)

    assert (alone.pairs[0].recent, alone.refused) == (None, {})
    assert (both.pairs[0].calls_per_second, both.pairs[0].proxies) == (7, 1)


@pytest.mark.parametrize(
    ("counts", "percent"),
    [
        (CallCounts(), None),
        (CallCounts(calls=4, failures=1), 75),
        (CallCounts(calls=1, failures=3), 0),
        (CallCounts(calls=50, latency_buckets=(0, 0)), None),
        (CallCounts(calls=50, failures=1, latency_buckets=(1, 1)), 50),
    ],
)
def test_the_success_rate_covers_calls_that_ended(
    counts: CallCounts, percent: float | None
) -> None:
    assert call_counts.success_percent(counts) == percent


@pytest.mark.parametrize(
    ("buckets", "percent", "milliseconds"),
    [
        ((), 50, None),
        ((0, 0), 50, None),
        ((10,), 50, 0.5),
        ((0, 0, 10), 50, 3.5),
        ((90, 0, 0, 10), 95, 7.5),
        ((1, *[0] * 11, 99), 99, 10_000),
    ],
)
def test_a_percentile_is_interpolated_within_its_bucket(
    buckets: tuple[int, ...], percent: int, milliseconds: float | None
) -> None:
    assert call_counts.percentile_ms(buckets, percent) == milliseconds
