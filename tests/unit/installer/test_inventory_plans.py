from typing import Any

import pytest
from warren.installer import plans, targets
from warren.installer.plans import EDGES, MANAGERS, WORKERS, Additions, Inventory, Request
from warren.installer.probes import Machine
from warren.installer.targets import Target
from warren.model.errors import InvalidInput

ONE = Inventory(
    hosts={"a": {"ansible_host": "192.0.2.1", "warren_acme_email": "a@b.example"}},
    groups={WORKERS: ["a"], MANAGERS: ["a"], EDGES: ["a"]},
)


def plan(inventory: Inventory, hosts: str, hostname: str = "debian", **options: Any) -> Additions:
    request = Request(targets=[targets.parse(each) for each in hosts.split()], **options)
    new = plans.new_targets(inventory, request)
    return plans.plan(inventory, request, [Machine(target=each, hostname=hostname) for each in new])


def members(additions: Additions) -> dict[str, str]:
    return {group: " ".join(hosts) for group, hosts in additions.groups.items()}


@pytest.mark.parametrize(("hosts", "managers"), [("a", "a"), ("a b", "a"), ("a b c d", "a b c")])
def test_a_new_cluster_has_one_or_three_managers_and_only_edges(hosts: str, managers: str) -> None:
    assert members(plan(Inventory(), hosts)) == {WORKERS: hosts, MANAGERS: managers, EDGES: hosts}


@pytest.mark.parametrize(
    ("hosts", "hostname", "names"),
    [
        ("DB_1.example.com", "other", "db-1"),
        ("web.north.example web.south.example", "web", "web web-south-example"),
        ("192.0.2.1 192.0.2.2", "Debian.lan", "debian 192-0-2-2"),
        ("2001:db8::1", "localhost", "2001-db8-1"),
        ("192.0.2.1", "{{ 7 * 7 }}", "7-7"),
        ("localhost", "box", "node-1"),
        ("a root@a", "box", "a"),
    ],
)
def test_nodes_get_unique_names_from_their_hosts(hosts: str, hostname: str, names: str) -> None:
    assert members(plan(Inventory(), hosts, hostname))[WORKERS] == names


def test_a_host_gets_the_variables_for_its_login_and_its_address() -> None:
    target = targets.parse("deploy@alias:2222")
    machine = Machine(target=target, hostname="box", address="192.0.2.9", needs_sudo=True)

    additions = plans.plan(ONE, Request(targets=[target], identity="/key"), [machine])

    assert additions.groups[WORKERS] == {
        "alias": {
            "ansible_host": "alias",
            "ansible_port": 2222,
            "ansible_user": "deploy",
            "ansible_become": True,
            "ansible_ssh_private_key_file": "/key",
            "warren_advertise_address": "192.0.2.9",
        }
    }


def test_a_known_host_adds_nothing_under_any_of_its_names() -> None:
    other_name = Machine(target=Target(host="alias"), hostname="a", address="192.0.2.1")

    assert not plan(ONE, "a root@192.0.2.1:22", variables={"warren_acme_email": "a@b.example"})
    assert not plans.plan(ONE, Request(targets=[other_name.target]), [other_name])


def test_an_existing_cluster_gains_managers_only_on_request() -> None:
    assert members(plan(ONE, "b c")) == {WORKERS: "b c", EDGES: "b c"}
    assert members(plan(ONE, "b c d", managers=3))[MANAGERS] == "b c"


def test_a_new_host_is_an_edge_on_request_or_if_all_nodes_are() -> None:
    without_edges = Inventory(hosts=ONE.hosts, groups={**ONE.groups, EDGES: []})

    assert members(plan(without_edges, "b")) == {WORKERS: "b"}
    assert members(plan(ONE, "b", edges=[])) == {WORKERS: "b"}
    assert members(plan(ONE, "root@b c", edges=[Target(host="b")]))[EDGES] == "b"


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"managers": 3}, "3 managers need 3 hosts, but the cluster would have 2"),
        ({"edges": [Target(host="z")]}, "z is not one of the cluster's hosts"),
        ({"variables": {"warren_acme_email": "c@d.example"}}, "already sets warren_acme_email"),
    ],
)
def test_refuses_an_impossible_request(options: dict[str, Any], message: str) -> None:
    with pytest.raises(InvalidInput, match=message):
        plan(ONE, "b", **options)


def test_refuses_another_user_for_a_known_host() -> None:
    inventory = Inventory(hosts={"a": {"ansible_user": "root"}}, groups=ONE.groups)

    with pytest.raises(InvalidInput, match="logs in to a as root"):
        plan(inventory, "deploy@a")


def test_refuses_a_host_that_would_not_get_the_settings_of_the_cluster() -> None:
    inventory = Inventory(hosts={"a": {"warren_cluster_name": "shop"}}, groups=ONE.groups)

    with pytest.raises(InvalidInput, match="add the host to the inventory yourself"):
        plan(inventory, "b")
