"""Tests the stream between two real managers, from the log of one to the log of the other."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from warren.client import rotations
from warren.client.client import Client
from warren.client.connection import Connection
from warren.core.federation import credentials, stream_problems
from warren.manager.context import cluster_of
from warren.model.catalogs import ExportedPort, ExportedService
from warren.model.rollouts import UpdatePolicy
from warren.model.services import Port, Protocol, ServiceSpec
from warren.pki import certificates
from warren.state.cluster import ClusterState
from warren.state.commands import PutPeeringSpec, RemovePeering, SetDialerCredential

from tests.harness.in_memory.fixtures import start_manager
from tests.harness.in_memory.manager import InMemoryManager
from tests.harness.in_memory.peering import Pair, peer, peered

__all__ = ["peered", "start_manager"]

WEB = ServiceSpec(name="web", image="web:1", ports=(Port(target=80),), export_to=("east",))


def is_ready(state: ClusterState) -> bool:
    catalog = state.peerings["west"].catalog
    return catalog is not None and any(each.ready for each in catalog.services)


def wait_problem(manager: InMemoryManager, name: str, problem: str) -> None:
    manager.wait_until(lambda state: state.peerings[name].problem == problem)


def set_paused(manager: InMemoryManager, name: str, *, paused: bool) -> None:
    peering = manager.state.peerings[name]
    spec = replace(peering.spec, paused=paused)
    manager.commit(PutPeeringSpec(spec=spec, expected_version=peering.version))


def change_credential(east: InMemoryManager, **values: object) -> None:
    peering = east.state.peerings["west"]
    credential = replace(peering.credential, **values)
    east.commit(
        SetDialerCredential(name="west", access_id=peering.access_id, credential=credential)
    )


def reconnect(pair: Pair) -> None:
    west, east = pair
    set_paused(east, "west", paused=True)
    wait_problem(west, "east", "east has paused the peering")
    set_paused(east, "west", paused=False)


def client_of(manager: InMemoryManager, directory: Path) -> Client:
    endpoint = manager.listen_unix(directory / "w.sock")
    return Client(Connection(endpoints=(endpoint,), credentials=None, source="test"))


def test_an_export_reaches_the_peer(peered: Pair) -> None:
    west, east = peered

    west.put(WEB)
    east.wait_until(is_ready)

    port = ExportedPort(protocol=Protocol.TCP, first=80, last=80)
    assert east.state.peerings["west"].catalog.services == (
        ExportedService(name="web", number=2, ports=(port,), ready=True),
    )
    assert (west.contact("east").connected, east.contact("west").connected) == (True, True)


def test_a_rollout_writes_nothing_to_the_log_of_the_peer(peered: Pair) -> None:
    west, east = peered
    web = replace(WEB, replicas=2, update=UpdatePolicy(monitor=timedelta()))
    west.put(web)
    east.wait_until(is_ready)
    index = east.state.index

    west.put(replace(web, image="web:2"))
    west.wait_until(lambda state: all(t.revision == 2 for t in state.tasks.values() if t.wanted))
    west.put(replace(web, image="web:2", export_to=()))
    east.wait_until(lambda state: not state.peerings["west"].catalog.services)

    assert east.state.index == index + 1


@pytest.mark.parametrize("name", ["west", "east"])
def test_a_pause_shows_on_the_other_side_and_removes_nothing(peered: Pair, name: str) -> None:
    pausing, other = peered if name == "west" else reversed(peered)
    other_name = "east" if name == "west" else "west"
    catalog = other.state.peerings[name].catalog

    set_paused(pausing, other_name, paused=True)
    wait_problem(other, name, f"{name} has paused the peering")

    assert other.state.peerings[name].catalog == catalog
    set_paused(pausing, other_name, paused=False)
    wait_problem(other, name, "")


def test_a_removal_ends_the_stream_and_a_new_invitation_restores_it(peered: Pair) -> None:
    west, east = peered

    west.commit(RemovePeering(name="east", expected_version=west.state.peerings["east"].version))
    wait_problem(east, "west", stream_problems.refused("west"))

    assert east.state.peerings["west"].catalog is not None
    peer(west, east)
    assert east.state.peerings["west"].problem == ""


def test_a_silent_dialer_is_reported_and_keeps_its_catalog(
    peered: Pair, monkeypatch: pytest.MonkeyPatch
) -> None:
    west, east = peered
    monkeypatch.setattr("warren.manager.federation.session.SILENCE_GRACE", timedelta())

    east.commit(RemovePeering(name="west", expected_version=east.state.peerings["west"].version))
    wait_problem(west, "east", "east is not connected to this cluster's managers")

    assert west.state.peerings["east"].catalog is not None
    assert west.contact("east").connected is False


def test_the_dialer_follows_a_ca_rotation_without_an_overlap(peered: Pair, tmp_path: Path) -> None:
    west, east = peered

    with client_of(west, tmp_path) as client:
        client.rotate_ca(overlap=timedelta())
    west.wait_until(lambda state: cluster_of(state).ca_rotation is None)
    new_ca = cluster_of(west.state).ca_certificate
    east.wait_until(lambda state: state.peerings["west"].credential.ca_certificates == new_ca)
    west.wait_until(lambda state: not credentials.outdated_peers(state))

    assert new_ca != west.authority.certificate


def test_a_rotation_names_the_dialer_that_misses_it(peered: Pair, tmp_path: Path) -> None:
    west, east = peered
    set_paused(east, "west", paused=True)

    with client_of(west, tmp_path) as client:
        rotations.replace_ca(client, overlap=timedelta(), timeout=timedelta(seconds=30))
        warnings = rotations.ca_warnings(client.get_cluster())

    assert warnings == (
        "peer clusters that have no certificate from the new CA: east; "
        "each needs a new invitation to connect again",
    )


def test_an_old_certificate_is_renewed_with_a_new_key(peered: Pair) -> None:
    west, east = peered
    peering = east.state.peerings["west"]
    old = certificates.sign_peer(
        west.authority,
        certificates.signing_request(peering.credential.key, "east"),
        name="east",
        access_id=peering.access_id,
        now=datetime.now(UTC) - certificates.PEER_LIFETIME * 0.9,
    )

    change_credential(east, certificate=old)
    east.wait_until(lambda state: state.peerings["west"].credential.certificate != old)

    assert east.state.peerings["west"].credential.key != peering.credential.key
    reconnect(peered)
    wait_problem(west, "east", "")


def test_the_dialer_says_when_it_does_not_trust_the_managers(peered: Pair) -> None:
    west, east = peered
    set_paused(east, "west", paused=True)
    other = certificates.create_ca("other", "other", datetime.now(UTC))
    peering = east.state.peerings["west"]
    credential = replace(
        peering.credential, managers=(west.listen_tls(),), ca_certificates=other.certificate
    )
    # A new credential starts a session that has no catalog whose CAs it could follow.
    fresh = replace(peering, access_id="new", credential=credential)
    east.state = replace(east.state, peerings={"west": fresh})

    set_paused(east, "west", paused=False)

    wait_problem(east, "west", stream_problems.untrusted("west"))
