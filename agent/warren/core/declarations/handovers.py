"""Lets the objects of one declaration exchange their routes, published ports and aliases.

The state machine validates each command of a transaction separately, so two services cannot swap a
host name in two commands. An extra command first releases what an object gives up. The intermediate
state is never visible, because a transaction is applied atomically.
"""

from collections.abc import Collection, Sequence
from datetime import datetime

from warren.core.specs import stack_specs
from warren.model.imports import ImportSpec
from warren.model.proxies import AppProtocol
from warren.model.records import replace
from warren.model.routes import NamedRoute
from warren.model.services import Port, ServiceSpec
from warren.state import maps, routes
from warren.state.cluster import ClusterState
from warren.state.commands import PutImport, PutRoute, PutService

Spec = ServiceSpec | NamedRoute | ImportSpec
_EXCLUSIVE = ("routes", "ports", "aliases", "export_to")
"""The keys of a service whose items other services compete for."""


def release(
    state: ClusterState, given: Spec, keys: Collection[str], now: datetime
) -> PutService | PutRoute | PutImport | None:
    """Returns the command that releases what the object gives up, or None if that is nothing.

    The object's own change must follow in the same transaction.
    """
    if isinstance(given, NamedRoute):
        return _release_route(state, given, keys, now)
    if isinstance(given, ImportSpec):
        return _release_import(state, given, keys, now)
    stored = state.services.get(given.name)
    if stored is None or stored.removing:
        return None
    kept = {
        key: _kept(getattr(stored.spec, key), getattr(given, key))
        for key in _EXCLUSIVE
        if key in keys
    }
    spec = replace(stored.spec, **kept)  # type: ignore[arg-type]
    if spec == stored.spec:
        return None
    return PutService(spec=spec, expected_version=stored.version, now=now)


def _kept(stored: Sequence[object], given: Sequence[object]) -> tuple[object, ...]:
    """Returns the stored items that are given too. A port that changes its protocol from `tcp` to
    `http` stays the same port.
    """

    def claim(item: object) -> object:
        return replace(item, app_protocol=AppProtocol.TCP) if isinstance(item, Port) else item

    claims = list(map(claim, given))
    return tuple(item for item in stored if claim(item) in claims)


def release_edge_ports(state: ClusterState, name: str, now: datetime) -> PutService | None:
    """Releases ports 80 and 443 of a service that is being removed, so that edge nodes can use
    them.
    """
    spec = state.services[name].spec
    if not routes.published_edge_port(spec.ports):
        return None
    return PutService(
        spec=replace(spec, ports=()), expected_version=state.services[name].version, now=now
    )


def pass_names(state: ClusterState, removed: ServiceSpec, now: datetime) -> PutImport | None:
    """Gives the names that a removed service had in its stack to the import that replaces it."""
    stored = state.imports.get(removed.name)
    if stored is None or stored.spec.stack or not removed.stack:
        return None
    taken = stack_specs.taken_names(removed, state)
    aliases = tuple(each for each in removed.aliases if each not in taken)
    spec = replace(stored.spec, stack=removed.stack, aliases=aliases)
    return PutImport(spec=spec, expected_version=stored.version, now=now)


def restore_spec(state: ClusterState, spec: Spec) -> ClusterState:
    """Returns the state with the object's spec from before the release, so that its diff is
    complete.
    """
    if isinstance(spec, NamedRoute):
        route = replace(state.routes[spec.name], spec=spec)
        return replace(state, routes=maps.put(state.routes, spec.name, route)).fork()
    if isinstance(spec, ImportSpec):
        imported = replace(state.imports[spec.name], spec=spec)
        return replace(state, imports=maps.put(state.imports, spec.name, imported)).fork()
    service = replace(state.services[spec.name], spec=spec)
    return replace(state, services=maps.put(state.services, spec.name, service)).fork()


def _release_route(
    state: ClusterState, given: NamedRoute, keys: Collection[str], now: datetime
) -> PutRoute | None:
    stored = state.routes.get(given.name)
    if stored is None or all(getattr(given, key) == getattr(stored.spec, key) for key in keys):
        return None
    spec = replace(stored.spec, host=f"{given.name}.invalid", default_certificate=False)
    return PutRoute(spec=spec, expected_version=stored.version, now=now)


def _release_import(
    state: ClusterState, given: ImportSpec, keys: Collection[str], now: datetime
) -> PutImport | None:
    """Clears an import's `allow_from`, so that it can change together with the local service's."""
    stored = state.imports.get(given.name)
    if (
        stored is None
        or "allow_from" not in keys
        or stored.spec.allow_from in ((), given.allow_from)
    ):
        return None
    spec = replace(stored.spec, allow_from=())
    return PutImport(spec=spec, expected_version=stored.version, now=now)
