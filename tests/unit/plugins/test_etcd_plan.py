"""Tests when etcd may be created, extended or deleted."""

from typing import Any

import pytest
from ansible_collections.warren.core.plugins.filter.etcd_plan import etcd_plan

ALL = ("e1", "e2", "e3")
GROUPS = {"warren_etcd": ALL, "warren_managers": ("m1", "m2")}
EMPTY = {"has_data": False, "ca": "", "is_installed": False}
ALL_EMPTY = dict.fromkeys(ALL, EMPTY)
ON_ETCD = {"engine": "etcd", "name": "m"}
SILENT = None


def plan(hosts: dict[str, Any], selected: tuple[str, ...] = ALL, **options: Any) -> dict[str, Any]:
    """Plans for three intact members and two bare managers, except for what `hosts` changes."""
    results = []
    for name in (*ALL, "m1", "m2"):
        changes = hosts.get(name, {})
        member = {"has_data": True, "ca": "CA", "is_installed": True, "record": {}, "problems": []}
        member |= {"peer_url": f"{name}:2380", "client_url": f"{name}:2379", **(changes or {})}
        answer = {"member": member, "manager": {"engine": "raft", "name": "", **(changes or {})}}
        results.append({"item": name, **({"unreachable": True} if changes is SILENT else answer)})
    return etcd_plan(results, GROUPS, selected, **options)


@pytest.mark.parametrize(
    ("hosts", "selected", "expected"),
    [
        (ALL_EMPTY, ALL, (True, "e1", ["e2", "e3"])),
        (ALL_EMPTY | {"e2": {"has_data": False}}, ALL, (True, "e2", ["e1", "e3"])),
        (ALL_EMPTY | {"m1": SILENT, "m2": {"name": "m2"}}, ("e3",), (True, "e3", [])),
        ({"e1": EMPTY, "e2": SILENT}, ("e1",), (False, "e3", ["e1"])),
        ({"e1": EMPTY}, ("e2",), (False, "e2", [])),
    ],
)
def test_one_host_has_or_creates_etcd_and_the_selected_empty_ones_join(
    hosts: dict[str, Any], selected: tuple[str, ...], expected: tuple[Any, ...]
) -> None:
    found = plan(hosts, selected)

    assert (found["creates"], found["admin"], found["empty"], found["problems"]) == (*expected, [])


@pytest.mark.parametrize(
    ("hosts", "options", "reason"),
    [
        (ALL_EMPTY | {"e3": SILENT}, {}, "new etcd: e3 did not respond"),
        (ALL_EMPTY | {"e3": SILENT}, {"remove": ["e3"]}, "new etcd: e3 did not respond"),
        (ALL_EMPTY | {"e3": EMPTY | {"record": {"name": "e3"}}}, {}, "its data is missing"),
        (ALL_EMPTY | {"m2": ON_ETCD}, {}, "the cluster of m2 is already stored"),
        (ALL_EMPTY | {"m2": SILENT}, {}, "new etcd: m2 did not respond"),
        (ALL_EMPTY | {"e1": {}}, {"remove": ["e1"]}, "add the new members first"),
        ({"e3": {"ca": "other"}}, {"remove": ["e3"]}, "(e1, e2) and (e3) belong to different"),
        ({"e3": {"record": {"peer_url": "old:2380"}}}, {}, "cannot move from old:2380 to e3:2380"),
        ({"e3": {"problems": ["port in use"]}}, {}, "e3: port in use"),
        ({"m2": ON_ETCD}, {"remove": ALL}, "the cluster of m2 is stored in it"),
        ({"m2": SILENT}, {"remove": ALL, "reset": ["m2"]}, "m2 did not respond"),
        ({"e3": SILENT}, {"remove": ALL}, "cannot reach e3"),
        ({}, {"remove": ALL, "selected": ("e1", "e2")}, "cannot reach e3"),
    ],
)
def test_an_unsafe_change_is_refused(
    hosts: dict[str, Any], options: dict[str, Any], reason: str
) -> None:
    (problem,) = plan(hosts, **options)["problems"]

    assert reason in problem


def test_an_etcd_that_no_manager_uses_is_deleted_on_request() -> None:
    found = plan({"e3": EMPTY}, remove=ALL)

    assert (found["destroys"], found["uninstall"], found["problems"]) == (True, ["e1", "e2"], [])
