"""Has the slower tests of the Debian 13 VM, whose quick ones are in tests/hosts/vm."""

import pytest

from tests.harness.commands import run
from tests.hosts.vm import services

pytestmark = pytest.mark.fleet


@pytest.fixture(scope="module")
def cluster():
    with services.with_vm_worker("vm-installed").installed() as cluster:
        yield cluster


def test_postgresql_signals_its_own_processes(cluster):
    run("tests/harness/images/postgres/build.sh", cluster.registry)
    cluster.deploy(services.postgres(cluster, "w1"))
    statements = ("CREATE TABLE t AS SELECT 42", "CHECKPOINT", "TABLE t")

    assert services.sql(cluster, *statements) == "42"
    assert services.apparmor_denials(cluster, "w1") == []


def test_preflight_accepts_the_port_of_the_running_mesh(cluster):
    """No process holds the socket of kernel WireGuard."""
    output = cluster.play("site.yml", "--limit", "w1", "--tags", "preflight")

    assert " failed=0 " in output.rpartition("PLAY RECAP")[2]
