"""Validates ports and host networking. `core/plans/services.py` calls this at apply time.

A port in `mesh` mode is taken on every node, so a conflict with it is an error. Two ports that are
taken only where their tasks run are no conflict, because the scheduler keeps those tasks apart.
"""

from ipaddress import IPv4Address, IPv4Network

from warren.core.traffic import reserved_ports
from warren.model import containers, port_spans
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.port_spans import EVERY_ADDRESS, EXPANDED_MAX, PortSpan
from warren.model.proxies import AppProtocol
from warren.model.services import NetworkMode, Port, PortMode, Protocol, ServiceSpec
from warren.state.cluster import ClusterState

RANGES_MAX = 32
_HOST = "with network_mode host"


def check(spec: ServiceSpec) -> None:
    """Raises InvalidInput if the ports contradict each other or the network mode."""
    if spec.network_mode is NetworkMode.HOST:
        _check_host_network(spec)
    if sum(port.count > 1 for port in spec.ports) > RANGES_MAX:
        raise InvalidInput(f"must have at most {RANGES_MAX} ranges", path=f"{spec.name}.ports")
    names: dict[str, int] = {}
    for index, port in enumerate(spec.ports):
        path = f"{spec.name}.ports[{index}]"
        _check_range(port, path)
        _check_address(port, f"{path}.address")
        first = names.setdefault(port.name, index)
        if port.name and first != index:
            message = f"the name {port.name} is already used by ports[{first}]"
            raise InvalidInput(message, path=f"{path}.name")
    _check_duplicates(spec)
    _check_app_protocols(spec)


def check_reserved(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput if the service uses a port or an address of the cluster itself."""
    spans = port_spans.of_service(spec)
    if state.cluster is None or not spans:
        return
    settings, own = state.cluster.spec, reserved_ports.of_cluster(state)
    networks = (settings.vip_network, settings.task_network, *settings.extra_task_networks)
    for index, span in spans.items():
        for each in own:
            if span.covers(each.port, each.protocol):
                message = f"{each.port}/{each.protocol.value} is reserved for {each.holder}"
                advice = "change this port, and the port that the service's clients connect to"
                raise InvalidInput(f"{message}: {advice}", path=_path(spec, index))
        for network in networks if spec.ports[index].address else ():
            if IPv4Address(span.address) in IPv4Network(network):
                message = f"{span.address} is in the cluster's network {network}: use a node's"
                raise InvalidInput(f"{message} address", path=f"{spec.name}.ports[{index}].address")


def check_unused(state: ClusterState, component: str) -> None:
    """Raises FailedPrecondition if a service is older than the reservation of one of its ports."""
    for each in reserved_ports.of_cluster(state):
        users = state.port_users(each.port, each.port) if each.component == component else ()
        for name in sorted(users):
            spans = port_spans.of_service(state.services[name].spec).values()
            if any(span.covers(each.port, each.protocol) for span in spans):
                raise FailedPrecondition(
                    f"service {name} uses port {each.port}/{each.protocol.value}, which "
                    f"{each.holder} needs: change the service's port first"
                )


def check_conflicts(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises FailedPrecondition if another service has one of the ports on a node that needs it."""
    spans = port_spans.of_service(spec)
    users = {name for span in spans.values() for name in state.port_users(span.first, span.last)}
    for name in sorted(users - {spec.name}):
        other = state.services[name].spec
        taken = port_spans.of_service(other)
        for index, span in spans.items():
            for position, held in taken.items():
                if span.overlaps(held) and (_is_mesh(spec, index) or _is_mesh(other, position)):
                    problem = _conflict(span, held, f"service {name}")
                    raise FailedPrecondition(f"{_path(spec, index)}: {problem}")


def _check_host_network(spec: ServiceSpec) -> None:
    """Rejects the settings that need a network namespace, or traffic that the node forwards."""
    for index, port in enumerate(spec.ports):
        if port.published:
            message = f"cannot be set {_HOST}: tasks listen on their node's ports directly"
            raise InvalidInput(message, path=f"{spec.name}.ports[{index}].published")
    for key, reason in (
        ("allow_from", "clients reach the tasks directly, so use the node's firewall"),
        ("open_ports", "the virtual IP would lead to every port of the node, so list the ports"),
        ("hostname", "tasks have the host name of their node"),
    ):
        if getattr(spec, key):
            raise InvalidInput(f"cannot be set {_HOST}: {reason}", path=f"{spec.name}.{key}")
    for path, container in containers.by_path(spec, spec.name).items():
        for name in sorted(container.security.sysctls):
            if name.startswith("net."):
                message = f"{name} cannot be set {_HOST}: it would change the node, so set it there"
                raise InvalidInput(message, path=f"{path}.security.sysctls")


def _check_range(port: Port, path: str) -> None:
    if port.target_end and port.target_end <= port.target:
        message = f"{port.target_end} must be greater than target ({port.target})"
        raise InvalidInput(message, path=f"{path}.target_end")
    if port_spans.published(port).last > 65535:
        message = f"a range of {port.count} ports from {port.published} ends above 65535"
        raise InvalidInput(message, path=f"{path}.published")
    if port_spans.is_shifted(port) and port.count > EXPANDED_MAX:
        message = (
            f"a range of more than {EXPANDED_MAX} ports must be published under its own numbers, "
            f"{port.target}-{port.target_end}"
        )
        raise InvalidInput(message, path=f"{path}.published")


def _check_address(port: Port, path: str) -> None:
    if not port.address:
        return
    if not port.published:
        raise InvalidInput("is only valid for a published port", path=path)
    address = IPv4Address(port.address)
    if address.is_unspecified:
        raise InvalidInput(f"{address} is the default: omit the address", path=path)
    if address.is_multicast or address.is_link_local or address.is_reserved:
        message = f"cannot publish on {address}: use a node's unicast address or 127.0.0.1"
        raise InvalidInput(message, path=path)


def _check_duplicates(spec: ServiceSpec) -> None:
    """Compares each published port with the ranges and the ports of the same number before it."""
    ranges: list[tuple[int, PortSpan]] = []
    singles: dict[int, list[tuple[int, PortSpan]]] = {}
    for index, port in enumerate(spec.ports):
        if not port.published:
            continue
        span = port_spans.published(port)
        numbers = (span.first,) if port.count == 1 else tuple(singles)
        for first, other in (*ranges, *(each for n in numbers for each in singles.get(n, ()))):
            if span.overlaps(other):
                message = _conflict(span, other, f"ports[{first}]")
                raise InvalidInput(message, path=_path(spec, index))
        (singles.setdefault(span.first, []) if port.count == 1 else ranges).append((index, span))


def _check_app_protocols(spec: ServiceSpec) -> None:
    first: dict[int, tuple[int, AppProtocol]] = {}
    for index, port in enumerate(spec.ports):
        path, protocol = f"{spec.name}.ports[{index}].protocol", port.app_protocol
        if port.protocol is Protocol.TCP and port.count == 1:
            other, declared = first.setdefault(port.target, (index, protocol))
            if declared is not protocol:
                message = (
                    f"must be {declared.value}, as in ports[{other}], which has the same target"
                )
                raise InvalidInput(message, path=path)
        elif protocol is not AppProtocol.TCP:
            kind = "UDP" if port.protocol is Protocol.UDP else "a range"
            message = f"{protocol.value} requires a single TCP port, and cannot be used with {kind}"
            raise InvalidInput(message, path=path)


def _conflict(span: PortSpan, held: PortSpan, holder: str) -> str:
    verb = "used on the host network" if held.address == EVERY_ADDRESS else "published"
    subject = f"{span}" if str(span) == str(held) else f"{span} overlaps {held}, which"
    return f"{subject} is already {verb} by {holder}"


def _is_mesh(spec: ServiceSpec, index: int) -> bool:
    return spec.network_mode is not NetworkMode.HOST and spec.ports[index].mode is PortMode.MESH


def _path(spec: ServiceSpec, index: int) -> str:
    key = "target" if spec.network_mode is NetworkMode.HOST else "published"
    return f"{spec.name}.ports[{index}].{key}"
