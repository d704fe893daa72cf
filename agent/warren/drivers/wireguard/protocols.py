"""Defines the interface of the mesh."""

from dataclasses import dataclass
from datetime import datetime
from typing import Protocol

from warren.model.assignments import Peer


@dataclass(frozen=True, slots=True, kw_only=True)
class MeshConfig:
    """The desired state of the mesh interface."""

    address: str
    """The mesh address of this node."""
    mesh_network: str
    task_network: str
    """The network that is routed into the mesh, except for this node's subnet. If empty, only the
    peers' networks are routed.
    """
    extra_task_networks: tuple[str, ...] = ()
    """More networks that are treated like `task_network`."""
    subnet: str = ""
    """The part of the task network that belongs to this node. Addresses in it without a task are
    unreachable. If there is no task network, this is a network behind this host.
    """
    listen_port: int
    peers: tuple[Peer, ...]
    mtu: int = 0
    """The interface's MTU. A value of 0 derives it from the underlay."""
    keepalive_s: int = 25
    """The keepalive interval for idle peers. A value of 0 disables keepalives."""
    keepalive_to_all: bool = True
    """True if every peer gets keepalives, and False if only those that need them do."""
    endpoint: str = ""
    """The endpoint that this node advertises, if it is known."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PeerStatus:
    """A peer as the device reports it. During a key rotation, one node may have two."""

    public_key: str
    endpoint: str
    allowed_ips: tuple[str, ...]
    latest_handshake: datetime | None
    received_bytes: int = 0
    sent_bytes: int = 0
    idle: bool = False
    """True if the peer needs no keepalives and has answered all traffic. Its last handshake may
    then be of any age.
    """


class Mesh(Protocol):
    """The WireGuard interface of this host, with its address and routes."""

    async def public_key(self) -> str:
        """Returns the base64 public key. The private key is created on demand and stays local."""

    async def next_public_key(self) -> str:
        """Returns the public key that this host will use next, and creates it if necessary."""

    async def switch_key(self) -> None:
        """Activates the next key, if there is one, starting with the next `apply`."""

    async def mtu(self) -> int:
        """Returns the underlay's MTU minus the tunnel overhead."""

    async def apply(self, config: MeshConfig) -> None:
        """Applies the config, and leaves peers that are already correct untouched.

        Call this every few seconds as well, so that unresponsive peers are tried at their other
        endpoints. Peers that cannot be configured are reported in a DriverError after all others
        have been applied.
        """

    async def peers(self) -> tuple[PeerStatus, ...]:
        """Returns the peers that the device reports."""

    async def close(self) -> None:
        """Closes sockets. The interface stays."""
