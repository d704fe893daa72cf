"""Runs PostgreSQL on a Ceph volume while its node fails. The tests share one database."""

import secrets
import subprocess
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime, timedelta

import pytest
from warren.model.nodes import NodeState

from tests.harness.waiting import wait_for
from tests.hosts.support import ceph
from tests.hosts.support.ceph import CLUSTER, NODES, STORAGE
from tests.hosts.vm.services import sql

pytestmark = [pytest.mark.fleet, pytest.mark.usefixtures("database")]

SERVER = "pgrep --oldest --exact postgres"


@pytest.fixture(scope="module")
def database(cluster):
    settings = ("--option", "size=256MiB", "--uid", "70", "--gid", "70", "--mode", "0700")
    cluster.warren("volume", "create", "pg-data", "--driver", "ceph", *settings)
    health = {"interval": "10s", "timeout": "30s", "start_period": "10m"}
    cluster.deploy(
        {
            "name": "pg",
            "image": f"{cluster.registry}/postgres:1",
            "mounts": [{"source": "pg-data", "target": "/data"}],
            "health": {"exec": {"command": ["pg_isready", "-q"]}, **health},
            "placement": {"constraints": [f"node.name in {', '.join(NODES)}"]},
        }
    )
    sql(cluster, "CREATE TABLE IF NOT EXISTS t (r text PRIMARY KEY)")


def newest_task():
    """Returns the newest task of the database, and its node."""
    with CLUSTER.client() as client:
        view = client.get_service("pg")
    return max(zip(view.tasks, view.node_names, strict=True), key=lambda pair: pair[0].created_at)


def nodes():
    """Returns the node of the database and the other one, once both are ready."""
    with CLUSTER.client() as client:
        wait_for(
            client.list_nodes,
            lambda views: all(v.node.status.state is NodeState.READY for v in views),
        )
    _, node = wait_for(newest_task, lambda pair: pair[0].ready)
    return node, next(name for name in NODES if name != node)


def wait_ready_on(node):
    wait_for(newest_task, lambda pair: pair[0].ready and pair[1] == node)


def mapped(node):
    return CLUSTER.ssh(node, "ls /sys/bus/rbd/devices").split()


def lost_rows(*writers):
    stored = set(sql(CLUSTER, "SELECT r FROM t").split())
    return [row for writer in writers for row in writer.acknowledged() if row not in stored]


class Writer:
    """Inserts rows through a node's own PostgreSQL. It uses ssh, which no partition affects."""

    def __init__(self, node, output):
        tag = secrets.token_hex(4)
        insert = f"INSERT INTO t SELECT '{tag}-%g' FROM pg_sleep(0.2) RETURNING r;"
        psql = "/usr/lib/postgresql/*/bin/psql -XAtq -v ON_ERROR_STOP=1 -h /tmp -U postgres"
        script = f"seq -f \"{insert}\" 10000 | nsenter -t $({SERVER}) -m -p sh -c '{psql}'"
        self._output = output
        with output.open("w") as file:
            command = CLUSTER.ssh_command(node, script)
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file)

    def acknowledged(self):
        return self._output.read_text().split("\n")[:-1]

    def wait_more(self):
        count = len(self.acknowledged())
        wait_for(lambda: len(self.acknowledged()), lambda now: now >= count + 20)


@pytest.fixture
def writing(tmp_path):
    @contextmanager
    def start(node):
        writer = Writer(node, tmp_path / node)
        with writer.process:
            try:
                writer.wait_more()
                yield writer
            finally:
                writer.process.kill()

    return start


def test_the_database_moves_after_a_power_cut_with_every_acknowledged_write(writing):
    old, new = nodes()

    with writing(old) as writer:
        CLUSTER.fleet("kill", old)
        wait_ready_on(new)
    CLUSTER.fleet("start", old)

    assert lost_rows(writer) == []
    assert nodes() == (new, old)
    assert mapped(old) == []


def test_a_node_without_managers_stays_the_only_writer_until_it_returns(writing):
    old, new = nodes()

    with writing(old) as writer:
        with ceph.partition(old, "m1"):
            wait_for(newest_task, lambda pair: f"it is in use on {old}," in pair[0].status.message)
            writer.wait_more()
            on_new_node = mapped(new), CLUSTER.ssh(new, f"{SERVER} || true")
        wait_ready_on(new)

    assert on_new_node == ([], "")
    assert lost_rows(writer) == []
    assert mapped(old) == []


def test_a_node_that_was_cut_off_from_everything_cannot_write_when_it_returns(writing):
    old, new = nodes()

    with writing(old) as stale, ExitStack() as stack, ceph.partition(old, "m1"):
        with ceph.partition(old, STORAGE):
            wait_ready_on(new)
            before = stale.acknowledged()
            current = stack.enter_context(writing(new))
            assert stale.process.poll() is None
        wait_for(stale.process.poll, lambda code: code is not None)
        current.wait_more()
    wait_for(lambda: mapped(old), lambda devices: not devices)

    assert stale.acknowledged() == before
    assert lost_rows(stale, current) == []
    entries = CLUSTER.ssh(STORAGE, "ceph osd blocklist ls").splitlines()
    ends = [line.split()[1] for line in entries if line.startswith(f"{CLUSTER.address(old)}:")]
    assert datetime.fromisoformat(max(ends)) > datetime.now(UTC) + timedelta(days=3000)


def test_a_drain_moves_the_database_without_fencing():
    old, new = nodes()
    rows, blocklist = sql(CLUSTER, "SELECT count(*) FROM t"), "ceph osd blocklist ls | sort"
    fenced = CLUSTER.ssh(STORAGE, blocklist)

    CLUSTER.warren("node", "drain", old)
    wait_ready_on(new)
    CLUSTER.warren("node", "update", old, "--availability", "active")

    assert sql(CLUSTER, "SELECT count(*) FROM t") == rows
    assert CLUSTER.ssh(STORAGE, blocklist) == fenced


def test_the_volume_grows_while_the_database_runs():
    task, _ = newest_task()

    CLUSTER.warren("volume", "resize", "pg-data", "512MiB")
    wait_for(
        lambda: CLUSTER.warren_json("volume", "inspect", "pg-data"),
        lambda v: v["capacity"] == 2**29,
    )

    assert newest_task()[0].status == task.status


def test_a_shared_volume_is_rejected():
    create = ("volume", "create", "both", "--driver", "ceph", "--option", "size=8MiB", "--shared")

    assert "on one node at a time" in CLUSTER.warren(*create, succeeds=False)


def test_the_file_system_is_intact_and_goes_with_its_volume():
    node, _ = nodes()
    (image,) = (name for name in ceph.images() if name.startswith("pg-data."))
    CLUSTER.warren("service", "rm", "pg")
    wait_for(lambda: mapped(node), lambda devices: not devices)

    check = f"rbd export --no-progress warren/{image} /root/image && e2fsck -fn /root/image"
    CLUSTER.ssh(STORAGE, f"{check} && rm /root/image")
    CLUSTER.warren("volume", "rm", "pg-data")

    assert image not in wait_for(ceph.images, lambda images: image not in images)
