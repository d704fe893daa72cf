"""Turns the services that share a network through `network_mode: service:NAME` into one service.

Compose starts the owner of the network first, whereas a task starts its sidecars first. If the
order does not matter, as for an exporter, the others become sidecars of the owner. If it does, as
for a VPN, the owner becomes the first sidecar of one of the others. A group that would behave
differently in both forms is rejected with the reason.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import fields
from typing import Any

from warren.compose.converting import healthchecks, image_defaults, modes, names, quantities
from warren.compose.converting.scopes import ComposeService, Manifest, ProjectScope, merged
from warren.compose.converting.waves import Conditions, waves
from warren.compose.project import network_owner
from warren.model import capabilities
from warren.model.dependencies import DependencyCondition
from warren.model.errors import InvalidInput
from warren.model.records import dataclass
from warren.model.sidecars import RESERVED_NAMES, SIDECARS_MAX, Sidecar

_KEYS = (*(each.name for each in fields(Sidecar)), "build")
_DROPPED = ("stack", "open_ports", "hostname_aliases", "aliases", "labels", "restart", "replicas")
"""The fields that a sidecar does not need. Docker gives such a container no DNS name either."""
_COMBINED = ("ports", "routes", "update", "pull", "stop_grace_period", "disposable_paths")
"""The fields of a service that can serve all of its containers."""
_OF_NETWORK = ("network_mode", "hostname", "extra_hosts", "allow_from", "placement")
"""The fields of the network's owner that apply to the whole task."""
_ADVICE = "define it in the sidecars of x-warren, or connect by name instead of localhost"
_STARTED = DependencyCondition.SERVICE_STARTED
_GLUETUN_CHECK = {
    "exec": {"command": ["/gluetun-entrypoint", "healthcheck"]},
    "interval": "5s",
    "timeout": "5s",
    "retries": 3,
}
"""The check that Gluetun's image declares. It also serves where the image is not inspected."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Group:
    """The services that share one network, by their keys in the file."""

    scope: ProjectScope
    owner: str
    members: Sequence[str]
    """The services that join the owner's network."""
    manifests: Mapping[str, Manifest]
    depends: Mapping[str, Conditions]

    @property
    def is_vpn(self) -> bool:
        return _may_configure_network(self.manifests[self.owner].get("security") or {})

    @property
    def waits_for_health(self) -> bool:
        return any(self.depends[key].get(self.owner, _STARTED) != _STARTED for key in self.members)


def fold(
    scope: ProjectScope, manifests: Mapping[str, Manifest], depends: Mapping[str, Conditions]
) -> tuple[dict[str, Manifest], dict[str, Conditions]]:
    """Returns the manifests and dependencies with the sidecars moved into their services.

    Both are keyed by the services' names in the file.
    """
    result, hosts = dict(manifests), {}
    owners = {key: network_owner(scope.project.services[key]) for key in manifests}
    for owner in filter(None, dict.fromkeys(owners.values())):
        members = [key for key in owners if owners[key] == owner]
        group = _Group(
            scope=scope, owner=owner, members=members, manifests=manifests, depends=depends
        )
        if owners.get(owner, owner):
            _reject(group, members[0], f"{owner} is not a service with a network of its own")
        elif found := _fold_group(group):
            main, result[main] = found
            for key in {owner, *members} - {main}:
                hosts[key] = main
                del result[key]
    return result, _merged_dependencies(depends, hosts)


def _fold_group(group: _Group) -> tuple[str, Manifest] | None:
    """Returns the key and the manifest of the group's service, or reports why there is none."""
    owner, members = group.owner, group.members
    if len(members) > SIDECARS_MAX:
        reason = f"a task has at most {SIDECARS_MAX + 1} containers"
        _reject(group, members[SIDECARS_MAX], reason)
        return None
    order = _start_order(group)
    must_start_first = group.is_vpn or group.waits_for_health
    if not must_start_first and not any("health" in group.manifests[key] for key in members):
        main, sidecars = owner, order
    else:
        main = _main_of(group, order)
        sidecars = [owner, *(key for key in order if key != main)]
    if obstacle := next(_obstacles(group, main, sidecars), None):
        _reject(group, *obstacle)
        return None
    for key in sidecars:
        if main == owner:
            text = f"becomes a sidecar of {owner}, and starts before it"
            group.scope.diagnostics.converted(f"services.{key}.network_mode", text)
        else:
            text = f"becomes a sidecar of {main}, starts before it, and is always restarted"
            group.scope.diagnostics.converted(f"services.{key}", text)
    return main, _manifest(group, main, sidecars)


def _reject(group: _Group, key: str, obstacle: str) -> None:
    text = f"{key} cannot share a task with {group.owner}, because {obstacle}"
    group.scope.diagnostics.rejected(f"services.{key}.network_mode", text)


def _start_order(group: _Group) -> list[str]:
    inner = {
        key: {name: each for name, each in group.depends[key].items() if name in group.members}
        for key in group.members
    }
    try:
        return [key for wave in waves(group.members, inner) for key in wave]
    except InvalidInput:  # The loader rejects cycles.
        return list(group.members)


def _main_of(group: _Group, order: Sequence[str]) -> str:
    """Returns the first member that can start last, so that adding one keeps the service's name."""
    awaited = {name for key in order for name in group.depends[key]}
    last = [key for key in group.members if key not in awaited] or [order[-1]]
    return next((key for key in last if group.manifests[key].get("init")), last[0])


# ------------------------------------------------------------------ obstacles


def _obstacles(group: _Group, main: str, sidecars: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yields each member that would behave differently in the task, and the reason."""
    owner, manifests = group.owner, group.manifests
    for key in (main, *sidecars):
        own, member = manifests[key], group.members[0] if key == owner else key
        if not modes.has_replicas(own) or own.get("replicas", 1) != 1:
            yield member, "only services with one replica share a network in Compose"
        if key != owner and (own.get("security") or {}).get("sysctls"):
            yield member, f"its sysctls would also apply to {owner}: set them there"
        if (key, main) != (owner, owner) and not _keeps_running(group, key):
            yield member, f"{key} would always be restarted: set restart: always"
        if key == main:
            continue
        if names.label(key) in RESERVED_NAMES:
            yield member, f"the name {key} is reserved: rename it"
        for name in ("host_pid", "host_ipc"):
            if manifests[main].get(name) and not own.get(name):
                yield member, f"{name.removeprefix('host_')}: host would also apply to {key}"
        shared = (*_KEYS, *_DROPPED, *_COMBINED, *(_OF_NETWORK if key == owner else ()))
        for name in sorted(own.keys() - set(shared)):
            if own[name] != manifests[main].get(name) and not (name == "shm_size" and key == owner):
                yield (
                    member,
                    f"{key} would be a sidecar, which cannot have its own {name}: {_ADVICE}",
                )
    if main != owner:
        yield from ((main, each) for each in _order_obstacles(group))


def _keeps_running(group: _Group, key: str) -> bool:
    """Returns True if the service is not expected to exit. Behind a VPN, that is the default."""
    compose = group.scope.project.services[key]
    if key in group.scope.awaited:
        return False
    condition = (group.manifests[key].get("restart") or {}).get("condition", "any")
    is_stated = compose.get("restart") or (compose.get("deploy") or {}).get("restart_policy")
    return condition == "any" or (not is_stated and (key == group.owner or group.is_vpn))


def _order_obstacles(group: _Group) -> Iterator[str]:
    owner, has_check = group.owner, "health" in _owner_as_sidecar(group)
    is_pending = image_defaults.is_pending(group.scope.project, owner)
    if group.is_vpn and group.waits_for_health and not has_check and not is_pending:
        text = f"it would start before {owner} has set up the network"
        yield f"{text}: add a healthcheck to {owner}, whose image has no known HEALTHCHECK"
    if has_check and not (group.is_vpn or group.waits_for_health):
        # The check may call a container that would start only after it has passed.
        text = f"it would not start until {owner} is healthy"
        yield f"{text}: if that is right, add depends_on with condition: service_healthy"


def _may_configure_network(security: Mapping[str, Any]) -> bool:
    added = (security.get("capabilities") or {}).get("add") or ()
    is_admin = {capabilities.name(str(each)) for each in added} & {"NET_ADMIN", capabilities.ALL}
    return bool(is_admin or security.get("privileged"))


# ------------------------------------------------------------------ the manifest


def _manifest(group: _Group, main: str, sidecars: Sequence[str]) -> Manifest:
    found = group.manifests[main] if main == group.owner else _with_network(group, main)
    containers = []
    for key in sidecars:
        own = _owner_as_sidecar(group) if key == group.owner else group.manifests[key]
        found = _combined(found, own)
        containers.append({name: own[name] for name in _KEYS if name in own})
        containers[-1]["name"] = names.label(key)
    return found | {"sidecars": [*(found.get("sidecars") or ()), *containers]}


def _with_network(group: _Group, main: str) -> Manifest:
    """Returns the member's manifest with the names and the network settings of the owner."""
    own, owner = group.manifests[main], group.manifests[group.owner]
    taken = (*_OF_NETWORK, "open_ports", "aliases", "hostname_aliases", "labels", "shm_size")
    found = merged({name: owner[name] for name in taken if name in owner}, own)
    short_name = owner["name"].removeprefix(f"{owner['stack']}-")
    found = merged(found, {"aliases": [short_name], "restart": {"condition": "any"}})
    if sysctls := (owner.get("security") or {}).get("sysctls"):
        found = merged(found, {"security": {"sysctls": sysctls}})
    if "open_ports" not in owner:
        del found["open_ports"]
    return found


def _owner_as_sidecar(group: _Group) -> Manifest:
    own = group.manifests[group.owner]
    security = {key: value for key, value in own["security"].items() if key != "sysctls"}
    image = str(own.get("image")).partition("@")[0].rpartition("/")[2].partition(":")[0]
    has_own_check = "healthcheck" in group.scope.project.services[group.owner]
    if image == "gluetun" and group.waits_for_health and not has_own_check:
        own = {"health": {**_GLUETUN_CHECK, "start_period": "10m"}, **own}
    elif group.waits_for_health:  # Otherwise, the others do not wait for the image's check.
        compose, name = group.scope.project.services[group.owner], own["name"]
        owner = ComposeService(key=group.owner, name=name, compose=compose, scope=group.scope)
        own = healthchecks.with_image_check(own, owner)
    return own | {"security": security}


def _combined(service: Manifest, sidecar: Manifest) -> Manifest:
    """Adds the sidecar's ports and routes to the service, and whatever it needs more of."""
    found = merged({name: sidecar[name] for name in _COMBINED if name in sidecar}, service)
    found = dict(service) | found
    if sidecar.get("pull") == "always":
        found["pull"] = "always"
    if "stop_grace_period" in sidecar:
        periods = (each["stop_grace_period"] for each in (found, sidecar))
        found["stop_grace_period"] = max(periods, key=quantities.seconds)
    return found


def _merged_dependencies(
    depends: Mapping[str, Conditions], hosts: Mapping[str, str]
) -> dict[str, Conditions]:
    """Moves the dependencies of and on each sidecar to its service. The stricter condition wins."""
    found: dict[str, dict[str, DependencyCondition]] = {
        key: {} for key in depends if key not in hosts
    }
    for key, conditions in depends.items():
        own = hosts.get(key, key)
        for name, condition in conditions.items():
            other = hosts.get(name, name)
            is_internal = other == own and name != key
            if not is_internal and found[own].get(other, _STARTED) is _STARTED:
                found[own][other] = condition
    return dict(found)
