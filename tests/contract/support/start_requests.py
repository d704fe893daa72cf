"""Builds start requests with defaults, so that a test specifies only what matters to it."""

from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from warren.drivers.runtime.protocols import StartRequest
from warren.model.services import TaskTemplate
from warren.model.tasks import Task, TaskState, TaskStatus

from tests.contract.support.images import BUSYBOX

_NOW = datetime(2026, 1, 1, tzinfo=UTC)

# The commands that wait for a signal print "ready" once they can handle it.
SLEEPS = ("sh", "-c", "trap 'exit 143' TERM; echo ready; sleep 3600 & wait")
IGNORES_SIGTERM = ("sh", "-c", "trap '' TERM; echo ready; while :; do sleep 3600; done")
TAKES_USR1 = ("sh", "-c", "trap 'exit 7' USR1; echo ready; sleep 3600 & wait")
TAKES_RTMIN_16 = ("sh", "-c", "trap 'exit 9' 50; echo ready; sleep 3600 & wait")
FAILS = ("sh", "-c", "exit 3")
PRINTS = ("sh", "-c", "echo one; echo two; exit 0")


def a_start_request(
    log_dir: Path,
    *,
    task: str = "web-1-aaaaa",
    attempt: int = 0,
    sandbox_id: str = "",
    dns_name: str = "",
    **template: Any,
) -> StartRequest:
    """Returns a start request for the task `<service>-<slot>-<random>`, which sleeps by default."""
    service, slot, _ = task.rsplit("-", 2)
    template.setdefault("image", BUSYBOX)
    template.setdefault("command", SLEEPS)
    return StartRequest(
        task=Task(
            id=task,
            service=service,
            slot=int(slot),
            revision=1,
            template=TaskTemplate(**template),
            created_at=_NOW,
            status=TaskStatus(state=TaskState.ASSIGNED, since=_NOW),
        ),
        attempt=attempt,
        sandbox_id=sandbox_id,
        dns_name=dns_name,
        node_name="n1",
        log_path=log_dir / task / f"{attempt}.log",
    )
