"""Assigns a proxy's listener ports and server slots.

A listener keeps its port, and a task its slot, for as long as it exists. A change therefore never
sends a call on an open connection to another callee, and an endpoint change needs no reload unless
the slots run out. The proxy's driver is given `arrange`, and calls it at each change.
"""

from collections.abc import Iterable, Set
from dataclasses import replace
from ipaddress import IPv4Address, IPv4Network

from warren.core.edge import slots
from warren.model import failover
from warren.model.ingress import Server, Slots
from warren.model.proxies import INBOUND_PORT, OUTBOUND_PORTS
from warren.model.proxy_plans import Callee, Listener, ProxyLayout, ProxyPlan, port_label
from warren.model.services import Port


def arrange(plan: ProxyPlan, address: str, before: ProxyLayout) -> ProxyLayout:
    """Returns the layout for the task at `address`. Unchanged listeners keep their objects."""
    # The port of a removed listener stays in use until the redirect rules have changed.
    used = {each.local_port for each in before.values()}
    free = (port for port in OUTBOUND_PORTS if port not in used)
    listeners = {}
    for each in plan.callees:
        callee = replace(each, members=None) if each.name == plan.service else each
        for port in callee.ports:
            name = f"{callee.name}.{port_label(port)}"
            old = before.get(name) or Listener(callee=callee.name, vip=callee.vip, port=port)
            if not old.local_port:
                old = replace(old, local_port=next(free, 0))
            listeners[name] = _updated(old, callee, port, address)
    return listeners


def _updated(old: Listener, callee: Callee, port: Port, address: str) -> Listener:
    servers = _servers(callee, port, address)
    mtls = [each for each in servers if each.port == INBOUND_PORT]
    plaintext = [each for each in servers if each.port != INBOUND_PORT]
    new = Listener(
        callee=callee.name,
        vip=callee.vip,
        port=port,
        local_port=old.local_port,
        mtls=_fill(old.mtls, mtls, callee.draining),
        plaintext=_fill(old.plaintext, plaintext, callee.draining),
        members=callee.members,
        by_source=callee.by_source,
        policy=callee.policy,
    )
    return old if new == old else new


def _servers(callee: Callee, port: Port, address: str) -> tuple[Server, ...]:
    """Returns all endpoints. A pinned task gives those that are not pinned a weight of 0.

    A peer has its slots before it gets any calls, so that a failover needs no reload.
    """
    effective = failover.endpoints(callee, port.target)
    pinned = [each for each in effective if each.pinned]
    chosen = pinned if pinned and _is_in(address, callee.pinned_networks) else effective
    remote = callee.imported.endpoints if callee.imported is not None else ()
    scaled = slots.scale_weights(each.weight for each in chosen)
    weights = {each.address: weight for each, weight in zip(chosen, scaled, strict=True)}
    return tuple(
        Server(
            address=each.address,
            port=INBOUND_PORT if each.proxied else port.target,
            weight=weights.get(each.address, 0),
        )
        for each in (*callee.endpoints, *remote)
    )


def _is_in(address: str, networks: Iterable[str]) -> bool:
    return bool(address) and any(IPv4Address(address) in IPv4Network(each) for each in networks)


def _fill(before: Slots, servers: list[Server], draining: Set[str]) -> Slots:
    """Fills the slots. A draining task keeps its slot, because HAProxy would otherwise reuse the
    connections to it for the slot's next task.
    """
    kept = (replace(each, weight=0) for each in before if each and each.address in draining)
    return slots.fill(before, (*kept, *servers))
