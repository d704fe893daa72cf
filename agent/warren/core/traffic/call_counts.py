"""Turns the counters of proxies into rates and latency percentiles.

Two readings are compared for each proxy separately. A proxy that is missing from one of them, or
whose counters restarted in between, adds nothing to the rates, so that a restart causes neither
a negative rate nor a spike.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import zip_longest

from warren.model.proxy_stats import LATENCY_BOUNDS_MS, CallCounts, OutboundStats, ProxyStats
from warren.model.service_graph import NodeCalls, PairCalls

PairKey = tuple[str, str, int]
"""A caller, a callee and the callee's port."""


def between(
    before: Mapping[str, ProxyStats],
    after: Mapping[str, ProxyStats],
    services: Mapping[str, str],
    seconds: float,
) -> NodeCalls:
    """Returns the calls between two readings of a node's proxies.

    All mappings are keyed by task ID. `services` has the tasks to report, with their services.
    """
    task_ids = sorted(after.keys() & services.keys())
    found: list[PairCalls] = []
    refused: Counter[str] = Counter()
    for task_id in task_ids:
        service, old, new = services[task_id], before.get(task_id), after[task_id]
        earlier = {(each.callee, each.port): each.counts for each in old.outbound} if old else {}
        found += (
            _of_proxy(service, earlier.get((each.callee, each.port)), each, seconds)
            for each in new.outbound
        )
        if old is not None and new.refused > old.refused:
            refused[service] += new.refused - old.refused
    pairs = tuple(merge(group) for _, group in sorted(by_pair(found).items()))
    return NodeCalls(task_ids=tuple(task_ids), pairs=pairs, refused=dict(refused))


def by_pair(calls: Iterable[PairCalls]) -> Mapping[PairKey, Sequence[PairCalls]]:
    """Groups the calls that belong to the same pair."""
    found = defaultdict(list)
    for each in calls:
        found[each.caller, each.callee, each.port].append(each)
    return dict(found)


def merge(calls: Sequence[PairCalls]) -> PairCalls:
    """Adds up the calls of one pair. `calls` must not be empty."""
    recent = [each.recent for each in calls if each.recent is not None]
    return replace(
        calls[0],
        proxies=sum(each.proxies for each in calls),
        total=_sum([each.total for each in calls]),
        recent=_sum(recent) if recent else None,
        calls_per_second=sum(each.calls_per_second for each in calls),
        retries_per_second=sum(each.retries_per_second for each in calls),
        active=sum(each.active for each in calls),
        mtls_endpoints=max(each.mtls_endpoints for each in calls),
        plaintext_endpoints=max(each.plaintext_endpoints for each in calls),
        ejected=tuple(sorted({address for each in calls for address in each.ejected})),
    )


def success_percent(counts: CallCounts) -> float | None:
    """Returns the share of calls that did not fail, or None if there were none."""
    # A request counts only when it is answered, or a callee that hangs would seem to succeed. A
    # connection may open before a window and fail within it.
    ended = sum(counts.latency_buckets) if counts.latency_buckets else counts.calls
    calls = max(ended, counts.failures)
    return 100 * (calls - counts.failures) / calls if calls else None


def percentile_ms(buckets: Sequence[int], percent: float) -> float | None:
    """Estimates a latency percentile, or returns None if the buckets are empty.

    Like Prometheus, it interpolates within a bucket, and never exceeds the last bound.
    """
    rank = sum(buckets) * percent / 100
    if not rank:
        return None
    lower = 0
    for upper, count in zip(LATENCY_BOUNDS_MS, buckets, strict=False):
        if rank <= count:
            return lower + (upper - lower) * rank / count
        lower, rank = upper, rank - count
    return float(LATENCY_BOUNDS_MS[-1])


def _of_proxy(
    caller: str, before: CallCounts | None, stats: OutboundStats, seconds: float
) -> PairCalls:
    recent = _increase(before, stats.counts) if before is not None and seconds > 0 else None
    return PairCalls(
        caller=caller,
        callee=stats.callee,
        port=stats.port,
        proxies=int(recent is not None),
        total=stats.counts,
        recent=recent,
        calls_per_second=recent.calls / seconds if recent else 0.0,
        retries_per_second=recent.retries / seconds if recent else 0.0,
        active=stats.active,
        mtls_endpoints=stats.mtls_endpoints,
        plaintext_endpoints=stats.plaintext_endpoints,
        ejected=stats.ejected,
    )


def _increase(before: CallCounts, after: CallCounts) -> CallCounts | None:
    """Returns the difference, or None if the counters restarted."""
    buckets = zip_longest(before.latency_buckets, after.latency_buckets, fillvalue=0)
    found = CallCounts(
        calls=after.calls - before.calls,
        failures=after.failures - before.failures,
        retries=after.retries - before.retries,
        latency_buckets=tuple(new - old for old, new in buckets),
        latency_sum_ms=after.latency_sum_ms - before.latency_sum_ms,
    )
    counters = (found.calls, found.failures, found.retries, found.latency_sum_ms)
    return None if min(*counters, *found.latency_buckets) < 0 else found


def _sum(counts: Sequence[CallCounts]) -> CallCounts:
    buckets = zip_longest(*(each.latency_buckets for each in counts), fillvalue=0)
    return CallCounts(
        calls=sum(each.calls for each in counts),
        failures=sum(each.failures for each in counts),
        retries=sum(each.retries for each in counts),
        latency_buckets=tuple(map(sum, buckets)),
        latency_sum_ms=sum(each.latency_sum_ms for each in counts),
    )
