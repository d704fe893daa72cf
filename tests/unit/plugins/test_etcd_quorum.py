"""Tests which etcd members may be stopped or removed."""

from itertools import product

import pytest
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_host import EtcdError
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_quorum import (
    Member,
    removals,
    require_stoppable,
)


def members(names: str, *, down: str = "", learners: str = "") -> list[Member]:
    return [
        Member(f"id-{each}", each, f"url-{each}", "", each not in down + learners, each in learners)
        for each in names
    ]


@pytest.mark.parametrize(
    ("hosts", "empty", "requested", "removed"),
    [
        pytest.param({"a": "url-a"}, [], [], "", id="missing from the inventory"),
        pytest.param({}, [], ["c"], "c", id="by name"),
        pytest.param({}, [], ["id-c"], "c", id="by ID"),
        pytest.param({"x": "url-c"}, ["x"], [], "c", id="an empty host at its address"),
        pytest.param({"c": "url-x"}, ["c"], [], "c", id="an empty host with its name"),
        pytest.param({"x": "url-c", "c": "url-x"}, ["c"], [], "", id="renamed"),
        pytest.param({}, [], ["a", "c"], "ca", id="unhealthy first"),
    ],
)
def test_a_removal_needs_a_request_or_an_empty_host(
    hosts: dict[str, str], empty: list[str], requested: list[str], removed: str
) -> None:
    found = removals(members("abc", down="c"), hosts, empty, requested)

    assert "".join(each.name for each in found) == removed


@pytest.mark.parametrize(
    "cluster", [members("a"), members("abc", down="c"), members("ab", learners="b")]
)
def test_a_removal_that_loses_the_quorum_is_refused(cluster: list[Member]) -> None:
    with pytest.raises(EtcdError, match=r"cannot remove a from etcd: .* not a quorum"):
        removals(cluster, {}, [], ["a"])


def test_every_step_of_a_removal_keeps_the_quorum() -> None:
    subsets = ["".join(each) for each in product(*(("", name) for name in "abcde"))]
    for down, requested in product((each for each in subsets if len(each) < 3), subsets):
        cluster = members("abcde", down=down)
        remaining = set("abcde") - set(requested)
        if 2 * len(remaining - set(down)) > len(remaining):
            for member in removals(cluster, {}, [], list(requested)):
                cluster.remove(member)
                assert 2 * sum(each.is_healthy for each in cluster) > len(cluster)
            assert {each.name for each in cluster} == remaining


def test_only_the_unhealthy_voter_may_stop_while_there_is_one() -> None:
    require_stoppable(members("abc", down="c"), "url-c")
    require_stoppable(members("abcd", learners="d"), "url-a")
    with pytest.raises(EtcdError, match="member a while etcd is unhealthy on c"):
        require_stoppable(members("abc", down="c"), "url-a")
