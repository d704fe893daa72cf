"""Validates one service's identity, proxy, mutual TLS mode and traffic policy.

A rollback restores only the task template and is exempt here, so a stored spec can have a problem
that an apply would have been refused for. `check` therefore rejects only new problems, which keeps
such a service editable, and its status shows the others. `core/plans/service_mesh.py` has the rules
that involve several services.
"""

from collections.abc import Iterator
from dataclasses import replace

from warren.core.specs import file_references
from warren.core.traffic import network_policy
from warren.core.traffic.call_pairs import is_proxied
from warren.model import capabilities, containers, identities, port_spans, units
from warren.model.clusters import ClusterSpec, DefaultAccess
from warren.model.errors import FailedPrecondition, InvalidInput
from warren.model.proxies import INBOUND_PORT, OUTBOUND_PORTS, AppProtocol, MtlsMode, TrafficPolicy
from warren.model.services import NetworkMode, Port, Protocol, ServiceSpec
from warren.state.cluster import ClusterState

_RESERVED = f"{INBOUND_PORT} and {OUTBOUND_PORTS[0]} to {OUTBOUND_PORTS[-1]}"


def normalized(spec: ServiceSpec) -> ServiceSpec:
    """Drops a policy that has only defaults, because an export cannot tell it from none."""
    if spec.proxy is not None and spec.traffic_policy == TrafficPolicy():
        return replace(spec, traffic_policy=None)
    return spec


def check(spec: ServiceSpec, state: ClusterState) -> None:
    """Raises InvalidInput for the first problem that the stored spec does not have too."""
    found = list(problems(spec, state))
    stored = state.services.get(spec.name)
    known = set(map(str, problems(stored.spec, state))) if found and stored else set()
    for problem in found:
        if str(problem) not in known:
            raise problem


def check_reopening(state: ClusterState, after: ClusterSpec) -> None:
    """Raises FailedPrecondition if opening the cluster would leave a proxy without callers."""
    if not network_policy.is_closed(state) or after.default_access is DefaultAccess.CLOSED:
        return
    live = (each.spec for each in state.services.values() if not each.removing)
    if names := sorted(spec.name for spec in live if _lacks_callers(spec)):
        raise FailedPrecondition(
            "cluster.default_access: an open cluster requires allow_from for each service with a "
            f"proxy and ports; set it for {', '.join(names)}"
        )


def problems(spec: ServiceSpec, state: ClusterState) -> Iterator[InvalidInput]:
    """Yields the settings that contradict each other."""
    if spec.identity is not None:
        yield from _hidden_identity(spec)
    if spec.proxy is None:
        yield from _without_proxy(spec)
        return
    name = spec.name
    if spec.network_mode is NetworkMode.HOST:
        message = "cannot be set with network_mode host: it would redirect the node's connections"
        yield InvalidInput(message, path=f"{name}.proxy")
    if spec.open_ports:
        message = "cannot be combined with proxy, which must know each port: list them in ports"
        yield InvalidInput(message, path=f"{name}.open_ports")
    yield from _reserved_ports(spec)
    if _lacks_callers(spec) and not network_policy.is_closed(state):
        message = (
            "is required with proxy and ports, unless the cluster is closed: list the services "
            f"that call {name}, or {name} itself if there are none"
        )
        yield InvalidInput(message, path=f"{name}.allow_from")
    if spec.mtls is MtlsMode.STRICT:
        yield from _unreachable_ports(spec)
    if spec.traffic_policy is not None:
        yield from _durations(spec.traffic_policy, f"{name}.traffic_policy")


def warnings(spec: ServiceSpec) -> Iterator[str]:
    """Yields the valid settings of a service with a proxy that do less than users may expect."""
    for port in spec.ports:
        if not is_proxied(port):
            effect = (
                "other services reach it only as a published port"
                if spec.mtls is MtlsMode.STRICT
                else "calls to it stay plaintext"
            )
            yield f"port {port_spans.bound(port)} bypasses the proxy, so {effect}"
    if spec.traffic_policy is not None and not any(map(is_proxied, spec.ports)):
        yield "traffic_policy has no effect: it governs calls to the service, which has no TCP port"
    elif spec.traffic_policy is not None and not http_ports(spec):
        yield (
            "traffic_policy applies only to new connections, and no request times out or is "
            "retried, because no port has protocol http, http2 or grpc"
        )
    for name, view in containers.by_name(spec).items():
        added = set(map(capabilities.name, view.security.capabilities.add))
        if view.security.privileged or added & {"NET_ADMIN", capabilities.ALL}:
            yield (
                f"{f'sidecar {name}' if name else 'the container'} can change the task's routes "
                f"and firewall; a VPN must leave port {INBOUND_PORT} and the proxy's rules alone"
            )


def http_ports(spec: ServiceSpec) -> list[Port]:
    """Returns the ports on which a proxy handles single requests."""
    return [port for port in spec.ports if port.app_protocol is not AppProtocol.TCP]


def _lacks_callers(spec: ServiceSpec) -> bool:
    return spec.proxy is not None and bool(spec.ports) and not spec.allow_from


def _without_proxy(spec: ServiceSpec) -> Iterator[InvalidInput]:
    if spec.mtls is MtlsMode.STRICT:
        message = "strict has no effect without a proxy: set proxy: true, or mtls: permissive"
        yield InvalidInput(message, path=f"{spec.name}.mtls")
    if spec.traffic_policy is not None:
        message = "has no effect without a proxy: set proxy: true, or traffic_policy: {}"
        yield InvalidInput(message, path=f"{spec.name}.traffic_policy")


def _hidden_identity(spec: ServiceSpec) -> Iterator[InvalidInput]:
    for path, view in containers.by_path(spec, spec.name).items():
        targets = {
            "mounts": [each.target for each in view.mounts],
            "secrets": list(map(file_references.path_of, view.secrets)),
            "configs": list(map(file_references.path_of, view.configs)),
        }
        for key, listed in targets.items():
            for index, target in enumerate(listed):
                if f"{target}/".startswith(f"{identities.DIRECTORY}/"):
                    message = f"{identities.DIRECTORY} is reserved for the task's identity"
                    yield InvalidInput(message, path=f"{path}.{key}[{index}].target")


def _reserved_ports(spec: ServiceSpec) -> Iterator[InvalidInput]:
    used = {
        f"{spec.name}.ports[{index}].target": range(port.target, port.target + port.count)
        for index, port in enumerate(spec.ports)
        if port.protocol is Protocol.TCP
    }
    for path, view in containers.by_path(spec, spec.name).items():
        if view.health is not None and view.health.port:
            kind = "http" if view.health.http is not None else "tcp"
            used[f"{path}.health.{kind}.port"] = range(view.health.port, view.health.port + 1)
    for path, ports in used.items():
        overlaps = ports.start < OUTBOUND_PORTS.stop and OUTBOUND_PORTS.start < ports.stop
        if overlaps or INBOUND_PORT in ports:
            given = port_spans.format_range(ports[0], ports[-1])
            message = f"cannot be {given}: the proxy uses the TCP ports {_RESERVED}"
            yield InvalidInput(message, path=path)


def _durations(policy: TrafficPolicy, path: str) -> Iterator[InvalidInput]:
    for key, value, low, high in (
        ("timeout", policy.timeout, "1ms", "24d"),  # HAProxy counts milliseconds in 31 bits.
        ("circuit_breaker.ejection_time", policy.circuit_breaker.ejection_time, "1s", "1h"),
    ):
        if value is None or units.parse_duration(low) <= value <= units.parse_duration(high):
            continue
        message = f"must be between {low} and {high}; omit it for the default"
        yield InvalidInput(message, path=f"{path}.{key}")


def _unreachable_ports(spec: ServiceSpec) -> Iterator[InvalidInput]:
    for index, port in enumerate(spec.ports):
        if not is_proxied(port) and not port.published:
            message = (
                f"no other service could reach {port_spans.bound(port)}, because UDP has no "
                "mutual TLS: remove the port, or set mtls: permissive"
            )
            yield InvalidInput(message, path=f"{spec.name}.ports[{index}]")
