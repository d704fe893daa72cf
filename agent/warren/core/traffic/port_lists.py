"""Splits a service's ports into those that every agent can serve, and those that need a newer one.

All nodes get the same assignment, and an older agent ignores the fields of a port that it does not
know. It would publish a port for 127.0.0.1 on every address. Such ports are therefore sent in
`ServiceTraffic.scoped_ports`, which an older agent ignores as a whole.
"""

from collections.abc import Iterator
from dataclasses import replace

from warren.model import port_spans
from warren.model.services import NetworkMode, Port, Service


def for_service(service: Service) -> tuple[tuple[Port, ...], tuple[Port, ...]]:
    """Returns the `ports` and the `scoped_ports` of the service's traffic."""
    ports = service.spec.ports
    # Another service may own the ports of one that is being removed. A rollback can return to the
    # host network while the ports are still published.
    if service.removing or service.spec.network_mode is NetworkMode.HOST:
        ports = tuple(replace(port, published=0, address="") for port in ports)
    return for_ports(ports)


def for_ports(ports: tuple[Port, ...]) -> tuple[tuple[Port, ...], tuple[Port, ...]]:
    """Returns the `ports` and the `scoped_ports` for a list of ports."""
    if not any(port.target_end or port.address for port in ports):
        return ports, ()
    every = [each for port in ports for each in _without_shifted_range(port)]
    return tuple(map(_for_any_agent, every)), tuple(filter(port_spans.is_scoped, every))


def _without_shifted_range(port: Port) -> Iterator[Port]:
    """Yields a shifted range as single ports, because nftables cannot add an offset to a port."""
    if not port_spans.is_shifted(port):
        yield port
        return
    for step in range(port.count):
        yield replace(
            port,
            target=port.target + step,
            published=port.published + step,
            target_end=0,
            name="" if step else port.name,
        )


def _for_any_agent(port: Port) -> Port:
    """Keeps the first target of a scoped port, which health checks and DNS records refer to."""
    if not port_spans.is_scoped(port):
        return port
    return replace(port, published=0, target_end=0, address="")
