"""Tests real manager processes on the Raft engine, which needs a majority of them."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from warren.api import channels
from warren.api.methods import METHODS
from warren.client import daemon_pages
from warren.model.errors import FailedPrecondition, Unavailable, WarrenError

from tests.contract.support.manager_clusters import apply, leader_of, stale_services, three_managers
from tests.contract.support.manager_processes import (
    Host,
    hosts,
    manager_token,
    members,
    wait_until,
)


@pytest.fixture
def three(tmp_path: Path) -> Iterator[list[Host]]:
    """Provides a cluster of three managers that joined one at a time."""
    with three_managers(tmp_path, etcd=None) as made:
        yield made


def test_a_manager_without_quorum_serves_only_stale_reads(three: list[Host]) -> None:
    apply(three[0], "kept")
    wait_until(lambda: stale_services(three[2]) == ["kept"], "m3 has it")
    for host in three[:2]:
        host.kill()

    assert stale_services(three[2]) == ["kept"]
    with three[2].client(timeout=1.5) as client, pytest.raises(Unavailable, match="majority"):
        client.list_services()


def test_the_error_reports_a_lost_quorum(three: list[Host]) -> None:
    three[0].kill()
    three[1].kill()

    def refusal() -> str:
        with three[2].client(timeout=1.0) as client:
            try:
                client.list_services()
            except WarrenError as error:
                return f"{type(error).__name__}: {error}"
        return ""

    expected = "Unavailable: no leader: a quorum (majority) of the managers must be reachable"
    wait_until(lambda: refusal() == expected, "the refusal")


def test_a_new_manager_that_no_leader_has_reached_is_unavailable(tmp_path: Path) -> None:
    with hosts(tmp_path, 2) as (first, new):
        first.create()
        first.start()
        wait_until(first.cluster, "m1 serves")
        new.join(manager_token(first), first)
        first.kill()
        new.start()
        wait_until(lambda: "not yet a member" in new.log, "m2 serves")

        with channels.for_user(f"unix:{new.config.socket_path}", None) as channel:
            calls = [channel.unary_stream(each.path)(b"", timeout=1.5) for each in METHODS]
            codes = {each.name: call.code().name for each, call in zip(METHODS, calls, strict=True)}
        metrics = daemon_pages.read(new.config.metrics_socket_path, "/metrics")

    assert [name for name, code in codes.items() if code == "INTERNAL"] == [], new.log
    assert codes["ApplyService"] == codes["GetService"] == "UNAVAILABLE"
    assert "warren_raft_is_leader 0" in metrics


def test_a_manager_needed_for_quorum_is_not_removed(three: list[Host]) -> None:
    leader = leader_of(three)
    dead, stays = (host for host in three if host is not leader)
    dead.kill()
    sentence = (
        f"removing {stays.name} would leave 1 of 2 managers reachable, but a quorum requires 2"
    )

    with leader.client() as client:
        wait_until(lambda: dead.name not in members(leader.cluster()), "it is missed")
        with pytest.raises(FailedPrecondition, match=f"^{sentence}$"):
            client.delete_node(stays.name, force=True)
