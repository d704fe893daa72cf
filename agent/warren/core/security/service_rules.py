"""Checks services, their sidecars, and routes.

A fix that is a change to the manifest starts with "Set `…`" and has YAML between the backticks. The
tests apply it. No message contains the value of an environment variable.
"""

import posixpath
import re
from collections.abc import Iterator, Mapping
from datetime import datetime, timedelta

from warren.core.placement.volume_filters import is_below
from warren.core.security.checks import Finding
from warren.model import capabilities, containers, hardening, image_names
from warren.model.certificates import CertificateState
from warren.model.clusters import DefaultAccess
from warren.model.proxies import AppProtocol, MtlsMode
from warren.model.route_views import RouteView
from warren.model.routes import NamedRoute, RouteTls
from warren.model.security import UNCONFINED
from warren.model.services import NetworkMode, Port, PortMode, Protocol, ServiceSpec, TaskTemplate
from warren.model.volumes import MountKind

DANGEROUS_CAPABILITIES = frozenset(
    (
        *(capabilities.ALL, "BPF", "DAC_READ_SEARCH", "MAC_ADMIN", "MAC_OVERRIDE", "SYS_ADMIN"),
        *("SYS_BOOT", "SYS_MODULE", "SYS_RAWIO"),
    )
)
EXPIRY_WARNING = timedelta(days=14)
_SYSTEM_TREES = (
    *("/boot", "/etc/ssh", "/etc/shadow", "/etc/warren", "/etc/warren-etcd", "/etc/containerd"),
    *("/opt/warren", "/root/.ssh", "/run/containerd", "/run/docker.sock", "/run/podman"),
    *("/run/systemd/private", "/run/warren", "/run/warren-containerd", "/var/lib/containerd"),
    *("/var/lib/warren", "/var/lib/warren-containerd", "/var/lib/warren-etcd"),
)
"""The paths that are sensitive with everything below them, and that make their parents so."""
_WRITABLE_SYSTEM_TREES = (
    *("/bin", "/dev", "/etc", "/lib", "/proc", "/sbin", "/sys", "/usr/bin", "/usr/lib"),
    *("/usr/local/bin", "/usr/local/sbin", "/usr/sbin", "/var/spool/cron"),
)
_SECRET_NAME = re.compile(
    r"(PASSWORD|PASSWD|PASSPHRASE|SECRET|TOKEN|(^|_)(PASS|PWD)(?<!^PWD)|SECRET_KEY_BASE"
    r"|(API|ACCESS|APP|AUTH|ENCRYPTION|MASTER|PRIVATE|SECRET|SIGNING)_?KEY)$"
)
_NOT_A_SECRET = re.compile(r"|true|false|yes|no|on|off|0|1|/run/secrets/.*", re.IGNORECASE)
"""The values of variables such as ALLOW_EMPTY_PASSWORD, which switch a feature or name a file."""
_DATABASE_PORTS = frozenset((1433, 1521, 2379, 3306, 5432, 5984, 6379, 9042, 9200, 11211, 27017))
_EVERYONE = ("0.0.0.0/0", "::/0")


def service_findings(spec: ServiceSpec, access: DefaultAccess) -> Iterator[Finding]:
    """Yields the findings of a service or job, and of each of its containers."""
    for name, view in containers.by_name(hardening.in_effect(spec)).items():
        subject = f"service {containers.qualified(spec.name, name)}"
        for rule in (_privileges, _identity, _node_access, _environment, _image):
            yield from rule(subject, view)
    yield from _network(f"service {spec.name}", spec, access)
    if spec.proxy is not None:
        yield from _proxy(f"service {spec.name}", spec)


def route_findings(
    view: RouteView, services: Mapping[str, ServiceSpec], now: datetime
) -> Iterator[Finding]:
    """Yields the findings of a route. It is named by its address, because its index can change."""
    route, subject = view.spec, f"route {view.spec.address}"
    if route.tls is RouteTls.OFF and not route.redirect:
        has_sign_in = bool(route.users_secret or route.forward_auth)
        fix = f"Set `tls: auto` in {view.id}."
        yield Finding("RTE-02" if has_sign_in else "RTE-01", subject, "tls is off", fix)
    yield from _certificate(subject, view, now)
    if route.is_restricted and (spec := services.get(route.service)):
        target = _target_of(route, spec)
        for port in _open_ports(spec):
            if port.protocol is Protocol.TCP and 0 <= target - port.target < port.count:
                message = f"port {target} of {spec.name} is also published as {port.published}"
                fix = f"Remove `published` from that port of {spec.name}."
                yield Finding("RTE-04", subject, message, fix, _port_name(port))


def is_system_path(path: str, *, writable: bool) -> bool:
    """Returns True if mounting the path exposes the node's keys, or lets a task control it."""
    clean = re.sub(r"^/var/run(?=/|$)", "/run", posixpath.normpath(f"/{path.lstrip('/')}"))
    trees = (*_SYSTEM_TREES, *(_WRITABLE_SYSTEM_TREES if writable else ()))
    return is_below(clean, trees) or any(is_below(tree, (clean,)) for tree in trees)


def _privileges(subject: str, view: TaskTemplate) -> Iterator[Finding]:
    security = view.security
    if security.privileged:
        fix = "Set `security: {privileged: false}`, and add only the capabilities that it needs."
        yield Finding("SVC-01", subject, "security.privileged is true", fix)
    added = {capabilities.name(each) for each in security.capabilities.add}
    for name in sorted(added.difference(capabilities.USUAL)):
        check = "SVC-02" if name in DANGEROUS_CAPABILITIES else "SVC-08"
        fix = f"Remove {name} from `security.capabilities.add`."
        yield Finding(check, subject, f"adds {name}", fix, name)
    for key, profile in (("seccomp", security.seccomp), ("apparmor", security.apparmor)):
        if profile == UNCONFINED:
            fix = f"Set `security: {{{key}: default}}`."
            yield Finding("SVC-07", subject, f"security.{key} is unconfined", fix, key)
    if security.no_new_privileges is False:
        message = "security.no_new_privileges is false"
        fix = "Set `security: {no_new_privileges: true}`."
        yield Finding("SVC-07", subject, message, fix, "no_new_privileges")
    if not security.read_only:
        key = "hardened" if security.read_only is None else "read_only"
        fix = f"Set `security: {{{key}: true}}`."
        yield Finding("SVC-09", subject, "the root file system is not read-only", fix)


def _identity(subject: str, view: TaskTemplate) -> Iterator[Finding]:
    user, fix = view.user.partition(":")[0], 'Set `user: "1000"`, or another user than root.'
    if not user:
        yield Finding("SVC-06", subject, "user is not set", fix)
    elif user == "root" or not user.strip("0"):
        yield Finding("SVC-05", subject, f"user is {view.user}", fix)
    else:
        return  # The processes of other users have no capabilities.
    if capabilities.ALL not in map(capabilities.name, view.security.capabilities.drop):
        fix = "Set `security: {hardened: true}`, or drop ALL in `security.capabilities`."
        yield Finding("SVC-08", subject, "keeps the default capabilities", fix)


def _node_access(subject: str, view: TaskTemplate) -> Iterator[Finding]:
    for mount in view.mounts:
        if mount.type is not MountKind.BIND:
            continue
        message = f"mounts {mount.source} {'read-only' if mount.read_only else 'writable'}"
        if is_system_path(mount.source, writable=not mount.read_only):
            fix = f"Remove {mount.source} from `mounts`."
            if not is_system_path(mount.source, writable=False):
                fix = f"Add `read_only: true` to the mount of {mount.source}."
            yield Finding("SVC-03", subject, message, fix, mount.source)
        elif not mount.read_only:
            fix = f"Add `read_only: true` to the mount of {mount.source}, or use a volume."
            yield Finding("SVC-11", subject, message, fix, mount.source)
    for device in view.security.devices:
        fix = f"Remove {device.path} from `security.devices`."
        yield Finding("SVC-12", subject, f"has {device.path}", fix, device.path)
    if not view.resources.limits.memory:
        fix = "Set `resources: {limits: {memory: 512MiB}}`, with the amount that it needs."
        yield Finding("SVC-13", subject, "resources.limits.memory is not set", fix)


def _environment(subject: str, view: TaskTemplate) -> Iterator[Finding]:
    for name, value in view.env.items():
        words = re.sub(r"[.-]", "_", name.upper())
        if _SECRET_NAME.search(words) and not _NOT_A_SECRET.fullmatch(value):
            secret = re.sub(r"[^a-z0-9]+", "-", name.lower()).strip("-")
            fix = (
                f"Remove {name} from `env`, store a new value with `warren secret create "
                f"{secret}`, and add `{{name: {secret}, env: {name}}}` to `secrets`."
            )
            yield Finding("SVC-04", subject, f"env has {name}", fix, name)


def _image(subject: str, view: TaskTemplate) -> Iterator[Finding]:
    if "@" not in view.image:
        is_latest = image_names.full_name(view.image).endswith(":latest")
        fix = "Set `resolve: true` in the service, or name the image by its digest."
        yield Finding("SVC-15" if is_latest else "SVC-16", subject, f"runs {view.image}", fix)


def _network(subject: str, spec: ServiceSpec, access: DefaultAccess) -> Iterator[Finding]:
    if spec.receives and not spec.is_job and spec.health is None:
        tcp = next((port.target for port in spec.ports if port.protocol is Protocol.TCP), None)
        fix = f"Set `health: {{tcp: {{port: {tcp}}}}}`, or an HTTP check."
        yield Finding("SVC-14", subject, "health is not set", fix if tcp else "Add `health.exec`.")
    for key, is_shared in (("host_pid", spec.host_pid), ("host_ipc", spec.host_ipc)):
        if is_shared:
            yield Finding("SVC-10", subject, f"{key} is true", f"Set `{key}: false`.", key)
    if spec.network_mode is NetworkMode.HOST:
        fix = "Set `network_mode: cluster`."
        yield Finding("SVC-10", subject, "network_mode is host", fix, "network_mode")
        return
    for port in _open_ports(spec):
        where = "every node" if port.mode is PortMode.MESH else "the nodes of its tasks"
        message = f"publishes port {port.target} as {port.published} on {port.address or where}"
        fix = (
            "Set `allow_from: [192.0.2.0/24]`, with the networks of its clients, or remove "
            "`published` from the port."
        )
        check = "SVC-18" if port.target in _DATABASE_PORTS else "SVC-17"
        yield Finding(check, subject, message, fix, _port_name(port))
    is_open = _EVERYONE[0] in spec.allow_from or (
        not spec.allow_from and access is DefaultAccess.OPEN
    )
    is_strict = spec.proxy is not None and spec.mtls is MtlsMode.STRICT
    if spec.receives and is_open and not is_strict and not any(_open_ports(spec)):
        fix = f"Set `allow_from: [{spec.name}]`, and add the services that call it."
        message = "allow_from has 0.0.0.0/0" if spec.allow_from else "allow_from is not set"
        yield Finding("SVC-19", subject, message, fix)


def _proxy(subject: str, spec: ServiceSpec) -> Iterator[Finding]:
    has_tcp = any(port.protocol is Protocol.TCP for port in spec.ports)
    if has_tcp and spec.mtls is MtlsMode.PERMISSIVE:
        fix = "Set `mtls: strict`, once each caller has a proxy."
        yield Finding("SVC-20", subject, "mtls is permissive", fix)
    for port in spec.ports:
        if port.published and port.app_protocol is not AppProtocol.TCP:
            message = f"publishes {port.app_protocol.value} port {port.target} as {port.published}"
            fix = "Remove `published` from the port, and use a route, which removes the header."
            yield Finding("SVC-21", subject, message, fix, _port_name(port))
    has_http = any(port.app_protocol is not AppProtocol.TCP for port in spec.ports)
    if spec.export_to and (has_http or spec.mtls is MtlsMode.STRICT):
        fix = "Set `export_to: []`, unless you trust every service of those clusters."
        yield Finding("SVC-22", subject, f"is exported to {', '.join(spec.export_to)}", fix)


def _open_ports(spec: ServiceSpec) -> Iterator[Port]:
    """Yields the published ports that accept any client from another host."""
    if not spec.allow_from or any(each in spec.allow_from for each in _EVERYONE):
        for port in spec.ports:
            if port.published and not port.address.startswith("127."):
                yield port


def _port_name(port: Port) -> str:
    return f"{port.published}/{port.protocol.value}"


def _target_of(route: NamedRoute, spec: ServiceSpec) -> int:
    """Returns the task port that the route forwards to, or 0 if there is none."""
    if route.port.isdecimal():
        return int(route.port)
    tcp = (port for port in spec.ports if port.protocol is Protocol.TCP)
    return next((port.target for port in tcp if route.port in ("", port.name)), 0)


def _certificate(subject: str, view: RouteView, now: datetime) -> Iterator[Finding]:
    """Reports a certificate that nothing will renew. Some CAs issue them for less than a week."""
    if view.certificate not in (CertificateState.OWN, CertificateState.FAILED):
        return
    if view.expires_at is not None and view.expires_at - now > EXPIRY_WARNING:
        return
    message = f"expires on {view.expires_at:%Y-%m-%d}" if view.expires_at else "has no certificate"
    fix = (
        f"Store a new certificate in the secret {view.spec.tls_secret}."
        if view.certificate is CertificateState.OWN and view.spec.tls_secret
        else "Fix the error that `warren certificate ls` shows, and run `warren certificate renew "
        "--all`."
    )
    yield Finding("RTE-03", subject, message, fix)
