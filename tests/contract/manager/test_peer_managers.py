"""Tests that a dialer follows real manager processes to addresses that no invitation has named."""

from dataclasses import replace
from pathlib import Path

from warren.model.nodes import NodeRole, NodeSpec
from warren.model.peerings import PeeringState

from tests.contract.support.manager_processes import (
    Host,
    form_cluster,
    hosts,
    manager_token,
    members,
    wait_until,
)


def known_managers(dialer: Host) -> tuple[str, ...]:
    """Returns the managers in the acceptor's catalog while the dialer is connected."""
    with dialer.client() as client:
        view = client.get_peering("west")
    is_connected = view.state is PeeringState.CONNECTED and view.catalog is not None
    return view.catalog.managers if is_connected else ()


def test_the_dialer_finds_the_successor_of_the_only_manager(tmp_path: Path) -> None:
    with hosts(tmp_path, 3) as (old, new, dialer):
        # Both clusters give their first node the same mesh address.
        dialer.spec = replace(dialer.spec, raft_port=dialer.spec.raft_port + 1)
        for host in old, dialer:
            with form_cluster([host]).client() as client:
                client.apply_node(host.name, NodeSpec(name="", roles=(), border=True), ["border"])
        with old.client() as acceptor, dialer.client() as client:
            client.accept_peering("west", acceptor.invite_peer("east").token)
        new.join(manager_token(old), old)
        new.start()
        wait_until(lambda: members(new.cluster()) == ["m1", "m2"], "m2 is a member")
        wait_until(lambda: len(known_managers(dialer)) == 2, "the dialer knows both")
        dialer.kill()

        with new.client() as client:
            worker = NodeSpec(name="", roles=(NodeRole.WORKER,))
            client.apply_node(old.name, worker, ["roles"])
        old.kill()
        dialer.start()

        wait_until(dialer.cluster, "the dialer serves")
        expected = (f"{new.address}:{new.spec.api_port}",)
        wait_until(lambda: known_managers(dialer) == expected, "the dialer has found m2")
