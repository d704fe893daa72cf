"""Adds placeholders for the secrets, configs and volumes that earlier playbook tasks would create.

A playbook in check mode does not really create them, so they are missing in the first check of a
new stack. Such a dry run is planned as if they existed, and reports what is missing.
"""

from collections.abc import Iterable
from datetime import datetime

from warren.model.records import replace
from warren.model.routes import NamedRoute
from warren.model.secrets import (
    ConfigSpec,
    ConfigVersion,
    FileKey,
    FileKind,
    SecretSpec,
    SecretVersion,
    VersionedConfig,
    VersionedSecret,
    WrappedKey,
)
from warren.model.services import Port, Service, ServiceSpec
from warren.model.volumes import LOCAL, Volume, VolumeSpec
from warren.state import maps, mounts, references, routes
from warren.state.cluster import ClusterState

_SHARED_DRIVER = "nfs"
"""A driver that every node has, and whose volumes every node can reach."""
_SEEN_BY_OTHERS = ("ports", "routes", "stack", "aliases", "allow_from", "proxy", "mtls")


def assume_dependencies(
    state: ClusterState, spec: ServiceSpec, now: datetime
) -> tuple[ClusterState, tuple[str, ...]]:
    """Returns the state with everything that `spec` refers to, and a message for each missing
    object.
    """
    missing = []
    for key in _keys(state, spec):
        if references.version(state, key) is None and not references.is_awaited(state, key):
            state = _with_file(state, key, now)
            missing.append(f"{key.kind.value} {key.name}")
    for mount in mounts.volume_mounts(spec):
        if mount.source and mount.source not in state.volumes:
            driver = _SHARED_DRIVER if spec.is_global else LOCAL
            volume = Volume(
                spec=VolumeSpec(name=mount.source, driver=driver, shared=True),
                id="",
                version=0,
                created_at=now,
                updated_at=now,
            )
            state = replace(state, volumes={**state.volumes, mount.source: volume})
            missing.append(f"volume {mount.source}")
    return state, tuple(f"{spec.name}: {each} does not exist yet" for each in missing)


def assume_route_dependencies(
    state: ClusterState, route: NamedRoute, now: datetime
) -> tuple[ClusterState, tuple[str, ...]]:
    """Works like `assume_dependencies`, for the secrets, service and port of a standalone route."""
    missing = []
    for name in routes.secrets_of(route):
        if name not in state.secrets:
            state = _with_file(state, FileKey(kind=FileKind.SECRET, name=name, number=1), now)
            missing.append(f"secret {name}")
    service = state.services.get(route.service)
    is_local = route.service and (service is not None or route.service not in state.imports)
    if is_local and (service is None or routes.port(service.spec, route.port) is None):
        spec = service.spec if service is not None else ServiceSpec(name=route.service, image="")
        port = Port(target=routes.imported_port(route) or 1, name=route.port)
        state = assume_services(state, (replace(spec, ports=(*spec.ports, port)),), now)
        which = f"port {route.port} of " if route.port else "a TCP port of "
        missing.append(f"{which if service is not None else ''}service {route.service}")
    return state, tuple(f"{route.name}: {each} does not exist yet" for each in missing)


def assume_arrived(state: ClusterState, service: Service) -> ClusterState:
    """Returns the state with the first versions of the imported files that the service awaits."""
    for key in references.awaited(state, service.spec):
        state = _with_file(state, key, service.updated_at)
    return state


def assume_services(
    state: ClusterState, specs: Iterable[ServiceSpec], now: datetime
) -> ClusterState:
    """Returns the state with the ports, routes, DNS names, callers and proxies of services that
    will be applied first.
    """
    services = state.services
    for spec in specs:
        stored = services.get(spec.name)
        if stored is None:
            stored = Service(spec=spec, version=1, revision=1, created_at=now, updated_at=now)
        moved = {name: getattr(spec, name) for name in _SEEN_BY_OTHERS}
        after = replace(stored.spec, **moved)
        services = maps.put(services, spec.name, replace(stored, spec=after))
    return replace(state, services=services).fork()


def _keys(state: ClusterState, spec: ServiceSpec) -> tuple[FileKey, ...]:
    """Returns the versions that the spec refers to, assuming version 1 of a missing object."""
    named = [(references.key_of(each), each.version) for each in references.all_of(spec)]
    for name in references.pull_secrets(spec):
        named.append((FileKey(kind=FileKind.SECRET, name=name, number=0), 0))
    for name in (name for route in spec.routes for name in routes.secrets_of(route)):
        named.append((FileKey(kind=FileKind.SECRET, name=name, number=0), 0))
    return tuple(
        dict.fromkeys(
            replace(key, number=version or references.newest_number(state, key.kind, key.name) or 1)
            for key, version in named
        )
    )


def _with_file(state: ClusterState, key: FileKey, now: datetime) -> ClusterState:
    """Adds an empty version under the key. It is only for plans, and cannot be decrypted."""
    if key.kind is FileKind.CONFIG:
        text = ConfigVersion(number=key.number, created_at=now, data=b"")
        config = state.configs.get(key.name) or VersionedConfig(
            spec=ConfigSpec(name=key.name), versions=(), version=0, created_at=now, updated_at=now
        )
        config = replace(config, versions=(*config.versions, text))
        return replace(state, configs={**state.configs, key.name: config})
    value = SecretVersion(
        number=key.number,
        created_at=now,
        size=0,
        digest=b"",
        key=WrappedKey(kek="", nonce=b"", data=b""),
        nonce=b"",
        data=b"",
    )
    secret = state.secrets.get(key.name) or VersionedSecret(
        spec=SecretSpec(name=key.name), versions=(), version=0, created_at=now, updated_at=now
    )
    secret = replace(secret, versions=(*secret.versions, value))
    return replace(state, secrets={**state.secrets, key.name: secret})
