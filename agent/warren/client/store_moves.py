"""Describes a move between storage engines, for the CLI and the Ansible module."""

from warren.model.stores import StoreEngine, StoreMoved
from warren.model.units import format_duration


def summary(moved: StoreMoved, *, dry_run: bool) -> str:
    """Returns one line that says what the move did, or what it would do."""
    if not moved.changed:
        return f"the cluster already uses {moved.after.value}"
    route = f"from {moved.before.value} to {moved.after.value}"
    if moved.prefix:
        route += f" (prefix {moved.prefix})"
    if dry_run:
        return f"the cluster would move {route}; verified by {', '.join(moved.managers)}"
    return f"the cluster moved {route}; writes paused for {format_duration(moved.paused)}"


def warnings(moved: StoreMoved) -> tuple[str, ...]:
    """Returns a warning if the number of managers suits etcd but not Raft."""
    count = len(moved.managers)
    if not moved.changed or moved.after is not StoreEngine.RAFT or count % 2:
        return ()
    return (f"raft needs {count // 2 + 1} of the {count} managers to be up: use 1, 3 or 5",)
