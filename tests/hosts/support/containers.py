"""Inspects containers on fleet hosts through containerd, independently of the cluster state."""

from collections.abc import Callable

from warren.model.tasks import Task

Fleet = Callable[..., str]
SPECIFICATIONS = "/run/containerd/io.containerd.runtime.v2.task/k8s.io/*/config.json"


def containers_of(fleet: Fleet, task: Task, node: str) -> list[str]:
    """Returns the IDs of the task's containers."""
    wanted = f'labels."warren.task"=={task.id},labels."io.cri-containerd.kind"==container'
    return fleet("ssh", node, f"ctr -n k8s.io containers ls -q '{wanted}'").split()


def running_containers(fleet: Fleet, node: str) -> list[str]:
    """Returns one line per container or sandbox. Each includes the PID, so a restart changes it.

    Empty reserve sandboxes are omitted, because they are created and removed at any time.
    """
    rows, empty = _look(fleet, node)
    return sorted(" ".join(row) for row in rows if row[0] not in empty)


def empty_sandboxes(fleet: Fleet, node: str) -> set[str]:
    """Returns the IDs of the reserve sandboxes in which no container runs."""
    return _look(fleet, node)[1]


def _look(fleet: Fleet, node: str) -> tuple[list[list[str]], set[str]]:
    """Returns the runtime's process table and the empty sandboxes.

    The table is read first, because a sandbox exists as a container before it has a process.
    """
    commands = (
        "ctr -n k8s.io tasks ls | tail -n +2",
        'ctr -n k8s.io containers ls -q \'labels."warren.reserve"==true,'
        'labels."io.cri-containerd.kind"==sandbox\'',
        f'grep -sl \'container-type": *"container"\' {SPECIFICATIONS}'
        " | xargs -r grep -sho 'sandbox-id\": *\"[0-9a-f]*' || true",
    )
    table, of_reserve, used = fleet("ssh", node, "; echo ==; ".join(commands)).split("==")
    rows = [line.split() for line in table.splitlines() if line.strip()]
    return rows, {sandbox for sandbox in of_reserve.split() if sandbox not in used}


def is_running(fleet: Fleet, node: str, container: str) -> bool:
    """Returns True if the container's process is running."""
    rows = (line.split() for line in running_containers(fleet, node))
    return any(row[0] == container and row[2:] == ["RUNNING"] for row in rows if row)
