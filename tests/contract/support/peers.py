"""Builds peers and mesh configurations with defaults for tests."""

from ipaddress import IPv4Address

from warren.drivers.wireguard.protocols import MeshConfig
from warren.model.assignments import Peer
from warren.testing.builders import a_mesh_key


def a_peer(number: int, *, key: str = "", endpoint: str = "", subnet: str = "") -> Peer:
    """Returns the peer `n<number>`, with its own underlay, mesh and task network addresses."""
    return Peer(
        node_id=f"id{number}",
        name=f"n{number}",
        public_key=key or a_mesh_key(f"n{number}"),
        endpoint=endpoint or f"192.168.9.{number}:51820",
        address=f"10.86.0.{number}",
        subnet=subnet or f"10.88.{number}.0/24",
    )


def many_peers(count: int) -> tuple[Peer, ...]:
    """Returns up to 1,022 peers of node `n1`. Their endpoints are closed loopback ports."""
    return tuple(
        Peer(
            node_id=f"id{number}",
            name=f"n{number:04}",
            public_key=a_mesh_key(f"n{number}"),
            endpoint=f"127.0.0.1:{20000 + number}",
            address=str(IPv4Address("10.86.0.0") + number),
            subnet=f"{IPv4Address('10.88.0.0') + 256 * number}/24",
        )
        for number in range(2, 2 + count)
    )


def a_config(*peers: Peer, number: int = 1, listen_port: int = 51820) -> MeshConfig:
    """Returns the mesh configuration of node `n<number>`."""
    return MeshConfig(
        address=f"10.86.0.{number}",
        mesh_network="10.86.0.0/16",
        task_network="10.88.0.0/14",
        subnet=f"10.88.{number}.0/24",
        listen_port=listen_port,
        peers=peers,
    )
