"""Computes how often workers send heartbeats, and how long they wait for the leader's response.

Each heartbeat costs the leader CPU time, so the interval grows with the number of nodes. It stays
well below `node_down_after`, which does not grow: a failed node is detected equally fast in a
cluster of any size.
"""

from datetime import timedelta

from warren.model.clusters import ClusterSpec

RATE_MAX = 300
"""The number of heartbeats per second from all nodes above which the interval grows."""
_TIMEOUT_SHARE_MAX = 0.4
"""The longest interval as a share of `node_down_after`. It leaves a worker whose connection has
broken the time to notice that and to reconnect.
"""
_RESPONSE_INTERVALS = 2
_TIMEOUT_DOUBLINGS_MAX = 3


def interval(spec: ClusterSpec, node_count: int) -> timedelta:
    """Returns the heartbeat interval in a cluster of this size."""
    longest = spec.node_down_after * _TIMEOUT_SHARE_MAX
    return max(spec.heartbeat_interval, min(timedelta(seconds=node_count / RATE_MAX), longest))


def silence_timeout(configured: timedelta, current: timedelta, timeouts: int = 0) -> timedelta:
    """Returns the time without a message from the leader after which a worker ends its session.

    `configured` is the cluster's `heartbeat_interval`, and `current` is the interval in use.
    `timeouts` counts the worker's consecutive attempts that timed out. Each doubles the result,
    because reconnecting to an overloaded leader only adds to its load.
    """
    first = current + configured * _RESPONSE_INTERVALS
    return first * (1 << min(timeouts, _TIMEOUT_DOUBLINGS_MAX))
