"""Tests the cluster that site.yml created from bare hosts."""

import json
from collections.abc import Callable

from testinfra.host import Host
from warren.client.client import Client
from warren.model.nodes import NodeState

from tests.harness.waiting import wait_until

MANAGERS = {"m1", "m2", "m3"}


def test_every_node_is_ready_and_three_managers_agree(client: Client) -> None:
    cluster = client.get_cluster()
    nodes = {view.node.spec.name: view.node.status.state for view in client.list_nodes()}

    assert nodes == dict.fromkeys(["m1", "m2", "m3", "w1"], NodeState.READY)
    assert {view.node.spec.name for view in cluster.managers if view.reachable} == MANAGERS
    assert cluster.leader in MANAGERS


def test_units_run_where_they_should(host: Host) -> None:
    name = host.check_output("hostname")

    assert host.service("warren-worker").is_running
    assert host.service("warren-worker").is_enabled
    assert host.service("warren-manager").is_running == (name in MANAGERS)


def test_private_keys_are_readable_by_root_alone(host: Host) -> None:
    for path in ("/var/lib/warren/mesh.key", "/var/lib/warren/pki/node.key"):
        file = host.file(path)

        assert (file.user, file.mode) == ("root", 0o600)


def test_every_node_reaches_every_other_inside_the_mesh(client: Client, host: Host) -> None:
    for view in client.list_nodes():
        result = host.run(f"ping -c 1 -W 2 {view.node.mesh.address}")

        assert result.rc == 0, f"{view.node.spec.name}: {result.stdout}"


def test_no_keepalives_are_sent_without_nat(host: Host) -> None:
    def intervals() -> set[str]:
        return set(host.check_output("wg show warren0 persistent-keepalive").split()[1::2])

    wait_until(lambda: intervals() == {"off"}, seconds=60)


def test_the_kernel_limits_are_left_to_the_machine_in_a_container(host: Host) -> None:
    started = host.check_output("systemctl show --property ExecStartPre warren-worker")

    assert "/etc/warren/kernel-limits.sh" in started
    assert "status=0" in started
    assert not host.file("/run/warren/raised-limits").exists


def test_a_manager_may_open_a_connection_for_every_node_of_a_large_cluster(
    fleet: Callable[..., str],
) -> None:
    limit = fleet("ssh", "m1", "systemctl show --value --property LimitNOFILE warren-manager")

    assert int(limit) >= 10_000


def test_the_command_line_serves_root_on_a_manager_through_the_socket(
    fleet: Callable[..., str],
) -> None:
    nodes = json.loads(fleet("ssh", "m2", "warren", "-o", "json", "node", "ls"))

    assert sorted(node["name"] for node in nodes) == ["m1", "m2", "m3", "w1"]
