"""Tests warren_peering, warren_peering_info and peering.yml."""

import re
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from warren.bootstrap import invitations, tokens
from warren.client import connect, contexts, issuing
from warren.model.accesses import AccessRole
from warren.state.commands import RemovePeering

from tests.harness.in_memory.peering import LOOPBACK, Pair, configure, remove_former_peer, unpeered
from tests.modules.conftest import Call, Play, PlayResult, task

__all__ = ["unpeered"]

PLAYBOOK = (
    "peering.yml",
    *("-e", "warren_peering_acceptor=west", "-e", "warren_peering_dialer=east"),
    *("-e", "warren_peering_manager_addresses=127.0.0.1"),
)
WEST, EAST = {"context": "west", "name": "east"}, {"context": "east", "name": "west"}
INVITED = {**WEST, "state": "invited", "manager_addresses": list(LOOPBACK)}


@pytest.fixture
def clusters(
    unpeered: Pair, environment: dict[str, str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Pair:
    """Gives each of the two clusters a context."""
    monkeypatch.setenv("WARREN_CONFIG_DIR", environment["WARREN_CONFIG_DIR"])
    for name, manager in zip(("west", "east"), unpeered, strict=True):
        with connect(endpoints=[manager.listen_unix(tmp_path / name)]) as client:
            issued = issuing.issue(client, "anna", role=AccessRole.OPERATOR, valid=timedelta(1))
        # A renewal would bring back the made-up addresses of the managers.
        contexts.save(name, replace(issued, endpoints=(manager.listen_tls(),), renew_at=""))
    return unpeered


def changed(result: PlayResult) -> int:
    assert result.code == 0, result.output
    return int(re.findall(r"changed=(\d+)", result.output)[-1])


@pytest.mark.usefixtures("clusters")
def test_the_modules_peer_two_clusters_once(call: Call) -> None:
    checked, invited = call(
        task("warren_peering", INVITED, check=True), task("warren_peering", INVITED)
    ).results
    accept = {**EAST, "token": invited["token"]}

    predicted, accepted, again, linked, reinvited, found = call(
        task("warren_peering", accept, check=True),
        task("warren_peering", accept, diff=True),
        task("warren_peering", accept),
        task("warren_peering", WEST),
        task("warren_peering", INVITED),
        task("warren_peering_info", {"context": "east"}),
    ).results

    results = checked, invited, predicted, accepted, again, linked, reinvited
    assert [each["changed"] for each in results] == [True] * 4 + [False] * 3
    assert (predicted["diff"], "token" in reinvited) == (accepted["diff"], False)
    assert [(p["name"], p["state"], p["links"][0]["up"]) for p in found["peerings"]] == [
        ("west", "connected", True)
    ]


@pytest.mark.usefixtures("clusters")
def test_a_wait_fails_with_its_reason_and_a_peering_is_paused_and_removed(call: Call) -> None:
    _, waited, paused, resumed, removed, missing = call(
        task("warren_peering", INVITED),
        task("warren_peering", {**WEST, "wait_timeout": 0}),
        task("warren_peering", {**WEST, "state": "paused"}, diff=True),
        task("warren_peering", {**WEST, "wait": False}),
        task("warren_peering", {**WEST, "state": "absent"}),
        task("warren_peering", WEST),
    ).results

    assert waited["msg"].endswith("waiting for east to accept the invitation")
    assert [paused["diff"][key]["paused"] for key in ("before", "after")] == [False, True]
    assert (resumed["changed"], removed["peering"], missing["error"]) == (True, {}, "NotFound")


def test_the_playbook_replaces_a_peer_only_after_it_is_forgotten(
    clusters: Pair, call: Call, playbook: Play
) -> None:
    remove_former_peer(clusters[0], "east")
    secret = {"context": "west", "name": "key", "value": "s3cret", "export_to": ["east"]}
    call(task("warren_secret", secret))
    forget = {**WEST, "state": "forgotten"}

    refused = playbook(*PLAYBOOK)
    results = call(*(task("warren_peering", forget, check=c) for c in (True, False, False))).results

    assert (refused.code != 0, "warren peering forget east" in refused.output) == (True, True)
    assert [each["changed"] for each in results] == [True, True, False]
    assert changed(playbook(*PLAYBOOK)) == 2


def test_the_playbook_peers_and_repairs_without_showing_the_token(
    clusters: Pair, playbook: Play
) -> None:
    west, _ = clusters

    first = playbook(*PLAYBOOK, "--diff", "-vvv")
    second = playbook(*PLAYBOOK)
    west.commit(RemovePeering(name="east", expected_version=west.state.peerings["east"].version))
    checked, left = playbook(*PLAYBOOK, "--check"), dict(west.state.peerings)
    repaired = playbook(*PLAYBOOK)

    assert [changed(each) for each in (first, second, checked, repaired)] == [2, 0, 2, 2]
    assert (left, west.contact("east").connected) == ({}, True)
    shown = set(re.findall(r"warren-1-p-\w+-(\w+)", first.output))
    assert shown == {tokens.base32(invitations.PLACEHOLDER_SECRET)}


def test_the_playbook_changes_nothing_if_the_dialer_would_refuse(
    clusters: Pair, playbook: Play
) -> None:
    west, east = clusters
    configure(east, link_network="10.200.0.0/16")

    result = playbook(*PLAYBOOK)

    assert (result.code, "no free /24 block in common" in result.output) == (2, True)
    assert west.state.peerings == {}
