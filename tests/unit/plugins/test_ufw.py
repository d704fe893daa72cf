"""Tests which ufw rules preflight requires. molecule/host_traits tests this with the real ufw."""

import pytest
from ansible_collections.warren.core.plugins.module_utils import ufw

POLICIES = "-P INPUT DROP\n-P FORWARD DROP\n"
API, MESH = "ufw allow 7443/tcp", "ufw allow in on warren0"
DNS = "ufw allow from 10.88.0.0/14 to any port 53"
FROM_TASKS, TO_TASKS = "ufw route allow from 10.88.0.0/14", "ufw route allow to 10.88.0.0/14"
ALL = [API, MESH, DNS, FROM_TASKS, TO_TASKS]


def missing(listing: str) -> list[str]:
    needed = ufw.required(
        [(7443, "tcp")], address="192.0.2.11", task_network="10.88.0.0/14", mesh_interface="warren0"
    )
    return list(ufw.missing_commands(listing, needed))


@pytest.mark.parametrize(
    ("rule", "satisfied"),
    [
        ("input -p tcp -m tcp --dport 22 -j ACCEPT", []),
        ("input -p tcp -m multiport --dports 22,7440:7450 -j ACCEPT", [API]),
        ("input -s 198.51.100.7/32 -p tcp -m tcp --dport 7443 -j ACCEPT", [API]),
        ("input -p udp -m udp --dport 7443 -j ACCEPT", []),
        ("input -p tcp -m tcp --dport 7443 -j DROP", []),
        ("input -s 192.0.2.0/24 -j ACCEPT", [API]),
        ("input -s 198.51.100.7/32 -j ACCEPT", []),
        ("input -i warren0 -j ACCEPT", [MESH]),
        ("input -s 10.0.0.0/8 -j ACCEPT", [DNS]),
        ("input -s 10.88.0.0/14 -p udp -m udp --dport 53 -j ACCEPT", []),
        ("forward -o warren0 -j ACCEPT", []),
        ("forward -s 10.88.0.0/14 -j ACCEPT", [FROM_TASKS]),
        ("forward -j ACCEPT", [FROM_TASKS, TO_TASKS]),
    ],
)
def test_a_rule_counts_for_the_traffic_that_it_accepts(rule: str, satisfied: list[str]) -> None:
    found = missing(f"{POLICIES}-A ufw-user-{rule}\n")

    assert found == [command for command in ALL if command not in satisfied]


def test_a_policy_that_accepts_needs_no_rules() -> None:
    assert missing("-P INPUT DROP\n-P FORWARD ACCEPT\n") == [API, MESH, DNS]


def test_an_extra_task_network_needs_its_own_rules() -> None:
    needed = ufw.required(
        [],
        address="192.0.2.11",
        task_network="10.88.0.0/14",
        mesh_interface="warren0",
        extra_task_networks=["10.96.0.0/14"],
    )

    extra = [each.replace("10.88.", "10.96.") for each in (DNS, FROM_TASKS, TO_TASKS)]
    assert ufw.missing_commands(POLICIES, needed) == [MESH, DNS, FROM_TASKS, TO_TASKS, *extra]
