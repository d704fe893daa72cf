"""Runs a floating address on three ingress nodes, each with another keepalived and firewall.

m1 has Debian 13 and ufw, m2 has Debian 12 and plain nftables, and m3 has the portable runtime and
firewalld. The tests share one fleet and run in order.
"""

import json
import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml
from warren.model.routes import NamedRoute

from tests.harness import debs
from tests.harness.cluster import Cluster
from tests.harness.commands import changed_hosts
from tests.harness.waiting import wait_until
from tests.hosts.support import floating_addresses as floating
from tests.hosts.support import pebble
from tests.hosts.support.ingress import request_via
from tests.hosts.support.packages import OFFER_UPGRADE

CLUSTER = Cluster(name="address", other_releases={"m2": "bookworm"})
ADDRESS = floating.address_of(CLUSTER)
ROUTED = str(CLUSTER.subnet[101])
ADDRESS6 = "fd77:1::100"
NFTABLES = """
printf 'table inet own {\\n chain input {\\n  type filter hook input priority 0; policy drop\\n
  ct state established,related accept\\n  tcp dport 22 accept\\n  meta l4proto 58 accept\\n
 }\\n}\\n' > /etc/nftables.conf
systemctl enable --now nftables
"""
FIREWALLS = {
    "m1": (("ufw",), "ufw allow 22/tcp && ufw --force enable"),
    "m2": (("nftables",), NFTABLES),
    "m3": (("firewalld", "nftables"), "systemctl enable firewalld"),
}
HOOK = '#!/bin/sh\necho "$1" >> /root/hooked\n[ ! -e /root/hook-does ] || . /root/hook-does\n'
UDP_ECHO = (
    "import socket; s = socket.socket(type=socket.SOCK_DGRAM); s.bind(('', 8053));"
    "s.sendto(*s.recvfrom(99))"
)
LEFTOVERS = (
    "ls -d /etc/systemd/system/warren-keepalived* /etc/systemd/system/warren-takeover*"
    " /etc/warren/floating* /etc/warren/takeover* /run/warren/keepalived 2> /dev/null;"
    " pgrep -l keepalived; systemctl --failed --no-legend 'warren*';"
    " nft list ruleset | grep -E 'l4proto (112|vrrp)|protocol (112|vrrp)'; true"
)


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    """Provides the cluster, in which m3 is not an ingress node yet."""
    with CLUSTER.removed_afterward():
        if not CLUSTER.is_kept():
            CLUSTER.create_hosts()
            (CLUSTER.inventory / "host_vars").mkdir()
            (CLUSTER.inventory / "host_vars/m3.yml").write_text("warren_runtime: portable\n")
            for host in CLUSTER.hosts:
                install_firewall(host)
            set_edges("m1", "m2")
            CLUSTER.set_variables({"warren_ingress_addresses": [ADDRESS]})
            CLUSTER.install()
            CLUSTER.deploy(floating.web(CLUSTER))
        yield CLUSTER


def install_firewall(host: str) -> None:
    (packages, enable), root = FIREWALLS[host], CLUSTER.root(host)
    for package in packages:
        fetched = debs.fetched(package, CLUSTER.other_releases.get(host, CLUSTER.release))
        shutil.copytree(fetched, root / "root/debs", dirs_exist_ok=True)
    (root / "usr/sbin/policy-rc.d").write_text("#!/bin/sh\nexit 101\n")
    (root / "usr/sbin/policy-rc.d").chmod(0o755)
    install = "DEBIAN_FRONTEND=noninteractive dpkg -iE debs/*.deb && rm /usr/sbin/policy-rc.d"
    CLUSTER.ssh(host, f"set -e; {install}; {enable}")
    CLUSTER.fleet("stop", host)
    CLUSTER.fleet("start", host)


def set_edges(*hosts: str) -> None:
    groups = {"warren_edges": {"hosts": dict.fromkeys(hosts)}}
    (CLUSTER.inventory / "edges.yml").write_text(yaml.safe_dump(groups))


def holder(address: str = ADDRESS) -> str:
    """Waits until exactly one host has the address, and returns it."""
    wait_until(lambda: len(found := floating.holders(CLUSTER, address)) == 1 and found, seconds=60)
    (found,) = floating.holders(CLUSTER, address)
    return found


def others(host: str) -> list[str]:
    return [each for each in CLUSTER.hosts if each != host]


def reports() -> dict[str, dict[str, object]]:
    """Returns each node's report on the first address."""
    nodes = CLUSTER.warren_json("node", "ls")
    return {
        node["name"]: node["description"]["floating_addresses"][0]
        for node in nodes
        if node["description"].get("floating_addresses")
    }


@contextmanager
def staying() -> Iterator[None]:
    """Checks that no node takes an address over during the block."""
    floating.wait_settled(CLUSTER)
    before = holder(), floating.takeovers(CLUSTER)
    yield
    floating.wait_settled(CLUSTER)
    assert (holder(), floating.takeovers(CLUSTER)) == before


@contextmanager
def dropping(match: str, *hosts: str) -> Iterator[None]:
    """Drops the matching packets that arrive at the hosts."""
    chain = f"chain input {{ type filter hook input priority -10; {match} drop; }}"
    for host in hosts:
        CLUSTER.ssh(host, f"nft 'table inet fault {{ {chain}; }}'")
    try:
        yield
    finally:
        for host in hosts:
            CLUSTER.ssh(host, "nft delete table inet fault")


def wait_moved_from(host: str) -> None:
    wait_until(lambda: len(floating.holders(CLUSTER, ADDRESS, *others(host))) == 1, seconds=60)
    wait_until(lambda: floating.status(ADDRESS) == 200, seconds=60)


def test_the_holder_serves_the_routes_and_is_listed(cluster: Cluster) -> None:
    wait_until(lambda: floating.status(ADDRESS) == 200, seconds=30)

    rows = [row.split()[0] for row in cluster.warren("node", "ls").splitlines() if ADDRESS in row]

    assert rows == floating.holders(cluster, ADDRESS)
    assert cluster.ssh("m3", LEFTOVERS) == ""


def test_a_node_added_with_limit_does_not_take_the_address(cluster: Cluster) -> None:
    before = holder(), floating.takeovers(cluster)
    set_edges(*cluster.hosts)

    planned = cluster.play("site.yml", "--limit", "m3", "--check", "--diff")
    assert "warren-keepalived.service" in planned
    assert cluster.ssh("m3", LEFTOVERS) == ""
    cluster.play("site.yml", "--limit", "m3")

    assert sorted(reports()) == list(cluster.hosts)
    assert (holder(), floating.takeovers(cluster)) == before


@pytest.mark.parametrize(
    ("address", "reason"),
    [
        ("192.0.2.10", "is outside the subnets of the host"),
        ("10.88.0.10", "is in warren_cluster_task_network"),
        (CLUSTER.gateway, "is in use by another host"),
        (CLUSTER.address("m2"), "is a fixed address of this host"),
    ],
)
def test_an_unusable_address_changes_nothing(cluster: Cluster, address: str, reason: str) -> None:
    output = cluster.refusal("site.yml", warren_ingress_addresses=[ADDRESS, address])

    assert f"the floating address {address} {reason}" in output
    assert set(changed_hosts(output).values()) == {0}


def test_routine_operations_do_not_move_the_address(cluster: Cluster) -> None:
    with staying():
        cluster.ssh(holder(), "systemctl restart warren-worker && systemctl reload warren-edge")
        assert set(changed_hosts(cluster.play("site.yml")).values()) == {0}
        cluster.play("upgrade.yml", warren_image_pulls_at_once=3)  # This restarts the daemons.


def test_the_holder_keeps_its_own_source_address(cluster: Cluster) -> None:
    host = holder()
    route = cluster.ssh(host, f"ip route get {cluster.gateway}")
    nodes = cluster.warren_json("node", "ls")

    assert f"src {cluster.address(host)} " in route
    assert [node["name"] for node in nodes if ADDRESS in json.dumps(node["mesh"])] == []


def test_a_drain_waits_for_the_address_and_the_last_node_keeps_it(cluster: Cluster) -> None:
    floating.wait_settled(CLUSTER)
    first = holder()
    assert f"{ADDRESS}  leaves {first}" in cluster.warren("node", "drain", first, "--dry-run")

    cluster.warren("node", "drain", first)
    (second,) = floating.holders(cluster, ADDRESS)
    assert second != first
    (idle,) = set(others(first)) - {second}
    cluster.warren("node", "drain", idle)
    assert f"{ADDRESS}  stays on {second}" in cluster.warren("node", "drain", second, "--dry-run")
    cluster.warren("node", "update", second, "--availability", "drain")
    penalty = f"cat /run/warren/keepalived/{ADDRESS}.penalty"
    wait_until(lambda: cluster.ssh(second, penalty) != "0", seconds=30)

    assert floating.holders(cluster, ADDRESS) == [second]
    for host in (second, first, idle):
        cluster.warren("node", "update", host, "--availability", "active")


@pytest.mark.parametrize("has_quorum", [True, False])
def test_the_address_survives_a_power_cut_and_does_not_return(
    cluster: Cluster, *, has_quorum: bool
) -> None:
    floating.wait_settled(CLUSTER)
    lost = holder()
    for host in () if has_quorum else others(lost):
        cluster.ssh(host, "systemctl stop warren-manager")

    cluster.fleet("kill", lost)

    wait_moved_from(lost)
    successor = floating.holders(cluster, ADDRESS, *others(lost))
    cluster.fleet("start", lost)
    for host in others(lost):
        cluster.ssh(host, "systemctl start warren-manager")
    floating.wait_settled(CLUSTER)
    assert floating.holders(cluster, ADDRESS) == successor


def test_a_holder_without_the_mesh_hands_over(cluster: Cluster) -> None:
    floating.wait_settled(CLUSTER)
    host = holder()

    with dropping("udp dport 51820", host):
        wait_moved_from(host)


def test_the_address_stays_if_all_nodes_lose_the_mesh(cluster: Cluster) -> None:
    penalty = f"cat /run/warren/keepalived/{ADDRESS}.penalty"

    with staying(), dropping("udp dport 51820", *cluster.hosts):
        wait_until(lambda: all(cluster.ssh(h, penalty) != "0" for h in cluster.hosts), seconds=60)


def test_two_holders_fail_the_playbook_and_end_with_the_partition(cluster: Cluster) -> None:
    floating.wait_settled(CLUSTER)
    standby = others(holder())[0]
    cut = f"ip saddr {{ {', '.join(map(cluster.address, others(standby)))} }} ip protocol 112"

    with (
        dropping(cut, standby),
        dropping(f"ip saddr {cluster.address(standby)} ip protocol 112", *others(standby)),
    ):
        wait_until(lambda: sum(bool(each["held"]) for each in reports().values()) == 2, seconds=60)
        output = cluster.refusal("site.yml", "--tags", "ingress", "--limit", standby)

    assert "allow VRRP (IP protocol 112) between them" in output
    holder()
    wait_until(lambda: floating.status(ADDRESS) == 200, seconds=15)


@pytest.mark.parametrize(
    "fault",
    [
        "systemctl kill --signal=KILL warren-keepalived",
        "systemctl stop warren-keepalived",
        f"ip address delete {ADDRESS}/32 dev host0",
    ],
)
def test_one_holder_remains_after_a_fault_of_keepalived(cluster: Cluster, fault: str) -> None:
    floating.wait_settled(CLUSTER)
    host, before = holder(), floating.takeovers(cluster)

    cluster.ssh(host, fault)

    wait_until(lambda: floating.takeovers(cluster) > before, seconds=30)
    state = "systemctl is-active warren-keepalived; true"
    wait_until(lambda: cluster.ssh(host, state) == "active", seconds=30)
    holder()
    wait_until(lambda: floating.status(ADDRESS) == 200, seconds=30)


def test_the_address_outlasts_a_restart_of_systemd_networkd(cluster: Cluster) -> None:
    floating.wait_settled(CLUSTER)

    cluster.ssh(holder(), "systemctl restart systemd-networkd && networkctl reconfigure host0")

    floating.wait_settled(CLUSTER)
    holder()


def test_a_certificate_that_is_ordered_during_a_failover_is_issued(
    cluster: Cluster, tmp_path: Path
) -> None:
    floating.wait_settled(CLUSTER)
    lost, route = holder(), {"name": "secure", "host": "secure.example", "service": "web"}

    with pebble.running(tmp_path, cluster.gateway) as ca:
        ca.resolve_to(ADDRESS)
        (root := tmp_path / "root.pem").write_text(ca.root())
        acme = {key: getattr(ca.settings, key) for key in ("email", "directory", "ca")}
        cluster.run_module("warren_cluster", acme=acme)
        with cluster.client() as client:
            # The worker would start a stopped HAProxy again. A frozen one answers no challenge.
            cluster.ssh(lost, "systemctl kill --signal=STOP warren-edge")
            client.apply_route(NamedRoute(**route), tuple(route))

        url, trust = "https://secure.example/", ("--cacert", str(root))
        wait_until(lambda: request_via(ADDRESS, url, *trust), seconds=180)
        cluster.warren("route", "rm", "secure")
    cluster.ssh(lost, "systemctl kill --signal=CONT warren-edge")
    assert holder() != lost


def test_busy_cpus_on_the_holder_do_not_move_the_address(cluster: Cluster) -> None:
    load = "for n in $(seq 32); do timeout 15 sh -c 'while :; do :; done' & done; wait"

    with staying():
        cluster.ssh(holder(), load)


def test_a_published_udp_port_answers_from_the_address(cluster: Cluster) -> None:
    echo = {
        "name": "echo",
        "image": f"{cluster.registry}/hello:1",
        "command": ["/bin/busybox", "sleep", "1000"],
        "ports": [{"target": 8053, "published": 8053, "protocol": "udp"}],
    }
    cluster.deploy(echo)
    (task,) = cluster.warren_json("service", "ps", "echo")
    inside = "nsenter --net=/proc/$(pgrep -f '^/bin/busybox sleep 1000')/ns/net"
    serve = cluster.ssh_command(task["node"], f'{inside} timeout 30 python3 -c "{UDP_ECHO}"')

    with subprocess.Popen(serve), socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(1)

        def is_answered() -> bool:
            client.sendto(b"hello", (ADDRESS, 8053))
            try:
                return client.recvfrom(99) == (b"hello", (ADDRESS, 8053))
            except TimeoutError:
                return False

        wait_until(is_answered, seconds=20)
    cluster.warren("service", "rm", "echo")


def test_further_addresses_prefer_their_nodes_and_run_the_hook(
    cluster: Cluster, tmp_path: Path
) -> None:
    (hook := tmp_path / "hook").write_text(HOOK)
    for number, host in enumerate(cluster.hosts, 1):
        cluster.ssh(host, f"ip address replace fd77:1::{number}/64 dev host0 nodad")
    floating.wait_settled(CLUSTER)
    first = holder()
    addresses = [
        ADDRESS,
        {"address": ROUTED, "prefer": "m3"},
        {"address": ADDRESS6.upper(), "prefer": "m2"},
    ]

    cluster.play("site.yml", warren_ingress_addresses=addresses, warren_ingress_takeover_hook=hook)

    expected = {ADDRESS: first, ROUTED: "m3", ADDRESS6: "m2"}
    wait_until(lambda: {each: holder(each) for each in expected} == expected, seconds=60)
    for address, host in expected.items():
        wait_until(lambda: address in cluster.ssh(host, "cat hooked; true"), seconds=30)  # noqa: B023
    connect = f"import socket; socket.create_connection(('{ADDRESS6}', 80), 5)"
    cluster.ssh("m1", f'python3 -c "{connect}"')


@pytest.mark.parametrize(
    ("script", "reason"), [("exit 3", "failed with status 3"), ("sleep 300", "timed out")]
)
def test_a_failing_hook_is_reported_and_retried(cluster: Cluster, script: str, reason: str) -> None:
    floating.wait_settled(CLUSTER)
    old = holder()
    for host in cluster.hosts:
        cluster.ssh(host, f"echo '{script}' > hook-does")

    cluster.ssh(old, "systemctl stop warren-keepalived")

    wait_until(lambda: f"takeover hook {reason}" in cluster.warren("node", "ls"), seconds=90)
    for host in cluster.hosts:
        cluster.ssh(host, "rm hook-does")
    wait_until(lambda: "takeover hook" not in cluster.warren("node", "ls"), seconds=90)


def test_removed_addresses_and_hooks_leave_the_hosts(cluster: Cluster) -> None:
    with staying():
        cluster.play("site.yml")

    assert floating.holders(cluster, ROUTED) + floating.holders(cluster, ADDRESS6) == []
    assert [host for host in cluster.hosts if "takeover" in cluster.ssh(host, LEFTOVERS)] == []


def test_upgrade_os_moves_the_address_before_each_reboot(cluster: Cluster) -> None:
    for host in cluster.hosts:
        cluster.ssh(host, OFFER_UPGRADE)
    floating.wait_settled(CLUSTER)

    cluster.play("upgrade-os.yml")

    # A holder that shuts down logs this when it hands over.
    log = "journalctl --boot=-1 -u warren-keepalived -o cat --lines=6"
    logs = {host: cluster.ssh(host, log) for host in cluster.hosts}
    assert [host for host in logs if "Stopped" in logs[host]] == list(cluster.hosts)
    assert [host for host in logs if "sent 0 priority" in logs[host]] == []
    floating.wait_settled(CLUSTER)


def test_a_removed_node_that_boots_again_does_not_keep_the_address(cluster: Cluster) -> None:
    cluster.fleet("kill", "m3")
    wait_until(lambda: cluster.attempt("warren", "node", "rm", "m3").returncode == 0, seconds=180)

    cluster.fleet("start", "m3")

    log = "journalctl --boot -u warren-worker -o cat"
    wait_until(lambda: "it was removed" in cluster.ssh("m3", log), seconds=60)
    wait_until(lambda: not cluster.ssh("m3", "pgrep keepalived; true"), seconds=30)
    assert holder() != "m3"
    wait_until(lambda: floating.status(ADDRESS) == 200, seconds=40)


def test_a_retired_node_no_addresses_and_a_reset_leave_nothing(cluster: Cluster) -> None:
    retired = holder()
    (last,) = set(others(retired)) - {"m3"}
    cluster.play("reset.yml", "--limit", "m3", warren_reset_confirm="yes")
    assert cluster.ssh("m3", LEFTOVERS) == ""

    set_edges(last)
    cluster.play("site.yml", "--limit", retired)
    assert cluster.ssh(retired, LEFTOVERS) == ""
    assert holder() == last

    cluster.play("site.yml", "--limit", last, warren_ingress_addresses=[])
    assert cluster.ssh(last, LEFTOVERS) == ""
    assert floating.holders(cluster, ADDRESS) == []
    wait_until(lambda: reports() == {}, seconds=30)
