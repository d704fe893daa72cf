"""Tests Warren's rules in plain firewalls, with the real nft and both backends of iptables."""

import os
import shutil
import socket
from collections.abc import Iterator
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.firewall import (
    firewall_plans,
    needed_traffic,
    packet_filters,
)
from ansible_collections.warren.core.plugins.module_utils.firewall.firewall_plans import (
    Command,
    Needs,
    Step,
)
from warren.core.traffic.dns import HOST_ADDRESS

from tests.contract.support import namespaces
from tests.contract.support.namespaces import run

NEEDS = Needs(
    address="192.0.2.1",
    ports=((7443, "tcp"), (51820, "udp")),
    edge_ports=((80, "tcp"),),
    outgoing_ports=(7443,),
    mesh_interface="warren0",
    mesh_network="10.86.0.0/16",
    task_networks=("10.88.0.0/14", "10.96.0.0/14"),
)
ORACLE = """\
# The administrator's comment stays.
*filter
:INPUT ACCEPT [0:0]
:FORWARD ACCEPT [0:0]
:OUTPUT ACCEPT [463:49013]
:InstanceServices - [0:0]
-A INPUT -m state --state RELATED,ESTABLISHED -j ACCEPT
-A INPUT -s 192.0.2.66 -j DROP
-A INPUT -i lo -j ACCEPT
-A INPUT -p udp --sport 123 -j ACCEPT
-A INPUT -p tcp -m state --state NEW -m tcp --dport ssh -j ACCEPT
-A INPUT -j REJECT --reject-with icmp-host-prohibited
-A FORWARD -j REJECT --reject-with icmp-host-prohibited
-A OUTPUT -d 169.254.0.0/16 -j InstanceServices
-A InstanceServices -d 169.254.0.2/32 -p tcp -m tcp --dport 3260 -j ACCEPT
-A InstanceServices -d 169.254.0.0/16 -p udp -m comment --comment "See the docs" -j REJECT
-A InstanceServices -d 169.254.0.0/16 -p tcp -j REJECT --reject-with tcp-reset
COMMIT
"""


def iptables(*rules: str, policy: str = "ACCEPT") -> str:
    chains = (f":{chain} {policy} [0:0]" for chain in ("INPUT", "FORWARD", "OUTPUT"))
    return "\n".join(("*filter", *chains, *rules, "COMMIT", ""))


def nftables(inputs: str, forwards: str = "", *, policy: str = "accept", more: str = "") -> str:
    return f"""flush ruleset
table inet own {{
  {more}
  chain input {{ type filter hook input priority 0; policy {policy}; {inputs}
  }}
  chain forward {{ type filter hook forward priority 0; policy {policy}; {forwards}
  }}
}}
"""


BLOCKING = {
    "Oracle": ORACLE,
    "policies": iptables("-A INPUT -s 192.0.2.66 -j DROP", policy="DROP"),
    "a chain that logs": iptables(
        ":LOGGED - [0:0]",
        "-A INPUT -s 192.0.2.66 -j DROP",
        *(f"-A {chain} -j LOGGED" for chain in ("INPUT", "FORWARD")),
        "-A LOGGED -m limit --limit 1/min",
        "-A LOGGED -j DROP",
    ),
    "nft policies": nftables(
        "ip saddr 192.0.2.66 drop; tcp dport { 22, 25 } accept", policy="drop"
    ),
    "nft rules": nftables(
        "ct state vmap { established : accept, invalid : drop }; iif lo accept; counter reject",
        "reject",
        more="chain early { type filter hook input priority -5; ip saddr 192.0.2.66 drop; }",
    ),
}
LEFT_TO_THE_ADMINISTRATOR = {
    "a port": iptables("-A INPUT -p tcp -m multiport --dports 7000:8000 -j DROP"),
    "a network": iptables("-A FORWARD -s 10.0.0.0/8 -j REJECT"),
    "a network and a catch-all": iptables(
        "-A INPUT -s 10.0.0.0/8 -j DROP", "-A INPUT -j DROP", "-A FORWARD -j DROP"
    ),
    "an interface": nftables('iifname vmap { "uplink" : jump wan }', more="chain wan { drop; }"),
    "a blocklist": nftables("ip saddr 192.0.2.66 drop; reject"),
}
ADMITTING = {
    "blocklists": iptables(
        ":FLOOD - [0:0]",
        "-A INPUT -s 198.51.100.0/24 -j DROP",
        "-A INPUT -p tcp ! --syn -m conntrack --ctstate NEW -j DROP",
        "-A INPUT -p tcp --syn -j FLOOD",
        "-A FLOOD -m limit --limit 100/s -j RETURN",
        "-A FLOOD -j DROP",
        "-A FORWARD -o docker0 -j DROP",
    ),
    "restricted ports": iptables(
        "-A INPUT -m conntrack --ctstate ESTABLISHED -j ACCEPT",
        *(f"-A INPUT -i {name} -j ACCEPT" for name in ("lo", "warren+", "veth+")),
        "-A INPUT -s 192.0.2.0/24 -p tcp -m multiport --dports 80,7443 -j ACCEPT",
        "-A INPUT -s 192.0.2.0/24 -p udp --dport 51820 -j ACCEPT",
        "-A INPUT -j REJECT",
    ),
    "rare expressions": nftables(
        "ip saddr . tcp dport { 192.0.2.9 . 22 } drop; fib daddr type != local drop;"
        "tcp flags & (fin | syn) == fin | syn drop; meta mark set 1; tcp dport < 20 drop;"
        "ct state new add @seen { ip saddr limit rate over 9/second } drop; ip saddr @seen drop;"
        'ip saddr . meta l4proto vmap { 192.0.2.9 . udp comment "a" : drop };'
        "ip6 saddr != fe80::/10 drop; ip saddr 192.0.2.8-192.0.2.9 drop; icmp type 8 drop;"
        "limit rate over 900/second drop; ct original ip daddr 192.0.2.9 drop; tcp dport vmap @by",
        more="set seen { type ipv4_addr; flags dynamic; }; map by { type inet_service : verdict; }",
    ),
    "sets": nftables(
        'ct state established,related accept; iifname { "lo", "warren0" } accept;'
        "meta l4proto { tcp, udp } th dport @ports accept",
        "ip saddr 10.64.0.0/10 accept; ct status dnat accept; ct state established accept;",
        policy="drop",
        more="set ports { type inet_service; flags interval; elements = { 53, 80, 7000-52000 }; }",
    ),
}


@pytest.fixture
def backend() -> str:
    return "nft"


@pytest.fixture(autouse=True)
def host(
    backend: str,
    private_network: None,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> Iterator[None]:
    """Runs the test on a host that loads its firewall from files in `tmp_path`."""
    namespaces.require("nft", "iptables-nft", "iptables-legacy")
    for program in ("iptables", "ip6tables"):
        for name in (program, f"{program}-save", f"{program}-restore"):
            (tmp_path / name).symlink_to(str(shutil.which(f"iptables-{backend}")))
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    files = {tmp_path / f"{each}.rules": (each, "") for each in ("iptables", "ip6tables", "nft")}
    monkeypatch.setattr(packet_filters, "SAVED_RULES", files)
    monkeypatch.setattr(packet_filters, "NODE_FILE", tmp_path / "node.json")
    monkeypatch.setattr(firewall_plans, "is_enabled", lambda _: True)
    with namespaces.own_network():
        run("ip link set lo up")
        run("ip link add uplink type veth peer name other")
        run("ip address add 192.0.2.1/24 dev uplink")
        run("ip link set uplink up")
        yield


def boot(directory: Path, rules: str, program: str = "") -> Path:
    """Saves and loads the rules, and returns their file."""
    program = program or ("nft" if rules.startswith("flush") else "iptables")
    path = directory / f"{program}.rules"
    path.write_text(rules)
    run(f"nft -f {path}" if program == "nft" else f"{program}-restore {path}")
    return path


def apply(steps: list[Step]) -> None:
    for step in steps:
        if isinstance(step, Command):
            firewall_plans.run(*step.argv)
        else:
            step.path.write_text(step.content)


def loaded() -> str:
    return run("iptables -S") + run("nft --stateless list ruleset inet")


def refusals(*, is_managed: bool = True) -> list[str]:
    return packet_filters.load().refusals(NEEDS, is_managed=is_managed)


@pytest.mark.parametrize(
    ("name", "backend"), [*((name, "nft") for name in BLOCKING), ("Oracle", "legacy")]
)
def test_rules_are_added_last_through_a_reload_and_are_removed(name: str, tmp_path: Path) -> None:
    saved = boot(tmp_path, BLOCKING[name])
    before = loaded()
    assert (packet_filters.is_on(), refusals(), len(refusals(is_managed=False))) == (True, [], 1)

    apply(packet_filters.load().additions(NEEDS))
    added = packet_filters.load()
    boot(tmp_path, saved.read_text())

    for filters in (added, packet_filters.load()):
        assert (filters.gaps(NEEDS), filters.additions(NEEDS)) == ([], [])
        assert filters.removals(NEEDS) == []
    assert loaded().index("192.0.2.66") < loaded().index("dport 7443")
    apply(packet_filters.load().removals(Needs()))
    assert (loaded(), saved.read_text()) == (before, BLOCKING[name])
    assert not packet_filters.has_own_rules()


@pytest.mark.parametrize("name", ["Oracle", "nft policies"])
def test_vrrp_is_allowed_only_while_it_is_needed(name: str, tmp_path: Path) -> None:
    saved, floating = boot(tmp_path, BLOCKING[name]), NEEDS._replace(vrrp=True)
    apply(packet_filters.load().additions(NEEDS))
    before = saved.read_text()
    assert packet_filters.load().gaps(floating) != []

    apply(packet_filters.load().additions(floating))
    boot(tmp_path, saved.read_text())

    assert packet_filters.load().gaps(floating) == []
    apply(packet_filters.load().removals(NEEDS))
    assert (saved.read_text(), "protocol 112" in loaded()) == (before, False)


@pytest.mark.parametrize("name", ["Oracle", "policies", "nft policies"])
def test_the_host_reaches_its_own_dns_address(name: str, tmp_path: Path) -> None:
    run(f"ip address add {HOST_ADDRESS}/32 dev lo")
    boot(tmp_path, BLOCKING[name])

    apply(packet_filters.load().additions(NEEDS))

    assert needed_traffic.DNS_ADDRESS == HOST_ADDRESS
    with socket.create_server((HOST_ADDRESS, 53)):
        socket.create_connection((HOST_ADDRESS, 53), timeout=5).close()


@pytest.mark.parametrize("name", [*LEFT_TO_THE_ADMINISTRATOR, "Oracle", "nft rules"])
def test_the_commands_of_a_refusal_remove_its_cause(name: str, tmp_path: Path) -> None:
    saved = boot(tmp_path, (LEFT_TO_THE_ADMINISTRATOR | BLOCKING)[name])
    if name in BLOCKING:
        saved.unlink()

    (refusal,) = refusals()
    run("sh -e", text=refusal.partition("Run: ")[2])
    apply(packet_filters.load().additions(NEEDS))

    assert packet_filters.load().gaps(NEEDS) == []


@pytest.mark.parametrize("name", ADMITTING)
def test_a_firewall_that_admits_the_traffic_is_left_alone(name: str, tmp_path: Path) -> None:
    boot(tmp_path, ADMITTING[name])

    assert (refusals(is_managed=False), packet_filters.load().additions(NEEDS)) == ([], [])


def test_the_mesh_is_opened_although_the_raft_port_is_open(tmp_path: Path) -> None:
    boot(tmp_path, ORACLE.replace("--dport ssh", "--dport 7443:7446"))

    apply(packet_filters.load().additions(NEEDS))

    assert "-s 10.86.0.0/16 -i warren0" in loaded()


def test_a_node_only_gets_a_warning(tmp_path: Path) -> None:
    boot(tmp_path, ORACLE).unlink()
    packet_filters.NODE_FILE.touch()

    assert (refusals(), len(packet_filters.load().conflicts(NEEDS))) == ([], 1)


def test_the_ports_of_a_node_that_trusts_certain_hosts_stay_closed(tmp_path: Path) -> None:
    boot(tmp_path, ORACLE.replace("192.0.2.66 -j DROP", "192.0.2.0/24 -j ACCEPT"))
    packet_filters.NODE_FILE.touch()

    apply(packet_filters.load().additions(NEEDS))

    assert ("dport 53" in loaded(), "dport 7443" in loaded()) == (True, False)


def test_saved_rules_are_completed_even_if_they_were_flushed(tmp_path: Path) -> None:
    saved = boot(tmp_path, ORACLE)
    run("iptables -F")
    (refusal,) = refusals(is_managed=False)

    apply(packet_filters.load().additions(NEEDS))

    boot(tmp_path, saved.read_text())
    assert "at the next boot" in refusal
    assert packet_filters.load().gaps(NEEDS) == []


@pytest.mark.parametrize("is_managed", [True, False])
def test_saved_tables_that_are_not_loaded_are_reported(tmp_path: Path, *, is_managed: bool) -> None:
    boot(tmp_path, BLOCKING["nft policies"])
    run("nft flush ruleset")

    (refusal,) = refusals(is_managed=is_managed)

    assert refusal.startswith("table inet own in ")
    assert packet_filters.is_on()
    assert packet_filters.load().conflicts(NEEDS) == [refusal]
    assert packet_filters.load().missing_commands(NEEDS) == [refusal]


def test_saved_tables_that_deny_nothing_need_not_be_loaded(tmp_path: Path) -> None:
    boot(tmp_path, nftables("# drop"))
    run("nft flush ruleset")

    assert (packet_filters.is_on(), refusals()) == (False, [])


def test_only_unneeded_rules_are_pruned_after_the_administrator_saved_them(tmp_path: Path) -> None:
    saved = boot(tmp_path, ORACLE)
    apply(packet_filters.load().additions(NEEDS))
    saved.write_text(run("iptables-save"))
    fewer = NEEDS._replace(task_networks=NEEDS.task_networks[:1])

    apply(packet_filters.load().removals(fewer))

    assert "10.96." not in loaded() + saved.read_text()
    assert packet_filters.load().additions(fewer) == []


def test_ingress_ports_are_opened_for_ipv6_and_never_cause_a_refusal(tmp_path: Path) -> None:
    run("ip address add 2001:db8::1/64 dev uplink nodad")
    boot(tmp_path, iptables("-A INPUT -j REJECT"), "ip6tables")
    assert packet_filters.load().conflicts(NEEDS) == []

    apply(packet_filters.load().additions(NEEDS))

    assert "--dport 80" in run("ip6tables -S INPUT 1")
    boot(tmp_path, iptables("-A INPUT -j REJECT"), "ip6tables").unlink()
    assert (refusals(), len(packet_filters.load().conflicts(NEEDS))) == ([], 1)


@pytest.mark.parametrize("backend", ["nft", "legacy"])
def test_the_rules_of_the_other_backend_are_found() -> None:
    other = "nft" if "legacy" in run("iptables --version") else "legacy"
    run(f"iptables-{other} -A FORWARD -j REJECT")

    (refusal,) = refusals()

    assert f"Run: iptables-{other} -I FORWARD 1 -s 10.88.0.0/14 -j ACCEPT" in refusal


def test_the_saved_rules_of_nft_still_load_after_their_chain_is_renamed(tmp_path: Path) -> None:
    saved = boot(tmp_path, BLOCKING["nft rules"])
    apply(packet_filters.load().additions(NEEDS))

    boot(tmp_path, saved.read_text().replace("table inet own {", "table inet renamed {"))

    assert "reject" in run("nft list table inet renamed")
