"""Tests the inventory validation that runs before any host is contacted."""

from ansible_collections.warren.core.plugins.filter.hosts_by_answer import hosts_by_answer
from ansible_collections.warren.core.plugins.filter.inventory_problems import inventory_problems


def test_an_odd_number_of_managers_with_additional_workers_is_accepted() -> None:
    groups = {"warren_managers": ["m1"], "warren_workers": ["m1", "w1.example.org"]}
    hostvars = {"m1": {}, "w1.example.org": {"ansible_host": "10.0.0.2"}}

    assert inventory_problems(groups, hostvars) == []


def test_an_even_number_of_managers_is_rejected_with_the_reason() -> None:
    groups = {"warren_managers": ["a", "b"]}

    assert inventory_problems(groups, {"a": {}, "b": {}}) == [
        "warren_managers: 2 managers (a, b): an even number tolerates no more failures than 1, "
        "and adds a host that can fail: use 1, 3 or 5"
    ]


def test_an_even_number_of_managers_is_accepted_on_etcd() -> None:
    hostvars = {name: {"warren_store": "etcd"} for name in "ab"}

    assert inventory_problems({"warren_managers": ["a", "b"]}, hostvars) == []


def test_an_inventory_without_managers_is_rejected() -> None:
    assert inventory_problems({"warren_workers": ["w1"]}, {"w1": {}}) == [
        "warren_managers: the group has no hosts: a cluster needs 1, 3 or 5 managers"
    ]


def test_an_edge_host_that_is_not_a_node_is_reported() -> None:
    groups = {"warren_managers": ["m1"], "warren_edges": ["m1", "e1"]}

    assert inventory_problems(groups, {"m1": {}, "e1": {}}) == [
        "warren_edges: e1 is not a node: add it to warren_workers as well"
    ]


def test_names_must_be_unique_dns_labels_and_addresses_must_be_unique() -> None:
    groups = {"warren_managers": ["büro", "web.a", "web.b"], "warren_workers": ["w1", "web.a"]}
    same = {"ansible_host": "10.0.0.9"}
    hostvars = {"büro": {}, "web.a": same, "web.b": same, "w1": {"warren_node_name": "Edge_1"}}

    assert inventory_problems(groups, hostvars) == [
        "node name 'büro' of büro is not a DNS label (a-z, 0-9 and -, at most 63 characters): "
        "set warren_node_name on the host",
        "node name 'Edge_1' of w1 is not a DNS label (a-z, 0-9 and -, at most 63 characters): "
        "set warren_node_name: edge-1 on the host",
        "node name web is used by web.a, web.b: set warren_node_name on all but one of them",
        "address 10.0.0.9 is used by web.a, web.b",
    ]


def test_numbers_that_the_agent_would_reject_are_reported() -> None:
    hostvars = {
        "m1": {"warren_image_prune_begin": 185, "warren_image_prune_end": "80"},
        "w1": {"warren_image_prune_begin": "0", "warren_image_prune_end": "-1"},
        "w2": {"warren_image_pulls_at_once": 0},
    }

    groups = {"warren_managers": ["m1"], "warren_workers": ["w1", "w2"]}
    assert inventory_problems(groups, hostvars) == [
        "warren_image_prune_begin of m1 is 185: expected a percentage from 0 to 100",
        "warren_image_prune_end of w1 is -1: expected a percentage from 0 to 100",
        "warren_image_pulls_at_once of w2 is 0: expected a number from 1 to 100",
    ]


def test_values_for_configuration_files_are_validated() -> None:
    hostvars = {
        "m1": {
            "warren_wireguard_interface": "my mesh",
            "warren_cluster_dns_domain": "warren.internal\nDNS=192.0.2.1",
        },
        "w1": {"warren_wireguard_interface": "wg-a.1", "warren_cluster_dns_domain": "svc.example"},
    }

    assert inventory_problems({"warren_managers": ["m1"], "warren_workers": ["w1"]}, hostvars) == [
        "warren_wireguard_interface of m1 is 'my mesh': expected at most 15 letters, digits and "
        ". _ + @ -",
        "warren_cluster_dns_domain of m1 is 'warren.internal\\nDNS=192.0.2.1': expected a DNS "
        "name, such as warren.internal",
    ]


def test_host_names_may_be_addresses_or_contain_underscores_and_capitals() -> None:
    hosts = ["192.0.2.11", "192.0.2.12", "DB_1.example.com"]

    assert inventory_problems({"warren_managers": hosts}, {host: {} for host in hosts}) == []


def test_hosts_are_classified_by_their_facts() -> None:
    member = {"member": {"cluster": "demo"}, "serves": True}
    hostvars = {
        "a": {"ansible_facts": {"warren_host": member}},
        "b": {"ansible_facts": {"warren_host": {**member, "serves": False}}},
        "c": {"ansible_facts": {"warren_host": {"member": {}, "serves": False}}},
        "d": {},
    }

    assert hosts_by_answer(["a", "b", "c", "d"], hostvars) == {
        "serving": ["a"],
        "members": ["a", "b"],
        "bare": ["c"],
        "silent": ["d"],
        "unreachable": [],
        "clusters": {"a": "demo", "b": "demo"},
    }


def test_only_manager_facts_from_this_run_describe_the_cluster() -> None:
    """Facts may come from a cache that predates the cluster."""
    bare = {"warren_host": {"member": {}, "serves": False}}
    member = {"warren_host": {"member": {"cluster": "demo"}, "serves": True}}
    hostvars = {
        "cached": {"ansible_facts": bare},
        "here": {"ansible_facts": bare, "__preflight_answer": {"ansible_facts": member}},
        "off": {"ansible_facts": bare, "__preflight_answer": {"unreachable": True}},
        "outside": {"ansible_facts": bare},
        "gone": {"ansible_facts": member},
    }
    asked = [
        {"item": "outside", "ansible_facts": member},
        {"item": "gone", "unreachable": True},
    ]

    assert hosts_by_answer(list(hostvars), hostvars, asked) == {
        "serving": ["here", "outside"],
        "members": ["here", "outside"],
        "bare": [],
        "silent": ["cached", "off", "gone"],
        "unreachable": ["off", "gone"],
        "clusters": {"here": "demo", "outside": "demo"},
    }


def test_a_third_border_node_is_reported() -> None:
    answers = {"a": True, "b": "yes", "c": "True", "d": "no"}
    hostvars = {host: {"warren_node_border": answer} for host, answer in answers.items()}

    assert inventory_problems(
        {"warren_managers": ["a"], "warren_workers": [*answers]}, hostvars
    ) == ["warren_node_border is true for 3 hosts (a, b, c): a cluster has at most 2 border nodes"]
