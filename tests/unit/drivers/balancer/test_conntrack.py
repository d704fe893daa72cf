"""Tests the detection of stale conntrack flows and of ports that a process holds."""

from dataclasses import replace
from pathlib import Path

import pytest
from warren.drivers.balancer.conntrack import (
    Flow,
    dangling_connections,
    direct_connections,
    selectors,
    stale_flows,
)
from warren.drivers.balancer.listeners import Listeners
from warren.drivers.balancer.plan import ANY_PORT, Frontend
from warren.drivers.balancer.protocols import BalancerConfig
from warren.model.services import Protocol

CONFIG = BalancerConfig(
    node_id="n1",
    vip_network="10.92.0.0/16",
    task_network="10.88.0.0/14",
    mesh_interface="warren0",
    gateway="10.88.1.1",
)
NODE, TASK, GONE = "192.0.2.1", "10.88.1.2", "10.88.2.2"
ENDPOINTS = {
    Frontend("10.92.0.1", Protocol.UDP, 53): {(TASK, 5353)},
    Frontend("", Protocol.UDP, 53): {(TASK, 5353)},
    Frontend("10.92.0.2", Protocol.UDP, 53): set[tuple[str, int]](),
    Frontend("10.92.0.3", Protocol.UDP, ANY_PORT): {(TASK, ANY_PORT)},
}


@pytest.mark.parametrize(
    ("flow", "expected"),
    [
        (Flow("10.92.0.1", 53, TASK, 5353), False),
        (Flow("10.92.0.1", 53, GONE, 5353), True),
        (Flow("10.92.0.1", 53, TASK, 5354), True),  # The target port has changed.
        (Flow("10.92.0.2", 53, TASK, 5353), True),  # The service has no endpoints.
        (Flow("10.92.0.9", 53, TASK, 5353), True),  # The service was removed.
        (Flow("10.92.0.3", 7, TASK, 7), False),  # All ports of the address go to the task.
        (Flow("10.92.0.3", 7, GONE, 7), True),
        (Flow("10.92.0.3", 53, TASK, 5353), True),  # The port used to have another target.
        (Flow(NODE, 53, TASK, 5353), False),
        (Flow(NODE, 53, GONE, 5353), True),
        (Flow(NODE, 53, NODE, 53), True),  # The flow predates the published port.
        (Flow(NODE, 54, TASK, 5353), True),  # The port is no longer published.
        (Flow(NODE, 54, NODE, 54), False),  # The server runs on the host itself.
        (Flow(NODE, 54, "172.17.0.2", 54), False),  # Another program translated the flow.
        (Flow("192.0.2.9", 53, "192.0.2.9", 53), False),  # The destination is another host.
    ],
)
def test_finds_stale_flows(flow: Flow, expected: bool) -> None:
    assert (flow in stale_flows([flow], CONFIG, ENDPOINTS, {NODE, "10.88.1.1"})) is expected


@pytest.mark.parametrize(
    ("flow", "expected"),
    [
        (Flow("10.92.0.1", 80, TASK, 8080), False),
        (Flow("10.92.0.1", 80, GONE, 8080), True),
        (Flow(NODE, 80, TASK, 8080), False),
        (Flow(NODE, 80, GONE, 8080), True),
        (Flow(NODE, 22, NODE, 22), False),  # The server runs on the host itself.
        (Flow(NODE, 80, "172.17.0.2", 80), False),  # Another program translated the flow.
        (Flow(GONE, 8080, GONE, 8080), False),  # The flow goes directly to the task.
        (Flow("192.0.2.9", 80, "192.0.2.9", 80), False),  # The destination is another host.
    ],
)
def test_finds_connections_to_removed_tasks(flow: Flow, expected: bool) -> None:
    found = dangling_connections([flow], CONFIG, {TASK}.__contains__, {NODE, "10.88.1.1"})

    assert (flow in found) is expected


@pytest.mark.parametrize(
    ("address", "expected"),
    [
        (GONE, True),
        (TASK, False),
        ("10.88.1.1", False),  # The host's own address in the task network
        ("10.86.0.2", True),  # A node that has lost its host-network task
        ("10.86.0.3", False),
        ("192.0.2.7", False),
    ],
)
def test_finds_connections_to_the_own_address_of_a_removed_task(address, expected) -> None:
    flows = [Flow(address, 15006, address, 15006), Flow("10.92.0.1", 80, address, 80)]

    local, removed = {NODE, "10.88.1.1"}, {"10.86.0.2"}

    found = direct_connections(flows, {TASK}.__contains__, local, removed, CONFIG.task_networks)

    assert found == ({flows[0]} if expected else set())


def a_proc(root: Path, **tables: str) -> Path:
    """Creates a /proc in which process 812, sshd, owns socket 4711."""
    header = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid\n"
    for directory in ("net", "sys/net/ipv4", "812/fd"):
        (root / directory).mkdir(parents=True)
    (root / "sys/net/ipv4/ip_local_port_range").write_text("32768\t60999\n")
    (root / "812/comm").write_text("sshd\n")
    (root / "812/fd/3").symlink_to("socket:[4711]")
    for table, lines in tables.items():
        (root / "net" / table).write_text(header + lines)
    return root


def a_socket(address: str, port: int, state: str = "0A", inode: int = 4711) -> str:
    return (
        f"   0: {address}:{port:04X} {'0' * len(address)}:0000 {state} 00000000:00000000 "
        f"00:00000000 00000000     0        0 {inode} 1\n"
    )


@pytest.mark.parametrize(
    ("tables", "protocol", "holder"),
    [
        ({"tcp": a_socket("00000000", 22)}, Protocol.TCP, "sshd (pid 812)"),
        ({"tcp6": a_socket("0" * 32, 22)}, Protocol.TCP, "sshd (pid 812)"),
        ({"tcp": a_socket("010200C0", 22)}, Protocol.TCP, "sshd (pid 812)"),
        ({"tcp": a_socket("00000000", 22, inode=9)}, Protocol.TCP, "the kernel"),
        ({"udp": a_socket("00000000", 22, "07")}, Protocol.UDP, "sshd (pid 812)"),
        ({"tcp": a_socket("0100007F", 22)}, Protocol.TCP, None),  # loopback
        ({"tcp": a_socket("0101580A", 22)}, Protocol.TCP, None),  # task gateway
        ({"tcp": a_socket("3556FEA9", 22)}, Protocol.TCP, None),  # host DNS server
        ({"tcp6": a_socket("0" * 24 + "01000000", 22)}, Protocol.TCP, None),  # ::1
        ({"tcp": a_socket("00000000", 22, "01")}, Protocol.TCP, None),  # not listening
        ({"tcp": a_socket("00000000", 23)}, Protocol.TCP, None),
        ({"udp": a_socket("00000000", 22, "07")}, Protocol.TCP, None),
    ],
)
async def test_finds_the_process_that_holds_a_port(
    tmp_path: Path, tables: dict[str, str], protocol: Protocol, holder: str | None
) -> None:
    listeners = Listeners(a_proc(tmp_path, **tables))

    held = await listeners.held({(protocol, 22)}, excluding="10.88.1.1")

    assert held == ({(protocol, 22): holder} if holder else {})


async def test_a_file_that_closes_during_the_search_does_not_hide_its_process(
    tmp_path, monkeypatch
):
    listeners = Listeners(a_proc(tmp_path, tcp=a_socket("00000000", 22)))
    monkeypatch.setattr(Path, "iterdir", lambda path: [path / "closed", path / "3"])

    held = await listeners.held({(Protocol.TCP, 22)}, excluding="")

    assert held == {(Protocol.TCP, 22): "sshd (pid 812)"}


async def test_a_query_from_an_ephemeral_port_does_not_hold_the_port(tmp_path: Path) -> None:
    listeners = Listeners(a_proc(tmp_path, udp=a_socket("00000000", 40000, "07")))

    assert await listeners.held({(Protocol.UDP, 40000)}, excluding="") == {}


def test_connections_to_a_removed_task_in_an_extra_network_are_found() -> None:
    flow = Flow("10.92.0.1", 80, "10.96.0.2", 8080)
    config = replace(CONFIG, extra_task_networks=("10.96.0.0/14",))

    assert dangling_connections([flow], config, lambda _: False, {NODE}) == {flow}
    assert dangling_connections([flow], CONFIG, lambda _: False, {NODE}) == set()


def test_all_flows_to_one_task_are_deleted_with_one_call() -> None:
    gone = {Flow(NODE, port, GONE, port) for port in range(10_000, 12_000)}
    stale, valid = ({Flow(NODE, port, TASK, port) for port in each} for each in ((1, 2), (3,)))

    assert list(selectors(gone | stale, gone | stale | valid)) == [
        ("--orig-dst", NODE, "--orig-port-dst", "1", "--reply-src", TASK),
        ("--orig-dst", NODE, "--orig-port-dst", "2", "--reply-src", TASK),
        ("--orig-dst", NODE, "--reply-src", GONE),
    ]


def test_connections_to_a_removed_task_in_the_host_network_are_found() -> None:
    flow, config = (
        Flow("10.92.0.1", 80, "10.86.0.2", 80),
        replace(CONFIG, mesh_network="10.86.0.0/16"),
    )

    assert dangling_connections([flow], config, lambda _: False, {NODE}) == {flow}
