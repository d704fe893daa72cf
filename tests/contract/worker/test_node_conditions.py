"""A real worker whose state is on a small tmpfs reports to a real manager process."""

from collections.abc import Iterator
from contextlib import ExitStack
from datetime import timedelta
from pathlib import Path

import pytest
from warren.client import Client
from warren.client.readiness import node_readiness
from warren.core.cluster import conditions
from warren.model.errors import WaitFailed
from warren.model.nodes import NodeRole, NodeSpec
from warren.model.services import ServiceSpec

from tests.contract.manager.test_managers_full_disk import full_disks
from tests.contract.support import namespaces
from tests.contract.support.manager_processes import Host, form_cluster, hosts, wait_until
from tests.contract.support.worker_threads import a_worker


@pytest.fixture
def cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[tuple[Client, Host]]:
    """Provides a client and the only worker, which checks its disk often and reports without
    delay.
    """
    monkeypatch.setattr("warren.worker.disk_check.INTERVAL_SECONDS", 0.05)
    monkeypatch.setattr(conditions, "DELAYS", dict.fromkeys(conditions.DELAYS, timedelta()))
    with ExitStack() as stack:
        (manager,) = stack.enter_context(hosts(tmp_path, 1))
        manager.node = NodeSpec(name=manager.name, roles=(NodeRole.MANAGER,))
        worker = Host(tmp_path, 2)
        worker.config.state_dir.mkdir()
        namespaces.run(f"mount -t tmpfs -o size=2M,mode=700 tmpfs {worker.config.state_dir}")
        stack.callback(namespaces.run, f"umount --lazy {worker.config.state_dir}")
        stack.enter_context(a_worker(worker, form_cluster([manager])))
        yield stack.enter_context(manager.client()), worker


def test_a_worker_reports_its_own_full_disk_and_gets_tasks_after_it_has_room(
    cluster: tuple[Client, Host],
) -> None:
    client, worker = cluster
    node_readiness.wait_ready(client, worker.name, timeout=timedelta(minutes=1), conditions=True)

    def messages() -> str:
        return " ".join(task.status.message for task in client.get_service("db").tasks)

    with full_disks(worker):
        wait_until(
            lambda: any(each.message for each in client.get_node(worker.name).node.conditions),
            "the worker reports its disk",
        )
        client.apply_service(ServiceSpec(name="db", image="db:1"), ["image"])
        wait_until(lambda: "1 has a full or failing disk" in messages(), "the task says why")
        with pytest.raises(WaitFailed, match=f"disk is failing: .* {worker.config.state_dir} is"):
            node_readiness.wait_ready(client, worker.name, timeout=timedelta(), conditions=True)

    wait_until(lambda: client.get_service("db").status.running == 1, "the task runs")
