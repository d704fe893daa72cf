"""Upgrades, removes and replaces managers while clients write, read and verify every response.

The tests share one cluster and run in order: an upgrade of all hosts, the return of a removed
manager, and the replacement of a lost manager by a host with the same name.
"""

import json
import re
import shutil
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
import warren
from warren.client.client import Client, connect
from warren.client.connection import ConnectionOptions, resolve

from tests.bench.figures import offer
from tests.faults.chaos import checks, figures
from tests.faults.chaos.registers import Registers
from tests.harness import ROOT
from tests.harness.commands import run
from tests.harness.waiting import wait_until
from tests.hosts.recovery.drill import (
    CLUSTER,
    FLEET,
    HOSTS,
    three_managers,
    wait_managers,
)

NEW_VERSION = f"{warren.__version__}.post1"


@pytest.fixture(scope="module")
def cluster() -> Iterator[None]:
    with three_managers():
        yield


@pytest.fixture
def client(cluster: None) -> Iterator[Client]:
    with connect(context=FLEET) as connected:
        yield connected


@contextmanager
def checked_clients() -> Iterator[Registers]:
    """Runs nine clients, then checks that each register is linearizable and no write was lost."""
    connection = resolve(ConnectionOptions(context=FLEET))
    registers = Registers(connection)
    registers.start()
    try:
        wait_until(lambda: len(registers.history) > 50, seconds=20)
        yield registers
    finally:
        registers.stop()
    assert checks.failures(registers, connection) == []


def longest_wait(registers: Registers, begin: float) -> float:
    """Returns the longest time without an acknowledged write, in seconds."""
    accepted = figures.accepted(registers.answered_since(begin))
    return figures.longest_gap(begin, accepted, accepted[-1])


def test_an_upgrade_transfers_leadership_once_and_loses_no_write(
    client: Client, tmp_path: Path
) -> None:
    # The later tests keep this bundle. With the old one, site.yml would restart every manager.
    CLUSTER.set_variables({"warren_bundle": str(newer_bundle(tmp_path))})
    tasks = {task.id for task in client.get_service("hello").tasks}
    before = wait_managers(client, *HOSTS)

    with checked_clients() as registers:
        begin = time.monotonic()
        CLUSTER.play("site.yml")
        gap = longest_wait(registers, begin)

    after = wait_managers(client, *HOSTS)
    assert version_on_hosts() == dict.fromkeys(HOSTS, NEW_VERSION)
    started = sorted(HOSTS, key=lambda host: active_since(host))
    assert started[-1] == before.leader
    assert after.term == before.term + 1
    now = client.get_service("hello").tasks
    assert {task.id for task in now} == tasks, [task.status.message for task in now]
    assert set(registers.errors) <= {"Conflict"}, "two clients wrote one register at once"
    print(f"upgraded in order {started}, at most {gap:.2f} s without a write")
    offer("upgrade of all managers", gap)
    assert gap < 1.0


def newer_bundle(directory: Path) -> Path:
    """Builds a bundle from the same sources with a higher version number."""
    shutil.copytree(ROOT / "agent", directory / "agent", ignore=shutil.ignore_patterns("build"))
    for name in ("pyproject.toml", "warren/__init__.py"):
        file = directory / "agent" / name
        file.write_text(re.sub(r'(version__? = )"[^"]+"', rf'\1"{NEW_VERSION}"', file.read_text()))
    where = {
        "warren_bundle_dir": f"{directory}/bundle",
        "warren_bundle_agent": f"{directory}/agent",
    }
    CLUSTER.play("bundle.yml", "-e", json.dumps(where))
    return directory / "bundle"


def version_on_hosts() -> dict[str, str]:
    """Returns the version that each running manager reports."""
    versions = {}
    for host in HOSTS:
        said = CLUSTER.ssh(
            host, 'warren cluster info --stale -o json | grep -o \'"warren": *"[^"]*\''
        )
        versions[host] = said.strip().rsplit('"', 1)[1]
    return versions


def active_since(host: str) -> int:
    """Returns the manager's start time in microseconds, on the monotonic clock that all hosts
    share.
    """
    show = "systemctl show -p ActiveEnterTimestampMonotonic --value warren-manager"
    return int(CLUSTER.ssh(host, show))


def test_a_removed_manager_cannot_rejoin_or_disrupt_the_cluster(client: Client) -> None:
    leader = wait_managers(client, *HOSTS).leader
    removed = next(host for host in HOSTS if host != leader)
    rest = [host for host in HOSTS if host != removed]
    CLUSTER.fleet("kill", removed)
    wait_until(lambda: unreachable(client) == [removed], seconds=30)
    client.delete_node(removed, force=True)
    before = wait_managers(client, *rest)

    with checked_clients() as registers:
        begin = time.monotonic()
        CLUSTER.fleet("start", removed)
        wait_until(lambda: "was removed" in manager_log(removed), seconds=30)
        refused = CLUSTER.refusal("site.yml")
        gap = longest_wait(registers, begin)

    after = wait_managers(client, *rest)
    assert (after.leader, after.term) == (before.leader, before.term)
    assert set(registers.errors) <= {"Conflict"}
    assert (f"{removed} was removed from cluster {FLEET} but still has its old state") in refused
    print(f"a removed manager came back: at most {gap:.2f} s without a write")

    CLUSTER.play("reset.yml", "--limit", removed, "-e", "warren_reset_confirm=yes")
    CLUSTER.play("site.yml")

    wait_managers(client, *HOSTS)


def unreachable(client: Client) -> list[str]:
    return [m.node.spec.name for m in client.get_cluster().managers if not m.reachable]


def manager_log(host: str) -> str:
    return CLUSTER.ssh(host, "journalctl -b -u warren-manager --no-pager -o cat")


@pytest.mark.parametrize("of", ["a follower", "the leader"])
def test_a_dead_manager_is_replaced_by_a_host_of_the_same_name(client: Client, of: str) -> None:
    before = wait_managers(client, *HOSTS)
    followers = [host for host in HOSTS if host != before.leader]
    dead = before.leader if of == "the leader" else followers[0]
    old_id = client.get_node(dead).node.id

    with checked_clients():
        CLUSTER.destroy_host(dead)
        wait_until(lambda: unreachable(client) == [dead], seconds=30)
        run("warren", "node", "rm", dead, "--force", "--context", FLEET)
        CLUSTER.boot(dead)
        CLUSTER.play("site.yml")

    after = wait_managers(client, *HOSTS)
    assert client.get_node(dead).node.id != old_id
    assert len(after.managers) == len(HOSTS)
    wait_until(lambda: client.get_service("hello").status.converged, seconds=60)
