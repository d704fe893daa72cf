"""Adds a task's proxy to its containers, as the first sidecar.

The worker does this to its own copy of the task, so `sidecars.py` starts the proxy before init
containers, restarts it, and stops it last. The sidecar that is added has no privileges, mounts or
image of its own. The node's policy and the choice of a sandbox therefore depend only on what the
user wrote. `view` returns what the container really gets.
"""

from collections.abc import Mapping
from dataclasses import replace
from datetime import timedelta

from warren.model import containers, proxies
from warren.model.checks import HealthCheck
from warren.model.resources import ResourceReservations, Resources
from warren.model.security import Capabilities, Security
from warren.model.sidecars import Sidecar
from warren.model.tasks import Task, TaskState, TaskStatus

_HEALTH = HealthCheck(interval=timedelta(), retries=1)
"""No probe runs this check. The proxy's control loop reports the results, and each one counts."""
_SECURITY = Security(
    read_only=True,
    capabilities=Capabilities(drop=("ALL",), add=("NET_ADMIN", "SETUID", "SETGID", "KILL")),
)
"""NET_ADMIN loads the redirect rules. The others let HAProxy's master process run and signal the
processes that handle traffic, which have a user of their own and no capabilities.
"""


def add(task: Task) -> Task:
    """Returns the task with its proxy as a sidecar, if it has a proxy."""
    template = task.template
    if template.proxy is None:
        return task
    proxy = Sidecar(name=proxies.CONTAINER, image=template.image, health=_HEALTH)
    return replace(task, template=replace(template, sidecars=(proxy, *template.sidecars)))


def view(task: Task, command: tuple[str, ...], env: Mapping[str, str], directory: str) -> Task:
    """Returns the task with the view of its proxy's container, given the result of `add`."""
    template = task.template
    # CPU shares follow reservations, and a busy application must not starve its own proxy.
    reserved = ResourceReservations(cpus=containers.reservations(template).cpus)
    own = replace(
        containers.by_name(template)[proxies.CONTAINER],
        image="",
        command=command,
        env=env,
        user="0:0",
        working_dir=directory,
        security=_SECURITY,
        resources=Resources(reservations=reserved),
        host_pid=False,
        identity=None,
    )
    return replace(task, template=own)


def with_problem(task: Task, status: TaskStatus, problem: str) -> TaskStatus:
    """Returns the status with the reason why a running proxy is not up to date, if there is one.

    The task stays ready, because its proxy still serves the previous configuration.
    """
    if not problem or status.state not in (TaskState.STARTING, TaskState.RUNNING):
        return status
    message = f"{task.name}/{proxies.CONTAINER}: {problem}"
    if status.message:
        return replace(status, message=f"{status.message}; {message}")
    return replace(status, message=message, last_log="")
