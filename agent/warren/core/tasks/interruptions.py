"""Decides whether the process of a job's task was interrupted, as by a reboot. Pure.

A worker does not start such a task again, because nobody knows how much of its work it did.
`task.py` reports it as LOST, and the leader applies `job.on_lost` (`core/jobs/runs.py`).
"""

from warren.model.instances import Instance, InstanceState

MESSAGE = "its node was restarted or its container was removed"


def is_interrupted(instance: Instance | None, *, started: bool) -> bool:
    """`instance` belongs to the current attempt. `started`: the worker has seen it run."""
    if instance is None:
        return started
    match instance.state:
        case InstanceState.RUNNING:
            return False
        case InstanceState.EXITED:
            # A sandbox outlives the process and keeps its address, unless both were killed.
            return instance.exit_code != 0 and not instance.address
        case _:
            return started or instance.started_at is not None
