"""Formats names, counts and lists for user-facing messages."""

from collections.abc import Sequence

from warren.model.tasks import Task
from warren.state.cluster import ClusterState


def node_name(state: ClusterState, task: Task) -> str:
    """Returns the name of the task's node, or "" if it has none yet."""
    node = state.nodes.get(task.node_id)
    if node is not None:
        return node.spec.name
    return f"(removed node {task.node_id})" if task.node_id else ""


def slot(task: Task) -> str:
    """Returns `slot 3`, or `node w1` for a task of a global service."""
    return f"node {task.node}" if task.node else f"slot {task.slot}"


def count(number: int, noun: str) -> str:
    """Formats a count, such as `1 task` or `2 tasks`."""
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"


def format_list(items: Sequence[str], conjunction: str = "and") -> str:
    """Formats a list, such as `4`, `4 and 5` or `3, 4 and 5`."""
    if len(items) < 2:
        return "".join(items)
    return f"{', '.join(items[:-1])} {conjunction} {items[-1]}"
