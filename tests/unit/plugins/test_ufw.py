"""Tests the planning of ufw rules. tests/hosts/host_traits tests it with the real ufw."""

import pytest
from ansible_collections.warren.core.plugins.module_utils.firewall.firewall_plans import Needs
from ansible_collections.warren.core.plugins.module_utils.firewall.ufw import STORED_COMMENT, Ufw

POLICIES = "-P INPUT DROP\n-P FORWARD DROP\n"
NEEDS = Needs(
    address="192.0.2.11",
    ports=((7443, "tcp"),),
    mesh_interface="warren0",
    mesh_network="10.86.0.0/16",
    task_networks=("10.88.0.0/14",),
)
API, MESH = "ufw allow 7443/tcp", "ufw allow in on warren0 from 10.86.0.0/16"
DNS = "ufw allow from 10.88.0.0/14 to any port 53"
FROM_TASKS, TO_TASKS = "ufw route allow from 10.88.0.0/14", "ufw route allow to 10.88.0.0/14"
ALL = [API, MESH, DNS, FROM_TASKS, TO_TASKS]


def own(*commands: str) -> list[str]:
    return [f"{command} comment 'Managed by Warren'" for command in commands]


@pytest.mark.parametrize(
    ("rule", "satisfied"),
    [
        ("input -p tcp --dport 22 -j ACCEPT", []),
        ("input -p tcp -m multiport --dports 22,7440:7450 -j ACCEPT", [API]),
        ("input -p tcp --dport 7443 -s 198.51.100.7 -j ACCEPT", [API]),
        ("input -p udp --dport 7443 -j ACCEPT", []),
        ("input -p tcp --dport 7443 -j DROP", []),
        ("input -s 192.0.2.0/24 -j ACCEPT", [API]),
        ("input -s 198.51.100.7 -j ACCEPT", []),
        ("input -i warren0 -j ACCEPT", [MESH]),
        ("input -s 10.0.0.0/8 -j ACCEPT", [MESH, DNS]),
        ("input -p udp --dport 53 -s 10.88.0.0/14 -j ACCEPT", []),
        ("forward -o warren0 -j ACCEPT", []),
        ("forward -s 10.88.0.0/14 -j ACCEPT", [FROM_TASKS]),
        ("forward -j ACCEPT", [FROM_TASKS, TO_TASKS]),
    ],
)
def test_a_rule_counts_for_the_traffic_that_it_accepts(rule: str, satisfied: list[str]) -> None:
    found = Ufw(POLICIES, f"-A ufw-user-{rule}\n", "").missing_commands(NEEDS)

    assert found == [command for command in ALL if command not in satisfied]


def test_a_policy_that_accepts_needs_no_rules() -> None:
    ufw = Ufw("-P INPUT DROP\n-P FORWARD ACCEPT\n", "", "")

    assert ufw.missing_commands(NEEDS) == [API, MESH, DNS]


def test_an_extra_task_network_needs_its_own_rules() -> None:
    ufw = Ufw(POLICIES, "", "\n".join(own(*ALL)))

    steps = ufw.additions(NEEDS._replace(task_networks=("10.88.0.0/14", "10.96.0.0/14")))

    extra = (each.replace("10.88.", "10.96.") for each in (DNS, FROM_TASKS, TO_TASKS))
    assert list(map(str, steps)) == own(*extra)


def test_only_unneeded_rules_with_the_comment_are_removed() -> None:
    added = ["ufw allow 443/tcp", *own(API, "ufw allow 80/tcp", "ufw route allow to 10.96.0.0/14")]

    steps = Ufw(POLICIES, "", "\n".join(added)).removals(NEEDS)

    assert list(map(str, steps)) == own(
        "ufw delete allow 80/tcp", "ufw route delete allow to 10.96.0.0/14"
    )


def test_a_wider_rule_that_is_about_to_be_removed_does_not_count() -> None:
    stored = f"### tuple ### route:allow {STORED_COMMENT}\n-A ufw-user-forward -j ACCEPT\n"

    assert Ufw(POLICIES, stored, "").missing_commands(NEEDS) == ALL


@pytest.mark.parametrize("rule", ["ufw deny 7443/tcp", "ufw reject log 7443/tcp"])
def test_a_rule_that_denies_is_reported_and_not_replaced(rule: str) -> None:
    ufw = Ufw(POLICIES, "", f"{rule} comment 'audit'\n")

    assert list(map(str, ufw.additions(NEEDS))) == own(*ALL[1:])
    assert ufw.conflicts(NEEDS) == [
        f"the rule `{rule}` blocks traffic that Warren needs: delete it"
    ]


def test_a_kept_port_is_not_closed() -> None:
    ufw = Ufw(POLICIES, "", "\n".join(own(API, "ufw allow 2379/tcp")))

    found = ufw.removals(Needs(kept_ports=((2379, "tcp"),)))

    assert list(map(str, found)) == own("ufw delete allow 7443/tcp")


def test_a_border_node_accepts_the_traffic_of_its_links() -> None:
    ufw = Ufw(POLICIES, "", "\n".join(own(*ALL)))

    assert ufw.missing_commands(NEEDS._replace(border_interface="warren1")) == [
        "ufw allow in on warren1",
        "ufw route allow in on warren1",
        "ufw route allow out on warren1",
    ]
