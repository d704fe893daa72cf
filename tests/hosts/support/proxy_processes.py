"""Finds the processes of a task's proxy on its host."""

from warren.model.tasks import Task

from tests.harness.shared import on_host


def proxy_pids(node: str, task: Task) -> list[str]:
    """Returns the PIDs of the proxy's master and workers, which change with a restart or reload."""
    is_in_task = f"grep -qs {task.id} /proc/$pid/cgroup"
    listing = f"for pid in $(pgrep -x haproxy); do if {is_in_task}; then echo $pid; fi; done"
    return on_host(node, listing).split()
