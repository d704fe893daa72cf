"""Tests the drivers with the capabilities and the sandbox of their daemon's unit.

The host has no D-Bus. Other tests of drivers run as root, without any of these restrictions.
"""

import socket

import pytest

from tests.harness.cluster import Cluster
from tests.harness.waiting import wait_until
from tests.hosts.units import journal
from tests.hosts.vm import guest_tests, services

pytestmark = pytest.mark.fleet

GATEWAY_PORT = 442
# These need no namespaces or containers of their own, which the units could not create.
TESTS = {
    "warren-worker": (
        "tests/hosts/units/guest/worker_unit.py",
        "tests/unit/drivers",
        # These call the programs of transient units in their own process.
        "--ignore=tests/unit/drivers/volumes/moving",
        "--ignore=tests/unit/drivers/volumes/test_directory_moves.py",
        # Only managers use these. The suites identity_providers and notifications run them there.
        "--ignore=tests/unit/drivers/test_oidc_client.py",
        "--ignore=tests/unit/drivers/test_notification_sender.py",
        # Hosts have no Hypothesis.
        "--ignore=tests/unit/drivers/balancer/test_balancer_plan.py",
        "--ignore=tests/unit/drivers/wireguard/test_mesh_peers.py",
        "tests/unit/worker/tasks/test_saving_at_reset.py",
        "tests/unit/worker/tasks/test_worker_volume_transfers.py",
        "tests/contract/drivers/test_host_mounts.py",
        "tests/contract/drivers/test_task_files.py",
    ),
    "warren-manager": (
        "tests/unit/store/test_audit_file.py",
        "tests/contract/drivers/test_webhook_sender.py",
    ),
}
OVERRIDE = """\
[Service]
Type=oneshot
Restart=no
TimeoutStartSec=20min
ExecStart=
ExecStart=/bin/sh -c '{command}'
"""


@pytest.fixture(scope="module")
def cluster():
    cluster = Cluster(
        name="units",
        managers=("m1",),
        variables={"warren_gateway_port": GATEWAY_PORT, "warren_ingress": True},
        debian_only=True,
    )
    with cluster.bare():
        cluster.ssh("m1", "systemctl mask --now dbus.socket dbus.service")
        cluster.install()
        yield cluster


def run_in_unit(cluster, unit, command):
    """Runs a command in a copy of the installed unit, and returns its exit code and output."""
    copy = f"/run/systemd/system/test-{unit}.service"
    override = OVERRIDE.format(command=f"{command} > /run/warren/{unit}.log 2>&1")
    script = (
        f"systemctl cat {unit} > {copy} && cat >> {copy} && systemctl daemon-reload &&"
        f"systemctl start test-{unit}; code=$?; cat /run/warren/{unit}.log; exit $code"
    )
    return cluster.attempt(*cluster.ssh_command("m1", script), stdin=override)


@pytest.mark.parametrize("unit", TESTS)
def test_the_drivers_pass_their_tests_in_the_unit(cluster, unit):
    guest_tests.copy_tests(cluster.root("m1") / guest_tests.GUEST_DIRECTORY)
    # Transient units cannot see the unit's private /tmp.
    options = f"-p no:cacheprovider --import-mode=importlib --basetemp=/var/lib/warren/{unit}"

    done = run_in_unit(cluster, unit, f"{guest_tests.PYTEST} {options} {' '.join(TESTS[unit])}")

    assert done.returncode == 0, done.stdout


def test_the_manager_listens_on_a_privileged_port(cluster):
    socket.create_connection((cluster.address("m1"), GATEWAY_PORT), timeout=10).close()


def test_a_node_at_work_logs_no_fallback(cluster):
    cluster.deploy(
        services.with_mounts(cluster, "web", "m1", routes=[{"host": "web.example", "tls": "off"}])
    )

    assert cluster.in_task("web", services.LIST_MOUNTS) == services.MOUNTS_LISTED
    wait_until(lambda: "hello" in services.get(cluster, "m1", 80, site="web.example"), seconds=60)
    cluster.warren("top")
    assert journal.lines(cluster, "m1", "using layout") == ["using layout ranges"]
    assert journal.fallbacks_of(cluster, "m1") == []
