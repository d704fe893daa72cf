"""Returns a spec with the settings in effect, and with one spelling for each value.

Rules and webhooks get this form, so that a verdict never depends on how a manifest was written. It
is never stored. A default that comes from the image or the node, such as the user, stays empty.
"""

import re
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from ipaddress import ip_network
from typing import TypeVar

from warren.core.specs import file_references
from warren.model import capabilities, containers, hardening, image_names, node_constraints, signals
from warren.model.admission import Spec
from warren.model.checks import HealthCheck
from warren.model.devices import GPU_KIND
from warren.model.proxies import HTTP2, HTTP_TIMEOUT, AppProtocol, TrafficPolicy
from warren.model.pushed_images import pushed_name
from warren.model.resources import Resources
from warren.model.routes import Route
from warren.model.secrets import ConfigReference, SecretReference
from warren.model.security import DEFAULT, UNCONFINED, Capabilities, Security
from warren.model.services import NetworkMode, Port, PortMode, Protocol, ServiceSpec
from warren.model.units import Bytes
from warren.model.volumes import MountKind, MountSpec, VolumeSpec

R = TypeVar("R", bound=Route)
F = TypeVar("F", SecretReference, ConfigReference)

LISTED_PORTS_MAX = 256
"""The size of the largest range whose ports are all listed."""
_SHM_SIZE = Bytes(64 * 2**20)


def of_spec(spec: Spec, ports: Collection[int] = ()) -> Spec:
    """Returns the spec in effect. A large range lists its ends, and those of `ports` within it."""
    match spec:
        case ServiceSpec():
            return _service(spec, ports)
        case Route():
            return _route(spec)
        case VolumeSpec():
            return replace(spec, mode=spec.mode.zfill(4))
        case _:
            return spec


def has_large_range(spec: Spec | None) -> bool:
    """Returns whether `of_spec` lists only some of the spec's ports."""
    return isinstance(spec, ServiceSpec) and any(p.count > LISTED_PORTS_MAX for p in spec.ports)


def image(reference: str, *, pushed: bool = False) -> str:
    """Returns the full name of an image. With a digest, it has a tag only if one was given."""
    name, at, digest = reference.partition("@")
    if pushed:
        return f"{pushed_name(name)}{at}{digest}"
    registry, _, path = image_names.full_name(name).partition("/")
    if at and not name.endswith(":latest"):
        path = path.removesuffix(":latest")
    return f"{registry.lower()}/{path}{at}{digest}"


def _service(spec: ServiceSpec, ports: Collection[int]) -> ServiceSpec:
    hardened = hardening.in_effect(spec)
    assert isinstance(hardened, ServiceSpec)
    constraints = tuple(map(_constraint, spec.placement.constraints))
    return replace(
        containers.map_containers(hardened, lambda _, view: _container(view)),
        ports=tuple(each for port in spec.ports for each in _ports(spec, port, ports)),
        routes=tuple(map(_route, spec.routes)),
        allow_from=tuple(map(_network, spec.allow_from)),
        placement=replace(spec.placement, constraints=constraints),
        update=spec.policy,
        traffic_policy=_traffic_policy(spec),
        shm_size=spec.shm_size or _SHM_SIZE,
        keep_image_volumes=bool(spec.keep_image_volumes),
    )


def _container(view: ServiceSpec) -> ServiceSpec:
    signal = signals.number(view.stop_signal)
    return replace(
        view,
        image=image(view.image, pushed=view.pushed),
        user=":".join(map(_account, view.user.removesuffix(":").split(":"))),
        security=_security(view.security),
        resources=_resources(view.resources),
        mounts=tuple(map(_mount, view.mounts)),
        secrets=tuple(map(_file, view.secrets)),
        configs=tuple(map(_file, view.configs)),
        health=view.health and _health(view.health, view.ports),
        stop_signal=signals.name(signal) if signal else view.stop_signal,
    )


def _security(given: Security) -> Security:
    added = {capabilities.name(each) for each in given.capabilities.add}
    dropped = () if given.privileged else map(capabilities.name, given.capabilities.drop)
    if given.privileged or capabilities.ALL in added:
        added = set(capabilities.KNOWN)
    profile = UNCONFINED if given.privileged else DEFAULT
    return replace(
        given,
        read_only=bool(given.read_only),
        no_new_privileges=given.no_new_privileges is not False,
        capabilities=Capabilities(add=tuple(sorted(added)), drop=tuple(sorted(set(dropped)))),
        seccomp=UNCONFINED if given.privileged else given.seccomp or DEFAULT,
        apparmor=profile if given.apparmor in ("", DEFAULT) else given.apparmor,
        sysctls={name.replace("/", "."): value for name, value in given.sysctls.items()},
        ulimits={name: _ulimit(value) for name, value in given.ulimits.items()},
        devices=tuple(replace(each, target=each.target or each.path) for each in given.devices),
        groups=tuple(map(_account, given.groups)),
    )


def _resources(given: Resources) -> Resources:
    if not given.reservations.gpus and not given.reservations.devices:
        return given
    devices = dict(given.reservations.device_amounts)
    reserved = replace(given.reservations, devices=devices, gpus=devices.get(GPU_KIND, ""))
    return replace(given, reservations=reserved)


def _ports(spec: ServiceSpec, port: Port, wanted: Collection[int]) -> Iterator[Port]:
    """Yields the ports of a range one by one. Each keeps the `target_end` of the range."""
    if spec.network_mode is NetworkMode.HOST:
        port = replace(port, published=port.target, mode=PortMode.HOST)
    offsets: Collection[int] = range(port.count)
    if port.count > LISTED_PORTS_MAX:
        near = {number - first for number in wanted for first in (port.target, port.published)}
        offsets = sorted({0, port.count - 1, *filter(offsets.__contains__, near)})
    for offset in offsets:
        published = port.published and port.published + offset
        yield replace(port, target=port.target + offset, published=published) if offset else port


def _traffic_policy(spec: ServiceSpec) -> TrafficPolicy | None:
    if spec.proxy is None:
        return spec.traffic_policy
    policy, spoken = spec.traffic_policy or TrafficPolicy(), {p.app_protocol for p in spec.ports}
    has_default = AppProtocol.HTTP in spoken and spoken.isdisjoint(HTTP2)
    return replace(policy, timeout=policy.timeout or HTTP_TIMEOUT) if has_default else policy


def _health(check: HealthCheck, ports: tuple[Port, ...]) -> HealthCheck:
    first = next((each.target for each in ports if each.protocol is Protocol.TCP), 0)
    return replace(
        check,
        http=check.http and replace(check.http, port=check.http.port or first),
        tcp=check.tcp and replace(check.tcp, port=check.tcp.port or first),
    )


def _mount(mount: MountSpec) -> MountSpec:
    default = "1777" if mount.type is MountKind.TMPFS else "0755" if mount.per_slot else ""
    return replace(mount, mode=mount.mode.zfill(4) if mount.mode else default)


def _file(reference: F) -> F:
    if not file_references.has_file(reference):
        return reference
    return replace(reference, target=file_references.path_of(reference))


def _route(route: R) -> R:
    return replace(
        route,
        allow=tuple(map(_network, route.allow)),
        request_headers=_headers(route.request_headers),
        response_headers=_headers(route.response_headers),
    )


def _headers(given: Mapping[str, str | None]) -> Mapping[str, str | None]:
    return {"-".join(map(str.capitalize, name.split("-"))): text for name, text in given.items()}


def _network(text: str) -> str:
    """Returns an address or a network in CIDR notation, and a service's name as it is."""
    with suppress(ValueError):
        return str(ip_network(text, strict=False))
    return text


def _constraint(text: str) -> str:
    with suppress(ValueError):  # An earlier release may have stored it.
        parsed = node_constraints.parse(text)
        return f"{parsed.property} {parsed.operator.value} {', '.join(parsed.values)}".rstrip()
    return text


def _account(text: str) -> str:
    """Returns a user or group as the runtime reads it, for which `00` and `+0` are root."""
    return str(int(text)) if re.fullmatch(r"[+-]?[0-9]{1,100}", text) else text


def _ulimit(text: str) -> str:
    parts = (_account(each) for each in text.replace("-1", "unlimited").split(":"))
    return ":".join(dict.fromkeys(parts))
