"""Provides helpers for single-task services that have a volume."""

from datetime import timedelta

from warren.client.client import Client
from warren.client.waits import wait_service, wait_service_gone
from warren.model.services import MountSpec, ServiceSpec
from warren.model.tasks import TaskState

from tests.harness.shared import REGISTRY
from tests.harness.waiting import wait_until
from tests.hosts.support.tasks import run_in_task

IMAGE = f"{REGISTRY}/hello:1"
MINUTE = timedelta(minutes=1)
FIELDS = ("name", "image", "mounts", "env", "replicas", "shm_size")
LOG_LIFECYCLE = (
    *("busybox", "sh", "-c"),
    'trap "echo end \\$ME >> /data/log; exit 0" TERM; echo begin $ME >> /data/log; '
    "while true; do busybox sleep 0.1; done",
)
"""A command that logs its start and its exit in the volume."""


def remove_service(client: Client, name: str) -> None:
    if any(view.service.spec.name == name for view in client.list_services()):
        client.delete_service(name)
        wait_service_gone(client, name, timeout=MINUTE)


def a_spec(name: str, *more: MountSpec, **values: object) -> ServiceSpec:
    mounts = (MountSpec(source=name, target="/data"), *more)
    return ServiceSpec(name=name, image=IMAGE, mounts=mounts, **values)  # type: ignore[arg-type]


def deploy(client: Client, spec: ServiceSpec) -> None:
    client.apply_service(spec, FIELDS)
    wait_service(client, spec.name, timeout=MINUTE)


def lifecycle_log(client: Client, name: str) -> list[str]:
    """Returns the log that `LOG_LIFECYCLE` wrote, once the current task has logged its start."""
    last = "busybox tail -n 1 /data/log"
    wait_until(lambda: run_in_task(client, name, last).startswith("begin"), seconds=10)
    return run_in_task(client, name, "busybox cat /data/log").splitlines()


def node_of(client: Client, name: str) -> str:
    return client.get_service(name).node_names[0]


def running(client: Client, name: str) -> list[str]:
    view = client.get_service(name)
    return [task.name for task in view.tasks if not task.status.state.terminal]


def messages(client: Client, name: str) -> list[str]:
    view = client.get_service(name)
    return [task.status.message for task in view.tasks if task.status.state is TaskState.PENDING]
