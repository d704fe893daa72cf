"""Tests disaster recovery: the permanent loss of managers, and then of all hosts.

The tests share one cluster and run in order: a recovery from one of three managers, a backup under
load, and a restore on new hosts. The module creates the fleet and always removes it.
"""

import os
import signal
import subprocess
import time
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from warren.bootstrap import backups
from warren.client.client import Client, connect
from warren.model.services import Secret
from warren.model.volumes import VolumeSpec

from tests.harness import ROOT
from tests.harness.cluster import PASSPHRASE
from tests.harness.commands import changed_hosts
from tests.harness.waiting import wait_until
from tests.harness.web import get
from tests.hosts.recovery.drill import (
    ADDRESSES,
    CLUSTER,
    FLEET,
    HOSTS,
    RequestLoop,
    three_managers,
    write_during,
)


@pytest.fixture(scope="module")
def cluster() -> Iterator[None]:
    with three_managers():
        yield


@pytest.fixture(scope="module")
def archive(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Returns the path of the backup to restore."""
    return tmp_path_factory.mktemp("backups") / "the.backup"


@pytest.fixture
def client(cluster: None) -> Iterator[Client]:
    with connect(context=FLEET) as connected:
        yield connected


def test_a_cluster_recovers_from_losing_two_of_three_managers(client: Client) -> None:
    tasks = {task.id for task in client.get_service("hello").tasks}
    visitor = RequestLoop()
    visitor.start()
    for host in ("m2", "m3"):
        CLUSTER.ssh(host, "systemctl kill -s KILL warren-manager; systemctl stop warren-manager")
        CLUSTER.ssh(host, "rm -rf /var/lib/warren/raft")

    asked = CLUSTER.refusal("recover.yml")
    begin = time.monotonic()
    CLUSTER.play("recover.yml", "-e", "warren_recover_confirm=yes")
    took = time.monotonic() - begin

    visitor.leave()
    assert "To recover from m1, add -e warren_recover_confirm=yes" in asked
    assert (visitor.refused, visitor.answered > 100) == ([], True)
    assert {task.id for task in client.get_service("hello").tasks} == tasks
    assert [view.reachable for view in client.get_cluster().managers] == [True] * 3
    print(f"recovered in {took:.0f} s; {visitor.answered} requests answered, none refused")


def test_a_recovered_cluster_is_left_alone(client: Client) -> None:
    output = CLUSTER.play("recover.yml", "-e", "warren_recover_confirm=yes")

    assert changed_hosts(output) == dict.fromkeys(HOSTS, 0)


def test_a_restore_on_new_hosts_completes_after_two_interrupted_runs(
    client: Client, tmp_path: Path, archive: Path
) -> None:
    client.apply_volume(VolumeSpec(name="data", uid=7), ["uid"])
    acknowledged = write_during(
        lambda: CLUSTER.play("backup.yml", "-e", f"warren_backup_dest={tmp_path}")
    )
    next(tmp_path.glob("*.backup")).rename(archive)
    checked, state = backups.read(archive, Secret(PASSPHRASE))
    made = checked.head.created_at.timestamp()
    before = max(number for number, when in acknowledged if when < made)
    restore = ("restore.yml", "-e", f"warren_restore_archive={archive}")
    refused = CLUSTER.refusal(*restore)
    for host in HOSTS:
        CLUSTER.destroy_host(host)
    CLUSTER.boot(*HOSTS)

    begin = time.monotonic()
    interrupt_playbook(*restore, at="Restore the first manager from the copy")
    interrupt_playbook(*restore, at="Join the cluster")
    CLUSTER.play(*restore)
    took = time.monotonic() - begin

    assert "are already in a cluster that was not restored from this backup" in refused
    assert before <= int(state.services["load"].spec.env["N"]) <= acknowledged[-1][0]
    with connect(context=FLEET) as restored:
        wait_until(lambda: restored.get_service("hello").status.converged, seconds=60)
        assert restored.get_service("load").service.spec == state.services["load"].spec
        assert [view.volume for view in restored.list_volumes()] == [state.volumes["data"]]
        nodes = {view.node.spec.name: view.node for view in restored.list_nodes()}
    for address in ADDRESSES:
        assert get(address).startswith("hello from hello")
    old = {node.spec.name: node for node in state.nodes.values()}
    assert {n.mesh.address for n in nodes.values()} == {n.mesh.address for n in old.values()}
    assert not {node.id for node in nodes.values()} & set(state.nodes)
    for host in HOSTS:
        assert CLUSTER.ssh(host, "ls /var/lib/warren | grep restore.copy || true") == ""
    print(f"restored in {took:.0f} s and three runs, {len(acknowledged)} writes during the backup")

    again = CLUSTER.play(*restore)

    assert changed_hosts(again) == dict.fromkeys(HOSTS, 0)


def interrupt_playbook(name: str, *words: str, at: str) -> None:
    """Runs a playbook and kills it at the task `at`, as the loss of a terminal or host would."""
    command = ["ansible-playbook", "-i", str(CLUSTER.inventory), name, *words]
    process = subprocess.Popen(
        command,
        cwd=ROOT,
        env={**CLUSTER.environment(), "PYTHONUNBUFFERED": "1"},
        stdout=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    assert process.stdout is not None
    seen = any(line.startswith("TASK [") and at in line for line in process.stdout)
    time.sleep(0.3)  # the task is now running on the host
    os.killpg(process.pid, signal.SIGKILL)
    process.communicate()
    assert seen


def test_restoring_a_running_cluster_requires_force_and_does_not_affect_it(
    client: Client, archive: Path
) -> None:
    CLUSTER.boot("m4")
    replace(CLUSTER, managers=("m4",)).write_inventory()
    restore = ("restore.yml", "-e", f"warren_restore_archive={archive}")
    living = client.get_cluster()

    refused = CLUSTER.refusal(*restore)
    CLUSTER.play(*restore, "-e", "warren_restore_force=yes")

    assert f"cluster {FLEET} is still running: a manager responds at {ADDRESSES[0]}" in refused
    with connect(context=FLEET) as beside:
        assert beside.connection.endpoints == (f"{CLUSTER.address('m4')}:7443",)
        assert [m.node.spec.name for m in beside.get_cluster().managers] == ["m4"]
        assert beside.get_cluster().id == living.id
    after = client.get_cluster()
    assert (after.leader, after.term) == (living.leader, living.term)
    assert [m.reachable for m in after.managers] == [True] * 3
    assert len(client.list_nodes()) == 3
