"""Defines floating addresses, which move between ingress nodes by VRRP.

The inventory sets them, and the nodes elect the holder among themselves. The managers only tell the
nodes about each other, and store what they report.
"""

from datetime import datetime

from warren.model.records import dataclass


@dataclass(frozen=True, slots=True, kw_only=True)
class FloatingAddress:
    """A floating address on one node. Written by the node's worker."""

    address: str
    held: bool = False
    """True if the address is on one of the node's interfaces."""
    since: datetime
    """The time at which `held` last changed, or at which the worker started."""
    pending: bool = False
    """True while keepalived is starting, or the takeover hook has yet to finish."""
    isolated: bool = False
    """True if the node reaches no other node through the mesh."""
    problem: str = ""
    """The reason why the node cannot serve the address, such as a failed takeover hook."""


@dataclass(frozen=True, slots=True, kw_only=True)
class FloatingMember:
    """An ingress node that takes part in the election of the holders."""

    node_id: str
    address: str
    """The node's advertised address, from which it sends VRRP advertisements."""
    drained: bool = False
