"""Compares what the containers of a service can read, and what they may do on their node.

A new container is compared with one that has the default settings.
"""

from collections.abc import Iterator
from operator import attrgetter

from warren.core.base import names
from warren.core.placement import permissions
from warren.core.placement.permissions import PermissionKind
from warren.model import capabilities, containers, hardening
from warren.model.security import DEFAULT, UNCONFINED
from warren.model.services import ServiceSpec, TaskTemplate
from warren.model.volumes import MountKind

_Privilege = tuple[str, str]
"""A phrase, and the name or path that completes it. A path includes everything below it."""

_PRIVILEGED, _ROOT, _IMAGE_USER = "becomes privileged", "now runs as root", "no longer sets a user"
_CAPABILITY, _READ, _WRITE = "gains capability", "can now read", "can now read and write"
_DEVICE, _READ_DEVICE = "can now use the device", "can now read the device"
_PERMISSIONS = {
    PermissionKind.HOST_NETWORK: "now uses the host network",
    PermissionKind.SYSCTL: "can now set the sysctl",
}
_INCLUDED_IN = {
    _IMAGE_USER: (_ROOT,),
    _READ: (_WRITE,),
    _READ_DEVICE: (_DEVICE, _PRIVILEGED),
    **dict.fromkeys((_CAPABILITY, _DEVICE, _PERMISSIONS[PermissionKind.SYSCTL]), (_PRIVILEGED,)),
    **{f"is no longer confined by {kind}": (_PRIVILEGED,) for kind in ("seccomp", "AppArmor")},
    **{
        f"now uses the {kind} profile": (_PRIVILEGED, f"is no longer confined by {kind}")
        for kind in ("seccomp", "AppArmor")
    },
}
_inputs = attrgetter(
    *("secrets", "configs", "mounts", "user", "security", "resources", "oom_score_adj"),
    *("network_mode", "host_pid", "host_ipc", "sidecars", "one_off"),
)
_DEFAULT = TaskTemplate(image="")


def between(old: ServiceSpec | None, new: ServiceSpec) -> Iterator[str]:
    """Yields a line for each thing that a container gains."""
    if _inputs(old or _DEFAULT) == _inputs(new):
        return
    known = containers.by_name(hardening.in_effect(old)) if old is not None else {}
    for container, view in containers.by_name(hardening.in_effect(new)).items():
        subject = f"sidecar {container} of {new.name}" if container else new.name
        had = set(_privileges(known[container])) if container in known else _DEFAULTS
        has = dict.fromkeys(_privileges(view))
        gained = [
            e for e in has if e not in had and not any(w in had or w in has for w in _wider(e))
        ]
        if added := sorted(name for phrase, name in gained if phrase == _CAPABILITY):
            noun = "capabilities" if len(added) > 1 else "capability"
            yield f"{subject} gains the {noun} {names.format_list(added)}"
        yield from (" ".join((subject, *e)).rstrip() for e in gained if e[0] != _CAPABILITY)


def _wider(privilege: _Privilege) -> Iterator[_Privilege]:
    """Yields the other privileges that include this one."""
    phrase, name = privilege
    parents = [name[:end] for end, character in enumerate(name) if character == "/"]
    parents += [f"{parents[0]}/"] if parents and not name.endswith("/") else ()
    yield from ((phrase, each) for each in parents)
    for other in _INCLUDED_IN.get(phrase, ()):
        yield from ((other, each) for each in (name, "", *parents))


def _privileges(view: TaskTemplate) -> Iterator[_Privilege]:
    security, user = view.security, view.user.partition(":")[0]
    flags = {
        _PRIVILEGED: security.privileged,
        _ROOT: user == "root" or (user and not user.strip("+-0")),
        _IMAGE_USER: not user,
        "now shares the processes of its node": view.host_pid,
        "now shares the IPC namespace of its node": view.host_ipc,
        "now runs without no_new_privileges": security.no_new_privileges is False,
        "loses its read-only root file system": not security.read_only,
        "gets a negative oom_score_adj": view.oom_score_adj < 0,
    }
    yield from ((phrase, "") for phrase, is_set in flags.items() if is_set)
    for each in permissions.required_permissions(view):
        if each.kind in _PERMISSIONS:
            yield _PERMISSIONS[each.kind], each.name
    yield from ((_CAPABILITY, name) for name in _capabilities(view))
    for kind, profile in (("seccomp", security.seccomp), ("AppArmor", security.apparmor)):
        if profile == UNCONFINED:
            yield f"is no longer confined by {kind}", ""
        elif profile not in ("", DEFAULT):
            yield f"now uses the {kind} profile", profile
    yield from (("joins the group", name) for name in security.groups)
    yield from (
        ("can now use devices of the kind", k)
        for k, _ in view.resources.reservations.device_amounts
    )
    yield from ((_READ, f"secret {each.name}") for each in view.secrets)
    yield from ((_READ, f"config {each.name}") for each in view.configs)
    for device in security.devices:
        yield _READ_DEVICE if device.read_only else _DEVICE, device.path
    for mount in view.mounts:
        verb, inner = _READ if mount.read_only else _WRITE, mount.file and f"/{mount.file}"
        if mount.type is MountKind.BIND:
            yield verb, f"the node's {mount.source}"
        elif mount.type is MountKind.VOLUME:
            yield verb, f"volume {mount.source}{'-*' if mount.per_slot else ''}{inner}"
    if view.one_off is not None:
        yield "can now connect to everything that admits", view.one_off.service
        yield from (("can now connect to", name) for name in view.one_off.peers)


def _capabilities(view: TaskTemplate) -> set[str]:
    given = view.security.capabilities
    added, dropped = ({*map(capabilities.name, each)} for each in (given.add, given.drop))
    start = capabilities.KNOWN if capabilities.ALL in added else capabilities.USUAL
    kept = () if capabilities.ALL in dropped else start
    return added.union(kept) - dropped - {capabilities.ALL}


_DEFAULTS = set(_privileges(_DEFAULT))
