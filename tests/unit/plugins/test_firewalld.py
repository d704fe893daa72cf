"""Tests the planning of firewalld rules. tests/hosts/host_traits runs the real firewalld."""

import copy
import json
from typing import Any

import pytest
from ansible_collections.warren.core.plugins.module_utils.firewall import firewalld
from ansible_collections.warren.core.plugins.module_utils.firewall.firewall_plans import File, Needs
from ansible_collections.warren.core.plugins.module_utils.firewall.firewalld import Firewalld, Rule

TASKS = "10.88.0.0/14"
API = Needs(address="192.0.2.11", ports=((7443, "tcp"),))
NODE = API._replace(
    edge_ports=((80, "tcp"),),
    mesh_interface="warren0",
    mesh_network="10.86.0.0/16",
    task_networks=(TASKS,),
)
REJECT = f'rule priority="32767" family="ipv4" source address="{TASKS}" reject'
Settings = dict[str, list[str]]


def a_firewalld(**settings: Settings) -> Firewalld:
    zones = {"public": {}, "internal": {}, "trusted": {"target": ["ACCEPT"]}, **settings}
    return Firewalld(zones, copy.deepcopy(zones), services={"api": ["7443/tcp"]})


def after(state: Firewalld, steps: list[Any]) -> Firewalld:
    """Returns the state after the steps."""
    state = copy.deepcopy(state)
    for step in steps:
        if isinstance(step, File):
            entries = json.loads(step.content or "[]")
            state = state._replace(recorded=frozenset(Rule(**each) for each in entries))
            continue
        zones = state.permanent if "--permanent" in step.argv else state.runtime
        (_, name), *changes = (word.split("=", 1) for word in step.argv if "=" in word)
        for option, value in changes:
            verb, kind = option[2:].split("-", 1)
            values = zones[name].setdefault(kind, [])
            (values.remove if verb == "remove" else values.append)(value)
            if not values:
                del zones[name][kind]
    return state


def test_the_listing_is_parsed() -> None:
    listing = (
        "public (default, active)\n  target: default\n  ports: 22/tcp 53/udp\n  sources: \n"
        f"  rich rules: \n\t{REJECT}\n\ndrop\n  target: DROP\n"
    )

    assert firewalld.parse_zones(listing) == {
        "public": {
            "target": ["default"],
            "port": ["22/tcp", "53/udp"],
            "source": [],
            "rich rule": [],
            "rich-rule": [REJECT],
        },
        "drop": {"target": ["DROP"]},
    }


def test_tasks_are_restricted_before_they_are_trusted() -> None:
    commands = a_firewalld().missing_commands(NODE)

    assert [each for each in commands if "--permanent" not in each] == [
        "firewall-cmd --zone=public --add-port=7443/tcp --add-port=80/tcp",
        "firewall-cmd --zone=trusted --add-port=53/udp --add-port=53/tcp --add-port=7443/tcp "
        "--add-port=80/tcp",
        f"firewall-cmd --zone=trusted '--add-rich-rule={REJECT}'",
        f"firewall-cmd --zone=trusted --add-source={TASKS}",
        "firewall-cmd --zone=trusted --change-interface=warren0",
    ]


@pytest.mark.parametrize(
    "settings",
    [
        {},
        {"public": {"port": ["7443/tcp"]}},
        {"trusted": {"target": ["ACCEPT"], "source": [TASKS], "port": ["53/udp"]}},
    ],
)
def test_removal_restores_the_rules_after_an_interruption_at_any_command(
    settings: dict[str, Settings],
) -> None:
    before = a_firewalld(**settings)
    steps = before.additions(NODE)

    for count in range(0, len(steps) + 1, 2):
        interrupted = after(before, steps[:count])
        done = after(interrupted, interrupted.additions(NODE))

        assert (done.additions(NODE), done.removals(NODE), done.conflicts(NODE)) == ([], [], [])
        assert after(done, done.removals(Needs())) == before
        assert after(interrupted, interrupted.removals(Needs())) == before


@pytest.mark.parametrize("scope", ["runtime", "permanent"])
def test_a_rule_that_the_administrator_has_in_one_scope_stays_there(scope: str) -> None:
    before = a_firewalld()._replace(**{scope: a_firewalld(public={"port": ["7443/tcp"]}).runtime})
    opened = after(before, before.additions(API))

    closed = after(opened, opened.removals(Needs()))

    assert opened.runtime == opened.permanent
    assert getattr(closed, scope) == getattr(before, scope)
    assert closed.permanent == before.permanent


@pytest.mark.parametrize(
    ("settings", "is_open"),
    [
        ({"public": {"port": ["7000-8000/tcp"]}}, True),
        ({"public": {"port": ["7443/udp"]}}, False),
        ({"public": {"service": ["api"]}}, True),
        ({"public": {"target": ["ACCEPT"]}}, True),
        ({"public": {"rich-rule": ['rule port port="7443" protocol="tcp" accept']}}, True),
        ({"public": {"rich-rule": ['rule port port="7443" protocol="tcp" drop']}}, False),
        ({"public": {"rich-rule": ['rule service name="api" accept']}}, True),
        ({"internal": {"port": ["7443/tcp"]}}, False),
        ({"internal": {"port": ["7443/tcp"], "source": ["198.51.100.0/24"]}}, True),
    ],
)
def test_a_port_that_the_administrator_has_opened_is_not_opened_further(
    settings: dict[str, Settings], is_open: bool
) -> None:
    assert (a_firewalld(**settings).additions(API) == []) is is_open


def test_only_ingress_ports_are_opened_in_the_zone_of_the_default_route() -> None:
    before = a_firewalld(internal={"interface": ["eth1"]})._replace(
        interfaces={"192.0.2.11": "eth1"}, uplinks=("eth0",)
    )

    zones = after(before, before.additions(NODE)).runtime

    assert zones["internal"]["port"] == ["7443/tcp", "80/tcp"]
    assert zones["public"]["port"] == ["80/tcp"]


@pytest.mark.parametrize(
    ("address", "public_address", "expected"),
    [
        ("203.0.113.1", "", {"public"}),
        ("192.0.2.11", "203.0.113.1", {"internal", "public"}),
        ("192.0.2.11", "198.51.100.1", {"internal", "public"}),
    ],
)
def test_the_ports_are_opened_where_packets_to_the_public_address_arrive(
    address: str, public_address: str, expected: set[str]
) -> None:
    before = a_firewalld(internal={"interface": ["eth1"]}, public={"interface": ["eth0"]})._replace(
        interfaces={"192.0.2.11": "eth1", "198.51.100.1": "eth0"},
        uplinks=("eth0",),
        default_zone="internal",
    )
    needs = API._replace(address=address, public_address=public_address)

    zones = after(before, before.additions(needs)).runtime

    assert {name for name, zone in zones.items() if "7443/tcp" in zone.get("port", ())} == expected


def test_the_ports_move_to_the_configured_zone() -> None:
    state = after(a_firewalld(), a_firewalld().additions(API))
    needs = API._replace(zones=("internal",))

    state = after(state, state.additions(needs))
    state = after(state, state.removals(needs))

    assert state.runtime == a_firewalld(internal={"port": ["7443/tcp"]}).runtime


def test_a_network_in_a_zone_of_the_administrator_is_reported_and_not_moved() -> None:
    state = a_firewalld(internal={"source": [TASKS]})

    (conflict,) = state.conflicts(NODE)

    assert conflict.startswith(f"{TASKS} belongs to the firewalld zone internal")
    assert [each for each in state.missing_commands(NODE) if TASKS in each] == []


def test_a_rule_that_someone_has_deleted_is_forgotten() -> None:
    state = a_firewalld()._replace(recorded=frozenset({Rule("runtime", "public", "port", "1/tcp")}))

    assert state.removals(API) == [File(firewalld.RECORD, "", is_internal=True)]


def test_a_kept_port_is_not_closed() -> None:
    state = after(a_firewalld(), a_firewalld().additions(API))

    assert state.removals(Needs()) != []
    assert state.removals(Needs(kept_ports=API.ports)) == []
