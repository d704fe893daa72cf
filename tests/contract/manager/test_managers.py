"""Tests real manager processes that grow from one to three and survive each other's failures.

The tests run on both storage engines. They take seconds each, are bounded by deadlines, and use
only loopback addresses.
"""

import json
import threading
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from warren.client import daemon_pages
from warren.model.audit import breaches
from warren.model.nodes import NodeRole, NodeSpec
from warren.model.services import ServiceSpec

from tests.contract.support.etcd_servers import EtcdCluster
from tests.contract.support.manager_clusters import (
    EVERYONE,
    apply,
    leader_of,
    services,
    three_managers,
)
from tests.contract.support.manager_processes import (
    DEADLINE,
    Host,
    members,
    wait_until,
)


@pytest.fixture
def three(tmp_path: Path, store_etcd: EtcdCluster | None) -> Iterator[list[Host]]:
    """Provides a cluster of three managers that joined one at a time."""
    with three_managers(tmp_path, store_etcd) as made:
        yield made


def test_every_manager_answers_for_the_cluster(three: list[Host]) -> None:
    apply(three[0], "first")
    apply(three[1], "second")
    apply(three[2], "third")

    answers = [services(host) for host in three]

    assert answers == [["first", "second", "third"]] * 3


def test_every_manager_has_the_audit_trail_and_lets_root_inspect_it(three: list[Host]) -> None:
    apply(three[0], "audited")

    def trails() -> list[list[str]]:
        found = []
        for host in three:
            with host.client() as client:
                found.append(list(client.audit()))
        return found

    wait_until(lambda: len({tuple(trail) for trail in trails()}) == 1, "the same trail on all")
    first, *_ = trails()
    assert json.loads(first[-1])["by"] == "root"
    assert json.loads(first[-1])["changes"][0]["object"] == "service audited"
    assert list(breaches(first)) == []
    for host in three:
        config = host.config
        assert "warren_raft_is_leader" in daemon_pages.read(config.metrics_socket_path, "/metrics")
        tasks = daemon_pages.read(config.debug_socket_path("manager"), "/tasks")
        assert "Leadership.run" in tasks


def test_another_manager_leads_when_the_leader_is_killed(three: list[Host]) -> None:
    apply(three[0], "before")
    leader = leader_of(three)
    leader.kill()
    living = [host for host in three if host is not leader]

    apply(living[0], "after")

    assert [services(host) for host in living] == [["after", "before"]] * 2
    leader.start()
    wait_until(lambda: members(leader.cluster()) == EVERYONE, "it is back")
    assert services(leader) == ["after", "before"]


def test_a_leader_that_restarts_hands_over_and_fails_no_call(three: list[Host]) -> None:
    apply(three[0], "before")
    leader = leader_of(three)
    living = [host for host in three if host is not leader]
    with living[0].client(timeout=10.0) as client:
        spec = ServiceSpec(name="before", image="example/web:1", replicas=0)
        stop = threading.Thread(target=leader.terminate)
        stop.start()
        for number in range(200):
            labels = {"n": str(number)}
            client.apply_service(replace(spec, labels=labels), ["replicas", "labels"])
        stop.join()
        last = client.get_service("before").service.spec.labels

    assert last == {"n": "199"}
    assert "transferred leadership to" in leader.log


def test_a_demoted_leader_hands_over_and_stops(three: list[Host]) -> None:
    leader = leader_of(three)
    asked = next(host for host in three if host is not leader)
    with asked.client() as client:
        applied = client.apply_node(
            leader.name, NodeSpec(name="", roles=(NodeRole.WORKER,)), ["roles"]
        )
        view = client.get_cluster()

    assert applied.changed
    assert leader.name not in [manager.node.spec.name for manager in view.managers]
    assert view.leader not in ("", leader.name)
    wait_until(lambda: "no longer a manager; stopping" in leader.log, "its daemon has noticed")
    assert leader.process is not None
    assert leader.process.wait(timeout=DEADLINE) == 0
    assert list(leader.config.state_dir.glob("raft*")) == []
    assert list(leader.config.state_dir.glob("etcd*")) == []
    assert list(leader.config.state_dir.glob("store*")) == []


def test_a_manager_that_was_removed_while_it_was_down_cannot_return(three: list[Host]) -> None:
    leader = leader_of(three)
    dead, stays = (host for host in three if host is not leader)
    dead.kill()

    with leader.client() as client:
        wait_until(lambda: dead.name not in members(leader.cluster()), "it is missed")
        removed = client.delete_node(dead.name, force=True)
    dead.start()

    assert removed
    wait_until(lambda: "was removed" in dead.log, "it is told why it cannot come back")
    assert members(leader.cluster()) == sorted([leader.name, stays.name])


def test_the_state_survives_a_kill_of_all_managers(three: list[Host]) -> None:
    apply(three[1], "kept")
    for host in three:
        host.kill()
    for host in three:
        host.start()

    wait_until(lambda: all(members(host.cluster()) == EVERYONE for host in three), "all back")

    assert [services(host) for host in three] == [["kept"]] * 3


def test_a_graceful_stop_transfers_leadership(three: list[Host]) -> None:
    leader = leader_of(three)

    status = leader.terminate()

    assert status == 0
    living = [host for host in three if host is not leader]
    assert leader_of(living) is not leader
    assert leader.log.splitlines()[-1].endswith("manager stopped")
