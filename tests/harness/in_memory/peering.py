"""Peers in-memory managers, whose leaders then exchange catalogs over gRPC with mutual TLS.

A change reaches the other cluster through a socket, so wait for it with `wait_until`.
"""

from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from warren.manager.context import cluster_of
from warren.model.peerings import DialerCredential, Invitation, PeeringSpec
from warren.pki import certificates
from warren.state.cluster import ClusterState
from warren.state.commands import (
    AcceptInvitation,
    PutInvitation,
    PutNodeSpec,
    RedeemInvitation,
)

from tests.harness.in_memory.manager import InMemoryManager

Pair = tuple[InMemoryManager, InMemoryManager]
LOOPBACK = ("127.0.0.1",)


@pytest.fixture
def peered(start_manager: Callable[..., InMemoryManager]) -> Pair:
    """Returns the acceptor `west` and the dialer `east`, with a link between their nodes m2."""
    west, east = start_manager("west-id"), start_manager("east-id")
    add_border_nodes(west, "m2")
    add_border_nodes(east, "m2")
    peer(west, east)
    west.wait_until(lambda state: any(link.up for link in state.peerings["east"].links))
    east.wait_until(lambda state: any(link.up for link in state.peerings["west"].links))
    return west, east


@pytest.fixture
def unpeered(start_manager: Callable[..., InMemoryManager]) -> Pair:
    """Returns `west` and `east`, which can be peered if west's invitation names `LOOPBACK`."""
    west, east = start_manager("west-id"), start_manager("east-id")
    add_border_nodes(west, "m2")
    add_border_nodes(east, "m2")
    api, join = (int(each.rpartition(":")[2]) for each in (west.listen_tls(), west.listen_join()))
    configure(west, api_port=api, join_port=join)
    return west, east


def configure(manager: InMemoryManager, **settings: Any) -> None:
    """Changes cluster settings, including those that users cannot change."""
    cluster = cluster_of(manager.state)
    changed = replace(cluster, spec=replace(cluster.spec, **settings))
    manager.state = replace(manager.state, cluster=changed)


def add_border_nodes(manager: InMemoryManager, *names: str) -> None:
    """Makes these nodes border nodes, whose simulated workers report every link as up."""
    manager.hosts.border_seed = cluster_of(manager.state).id
    for name in names:
        node = manager.state.nodes[name]
        spec = replace(node.spec, border=True)
        manager.commit(PutNodeSpec(node_id=node.id, spec=spec, expected_version=node.version))


def peer(
    acceptor: InMemoryManager,
    dialer: InMemoryManager,
    *,
    acceptor_name: str = "west",
    dialer_name: str = "east",
) -> None:
    """Peers two clusters, or renews their peering, and waits until both have a catalog."""
    credential = admit(acceptor, dialer_name, cluster_of(dialer.state).id)
    dialer.commit(
        AcceptInvitation(
            name=acceptor_name,
            cluster_id=cluster_of(acceptor.state).id,
            access_id=acceptor.state.peerings[dialer_name].access_id,
            credential=credential,
            expected_version=_version(dialer.state, acceptor_name),
            now=datetime.now(UTC),
        )
    )
    acceptor.wait_until(lambda state: state.peerings[dialer_name].catalog)
    dialer.wait_until(lambda state: state.peerings[acceptor_name].catalog)


def admit(acceptor: InMemoryManager, name: str, cluster_id: str) -> DialerCredential:
    """Creates and redeems an invitation, and returns the credential for its dialer."""
    now, key = datetime.now(UTC), certificates.new_key()
    acceptor.commit(
        PutInvitation(
            spec=PeeringSpec(name=name),
            invitation=Invitation(secret_hash="hash", expires_at=now + timedelta(hours=1)),
            expected_version=_version(acceptor.state, name),
            now=now,
        )
    )
    version = _version(acceptor.state, name)
    access_id = f"access{version}"
    acceptor.commit(
        RedeemInvitation(
            name=name, cluster_id=cluster_id, access_id=access_id, expected_version=version
        )
    )
    request = certificates.signing_request(key, name)
    return DialerCredential(
        managers=(acceptor.listen_tls(),),
        ca_certificates=acceptor.authority.certificate,
        certificate=certificates.sign_peer(
            acceptor.authority, request, name=name, access_id=access_id, now=now
        ),
        key=key,
    )


def _version(state: ClusterState, name: str) -> int:
    return state.peerings[name].version if name in state.peerings else 0


def remove_former_peer(manager: InMemoryManager, name: str) -> None:
    """Leaves the record of a removed peering with a cluster that no longer exists."""
    state = manager.state
    assert state.cluster is not None
    manager.state = replace(state, cluster=replace(state.cluster, former_peers={name: "old-id"}))
