"""Tests that the running cluster moves to etcd and back without a restart."""

from collections.abc import Callable
from datetime import timedelta
from pathlib import Path
from subprocess import CompletedProcess

from warren.client.client import Client
from warren.model.nodes import NodeRole
from warren.model.stores import StoreEngine

from tests.harness.shared import on_host
from tests.harness.waiting import wait_until
from tests.harness.web import get
from tests.hosts.support.tasks import wait_connected

MANAGERS = ("m1", "m2", "m3")
ETCD_HOST = "w2"
"""One member keeps the test short. tests/hosts/etcd tests several."""


def test_the_cluster_moves_to_etcd_and_back_while_its_tasks_run(
    client: Client,
    playbook: Callable[..., CompletedProcess[str]],
    addresses: dict[str, str],
    tmp_path: Path,
) -> None:
    inventory = tmp_path / "etcd.yml"
    inventory.write_text(f"warren_etcd: {{hosts: {ETCD_HOST}}}")

    def play(*arguments: str) -> str:
        played = playbook("-i", str(inventory), *arguments)
        assert played.returncode == 0, played.stdout[-5000:] + played.stderr
        return played.stdout

    before = processes(client)

    checked = play("move-store.yml", "-e", "warren_store=etcd", "--check", "--diff")
    assert "the cluster would move from raft to etcd" in checked
    assert (client.get_store().engine, etcd_files()) == (StoreEngine.RAFT, "")

    try:
        play("move-store.yml", "-e", "warren_store=etcd")
        # This is one manager's view, and a follower can switch after the leader has responded.
        wait_until(lambda: client.get_store().engine is StoreEngine.ETCD, seconds=20)
        token = client.create_join_token(NodeRole.WORKER, timedelta(hours=1))
    finally:
        play("move-store.yml", "-e", "warren_store=raft")
        play("etcd.yml", "-e", f"etcd_remove={ETCD_HOST}")

    wait_until(lambda: client.get_store().engine is StoreEngine.RAFT, seconds=20)
    assert etcd_files() == ""
    assert client.delete_join_token(token.id)
    wait_connected(client, "hello")
    assert processes(client) == before
    assert get(addresses["w1"])


def processes(client: Client) -> tuple[object, ...]:
    """Returns values that change if a manager or a task of `hello` restarts."""
    tasks = client.get_service("hello").tasks
    return (
        {task.id: (task.status.state, task.status.since) for task in tasks if task.wanted},
        [on_host(host, "systemctl show -p MainPID warren-manager") for host in MANAGERS],
    )


def etcd_files() -> str:
    command = "find /etc/warren /opt /var/lib -maxdepth 1 -name '*etcd*'"
    return "".join(on_host(host, command) for host in (*MANAGERS, ETCD_HOST))
