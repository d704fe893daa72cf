"""Runs commands in the tasks of a cluster."""

from datetime import timedelta

from warren.client.client import Client
from warren.model.errors import Unavailable

from tests.harness.shared import on_host
from tests.harness.waiting import wait_until


def run_in_task(client: Client, service: str, command: str) -> str:
    """Runs a shell command in the service's first task and returns its output."""
    words = ("busybox", "sh", "-c", command)
    done = client.execute(f"{service}.1", words, timeout=timedelta(seconds=10))
    return done.stdout.decode().strip()


def wait_connected(client: Client, service: str) -> None:
    """Waits until commands can run in the service's first task.

    After a restart, the task's worker must first find the leader.
    """

    def is_connected() -> bool:
        try:
            run_in_task(client, service, "true")
        except Unavailable:
            return False
        return True

    wait_until(is_connected, seconds=30)


def restart_worker(client: Client, service: str) -> None:
    """Restarts the worker of the service's first task, and waits until it has reconnected."""
    node = client.get_service(service).node_names[0]
    on_host(node, "systemctl restart warren-worker")
    wait_connected(client, service)
