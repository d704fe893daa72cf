"""Converts the amounts in an update policy, such as `3` or `25%`, to numbers of slots."""

from warren.model.rollouts import UpdateOrder, UpdatePolicy


def to_slots(text: str, replicas: int) -> int:
    """Returns the amount as a number of slots. Percentages are rounded up."""
    if text.endswith("%"):
        return -(-replicas * int(text[:-1]) // 100)
    return int(text)


def parallelism(policy: UpdatePolicy, replicas: int) -> int:
    """Returns the number of slots in one batch, which is at least one."""
    return max(1, to_slots(policy.parallelism, replicas))


def min_healthy(policy: UpdatePolicy, replicas: int, *, exclusive: bool = False) -> int:
    """Returns the minimum number of slots that must keep a ready task during a rollout.

    `exclusive` means that the service's tasks compete for something on a node, such as a host port,
    so a new task may not fit until an old one has stopped.
    """
    if policy.min_healthy:
        return min(replicas, to_slots(policy.min_healthy, replicas))
    if policy.order is UpdateOrder.STOP_FIRST:
        return max(0, replicas - parallelism(policy, replicas))
    return max(0, replicas - 1) if exclusive else replicas
