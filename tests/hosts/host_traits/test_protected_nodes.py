"""Runs two hosts with plain firewalls, and tests what their tasks can reach.

Both start with iptables rules that reject, and w1 changes to nftables. The fleet's registry stands
in for a metadata service, whose real address is only read from the rules. The tests run in order.
"""

from collections.abc import Iterator

import pytest

from tests.harness.cluster import Cluster
from tests.harness.commands import changed_hosts
from tests.harness.waiting import wait_until

CLUSTER = Cluster(
    name="protected", managers=("m1",), workers=("w1",), profile="firewall", debian_only=True
)
HOSTS = CLUSTER.hosts
SSH, API, RAFT, METRICS = 2222, 7443, 7445, 7446
SAVED = "cat /etc/iptables/rules.v4; stat -c %a /etc/iptables/rules.v4"
PREPARE = f"""
set -e
sed -i 's/--dport 22 /-m multiport --dports 22,{SSH},{RAFT},{METRICS} /' /etc/iptables/rules.v4
chmod 640 /etc/iptables/rules.v4
netfilter-persistent reload
"""
"""The firewall admits the private ports, so only node protection can close them."""
NFTABLES = f"""flush ruleset
table inet filter {{
  chain input {{
    type filter hook input priority filter; policy drop;
    ct state established,related accept
    tcp dport {{ 22, {SSH}, {METRICS} }} accept
  }}
  chain forward {{
    type filter hook forward priority filter; policy drop;
  }}
}}"""


def reaches(host: str, address: str, port: int) -> bool:
    """Returns True if the host's task can connect."""
    script = f"busybox nc -w 3 {address} {port} -e /bin/busybox true && echo yes || echo no"
    return CLUSTER.in_task(f"on-{host}", script) == "yes"


def mesh_address(host: str) -> str:
    with CLUSTER.client() as client:
        return client.get_node(host).node.mesh.address


def findings() -> set[str]:
    report = CLUSTER.warren_json("security", "check", "--fail-on", "never")
    found = (each for each in report["findings"] if each["check"] == "RUN-10")
    return {f"{each['object']} {each['item']}".strip() for each in found}


def assert_tasks_work() -> None:
    for host, other in (HOSTS, reversed(HOSTS)):
        wait_until(lambda: reaches(host, f"on-{other}", 8080), seconds=120)  # noqa: B023
        assert reaches(host, CLUSTER.address(other), 8080 + HOSTS.index(host))
        assert reaches(host, CLUSTER.address("m1"), API)
        assert CLUSTER.ssh(host, f"getent hosts on-{other}.warren.internal").startswith("10.92.")


@pytest.fixture(scope="module")
def saved() -> Iterator[str]:
    """Provides two hosts without Warren, and yields their saved rules."""
    with CLUSTER.bare():
        for host in HOSTS:
            CLUSTER.ssh(host, PREPARE)
        yield CLUSTER.ssh("m1", SAVED)


@pytest.fixture(scope="module")
def cluster(saved: str) -> None:
    CLUSTER.install()
    CLUSTER.deploy(
        *(
            {
                "name": f"on-{host}",
                "image": f"{CLUSTER.registry}/hello:1",
                "ports": [{"target": 8080, "published": 8080 + number}],
                "placement": {"constraints": [f"node.name == {host}"]},
            }
            for number, host in enumerate(HOSTS)
        )
    )


def test_check_mode_shows_the_rules_and_changes_nothing(saved: str) -> None:
    output = CLUSTER.play("site.yml", "--check", "--diff", "--tags", "firewall")

    assert "iptables --wait -I FORWARD 1 -s 10.88.0.0/14 -j ACCEPT" in output
    assert "+-A InstanceServices -o lo -d 169.254.86.53 -j ACCEPT" in output
    assert CLUSTER.ssh("m1", SAVED) == saved
    assert "Warren" not in CLUSTER.ssh("m1", "iptables -S")


@pytest.mark.usefixtures("cluster")
def test_a_new_cluster_is_protected_and_its_tasks_work() -> None:
    own = (CLUSTER.address("m1"), mesh_address("m1"))
    closed = [(host, address, port) for host in HOSTS for address in own for port in (22, RAFT)]

    assert_tasks_work()

    assert [each for each in (*closed, ("w1", own[1], METRICS)) if reaches(*each)] == []
    assert "169.254.0.0/16" in CLUSTER.ssh("w1", "nft list set inet warren_protection networks")
    assert findings() == set()


@pytest.mark.usefixtures("cluster")
def test_an_ssh_server_on_another_port_is_closed_to_tasks() -> None:
    CLUSTER.ssh("w1", f"systemd-run --unit=second-sshd /usr/sbin/sshd -D -p {SSH} -o PidFile=none")

    listing = "nft list set inet warren_protection private_ports"
    wait_until(lambda: str(SSH) in CLUSTER.ssh("w1", listing), seconds=60)

    assert not reaches("w1", CLUSTER.address("w1"), SSH)
    assert not reaches("m1", mesh_address("w1"), SSH)


@pytest.mark.usefixtures("cluster")
def test_the_settings_of_a_node_and_the_rules_for_nftables_last_through_a_reboot() -> None:
    CLUSTER.ssh("w1", f"echo '{NFTABLES}' > /etc/nftables.conf")
    CLUSTER.ssh("w1", "systemctl disable netfilter-persistent && systemctl enable --now nftables")
    (CLUSTER.inventory / "host_vars").mkdir(exist_ok=True)
    (CLUSTER.inventory / "host_vars/w1.yml").write_text(
        f"warren_protected_networks: [{CLUSTER.gateway}]\nwarren_allow_node_ports: [{METRICS}]\n"
    )
    CLUSTER.play("site.yml", "--tags", "firewall,agent")

    CLUSTER.power_off("w1")
    CLUSTER.boot("w1")
    CLUSTER.ssh("m1", "netfilter-persistent reload")

    wait_until(
        lambda: (
            not CLUSTER.attempt("warren", "exec", "on-w1", "--", "/bin/busybox", "true").returncode
        ),
        seconds=180,
    )
    assert_tasks_work()
    assert [reaches(host, CLUSTER.gateway, 5000) for host in HOSTS] == [True, False]
    assert [reaches("m1", mesh_address(host), METRICS) for host in HOSTS] == [False, True]
    assert findings() == {"node w1 networks", f"node w1 {METRICS}/tcp"}
    assert set(changed_hosts(CLUSTER.play("site.yml", "--tags", "firewall")).values()) == {0}


@pytest.mark.usefixtures("cluster")
def test_a_cluster_without_protection_stays_so_and_is_reported() -> None:
    CLUSTER.run_module("warren_cluster", protect_nodes=False)

    CLUSTER.play("site.yml", "--tags", "agent,cluster", "--limit", "m1")
    wait_until(lambda: reaches("m1", mesh_address("m1"), 22), seconds=60)

    assert findings() == {"cluster"}
    CLUSTER.play("site.yml", "--tags", "agent", "--limit", "m1", warren_protect_node="yes")
    wait_until(lambda: "warren_protection" in CLUSTER.ssh("m1", "nft list tables"), seconds=60)


@pytest.mark.usefixtures("cluster")
def test_reset_restores_the_firewalls(saved: str) -> None:
    CLUSTER.play("reset.yml", warren_reset_confirm="yes")

    assert [CLUSTER.ssh(host, SAVED) for host in HOSTS] == [saved, saved]
    assert CLUSTER.ssh("w1", "cat /etc/nftables.conf") == NFTABLES
    for host in HOSTS:
        assert "warren" not in CLUSTER.ssh(host, "iptables -S; nft list ruleset").lower()
