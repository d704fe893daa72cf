"""Decides whether a deployer may make a change, where the table of API methods is too coarse.

A declaration can hold objects of every kind. A policy is worthless if a deployer can change what
its webhook runs or trusts, or what runs in a service that is exempt from it. The write path
therefore checks the command that it is about to commit, also in a dry run. A request that changes
nothing has no command, so a deployer can apply a file that also declares policies or nodes, as long
as they stay the same.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

from warren.core.admission import subjects
from warren.model import containers, kinds
from warren.model.errors import PermissionDenied
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.pushed_images import pushed_name
from warren.model.secrets import FileKind
from warren.model.services import ServiceSpec, TaskTemplate
from warren.model.volumes import MountKind, MountSpec
from warren.state import backups, kind_commands, mounts, provenances, references
from warren.state import commands as c
from warren.state.cluster import ClusterState

DEPLOYER_KINDS = frozenset(each.key for each in kinds.DECLARED if each.deployer)
"""The kinds of declared objects that a deployer may change."""
_NAMED_OBJECTS: Mapping[type, tuple[ObjectKind, str]] = {
    c.QueueRestart: (ObjectKind.SERVICE, "service"),
    c.SetStopTimeout: (ObjectKind.SERVICE, "name"),
    c.StopService: (ObjectKind.SERVICE, "name"),
    c.StartService: (ObjectKind.SERVICE, "name"),
    c.HoldVolume: (ObjectKind.VOLUME, "name"),
    c.ResumeVolume: (ObjectKind.VOLUME, "name"),
    c.CancelVolumeMove: (ObjectKind.VOLUME, "name"),
}
"""The kind and the field with the name, for commands that neither put nor remove an object."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Dependencies:
    """The objects that a webhook, an exempt service or the notifications depend on."""

    reason: str
    keys: frozenset[ObjectKey]
    volumes: tuple[MountSpec, ...]
    images: frozenset[str]

    def includes(self, key: ObjectKey) -> bool:
        if key.kind is ObjectKind.VOLUME:
            return any(mounts.provides(mount, key.name) for mount in self.volumes)
        return key in self.keys


def check_deployer(state: ClusterState, command: c.Command, user: str) -> None:
    """Raises PermissionDenied if the command changes something that a deployer must not."""
    commands = list(flatten(command))
    keys = [key for each in commands for key in changed_keys(state, each)]
    for key in keys:
        if key.kind not in DEPLOYER_KINDS:
            node = state.nodes.get(key.name) if key.kind is ObjectKind.NODE else None
            what = f"node {node.spec.name}" if node is not None else str(key)
            what = "the cluster" if key.kind is ObjectKind.CLUSTER else what
            raise PermissionDenied(f"{user} is a deployer, and cannot change {what}")
    new = {e.spec.name for e in commands if isinstance(e, c.PutSecret) and e.spec.backup_target}
    for name in (key.name for key in keys if key.kind is ObjectKind.SECRET):
        if name in new or backups.is_target(state, name):
            raise PermissionDenied(f"{user} is a deployer, and cannot change backup target {name}")
    protected = list(_dependencies(state))
    keys += _overridden_jobs(state, command) if protected else ()
    for needed in protected:
        changed = (f"change {key}" for key in keys if needed.includes(key))
        indirect = (action for each in commands for action in _indirect_changes(each, needed))
        if action := next(changed, "") or next(indirect, ""):
            raise PermissionDenied(f"{user} is a deployer, and cannot {action}: {needed.reason}")


def without_rules(command: c.Command) -> c.Command:
    """Returns a declaration without the rules that it stores, which a deployer may try out.

    Its webhooks remain, because a deployer must not make the leader call an address.
    """
    assert isinstance(command, c.Transaction)
    others = (
        each
        for each in command.commands
        if not isinstance(each, c.PutAdmissionPolicy) or each.spec.webhook is not None
    )
    return replace(command, commands=tuple(others))


def require_fillable(state: ClusterState, volume: str, user: str) -> None:
    """Raises PermissionDenied unless a deployer may give the volume its first contents."""
    key = ObjectKey(kind=ObjectKind.VOLUME, name=volume)
    if any(each.includes(key) for each in _dependencies(state)) or mounts.users(state, volume):
        raise PermissionDenied(f"{user} is a deployer, and cannot fill {key}, which is in use")


def require_unprotected(state: ClusterState, key: ObjectKey, user: str) -> None:
    """Raises PermissionDenied unless a deployer may enter a service's tasks, or a volume."""
    for needed in _dependencies(state):
        if needed.includes(key):
            raise PermissionDenied(f"{user} is a deployer, and cannot enter {key}: {needed.reason}")


def changed_keys(state: ClusterState, command: c.Command) -> tuple[ObjectKey, ...]:
    """Returns the declared objects that the command changes, removes, restarts or takes over."""
    match command:
        case c.Transaction():
            return (*command.owned, *(each.object for each in command.declared))
        case c.ReplaceTask() if command.task_id in state.tasks:
            return (ObjectKey(kind=ObjectKind.SERVICE, name=state.tasks[command.task_id].service),)
        case c.BeginBackupRun() | c.SetBackupRun():
            kind = ObjectKind.VOLUME if command.name else ObjectKind.CLUSTER
            return (ObjectKey(kind=kind, name=command.name),)
        case c.BeginVolumeMove():
            return tuple(ObjectKey(kind=ObjectKind.VOLUME, name=each) for each in command.copy_ids)
        case _ if type(command) in _NAMED_OBJECTS:
            kind, field = _NAMED_OBJECTS[type(command)]
            return (ObjectKey(kind=kind, name=getattr(command, field)),)
        case _:
            key = provenances.target_of(command) or kind_commands.removed_key(command)
            return (key,) if key is not None else ()


def flatten(command: c.Command) -> Iterator[c.Command]:
    """Yields the command and all commands in it."""
    yield command
    if isinstance(command, c.Batch | c.Transaction):
        for each in command.commands:
            yield from flatten(each)


def _dependencies(state: ClusterState) -> Iterator[_Dependencies]:
    if secrets := state.notifications.secrets:
        keys = frozenset(ObjectKey(kind=ObjectKind.SECRET, name=name) for name in secrets)
        reason = "the cluster's notifications depend on it"
        yield _Dependencies(reason=reason, keys=keys, volumes=(), images=frozenset())
    for name, policy in sorted(state.admission_policies.items()):
        if (webhook := policy.spec.webhook) is not None:
            reason = f"the webhook of admission policy {name} depends on it"
            ca = ObjectKey(kind=ObjectKind.CONFIG, name=webhook.ca_config)
            yield _of_service(state, webhook.service, reason, ca)
        for service in policy.spec.exempt_services:
            yield _of_service(state, service, f"admission policy {name} exempts service {service}")


def _of_service(state: ClusterState, name: str, reason: str, *more: ObjectKey) -> _Dependencies:
    service = state.services.get(name)
    templates = list(references.active_templates(service)) if service is not None else []
    files = (key for each in templates for key in _files_of(each))
    return _Dependencies(
        reason=reason,
        keys=frozenset({ObjectKey(kind=ObjectKind.SERVICE, name=name), *more, *files}),
        volumes=tuple(mount for each in templates for mount in _volumes_of(each)),
        images=frozenset(
            pushed_name(image) for each in templates for image in containers.all_images(each)
        ),
    )


def _overridden_jobs(state: ClusterState, command: c.Command) -> Iterator[ObjectKey]:
    """Yields the jobs that the command runs with other arguments or, as hooks, another image, and
    the services whose network access a one-off job uses.
    """
    for each in subjects.of_command(state, command):
        if isinstance(each.after, ServiceSpec) and each.after.is_job:
            one_off = each.after.one_off
            others = (one_off.service, *one_off.peers) if one_off is not None else ()
            for name in (each.after.name, *others):
                yield ObjectKey(kind=ObjectKind.SERVICE, name=name)


def _indirect_changes(command: c.Command, needed: _Dependencies) -> Iterator[str]:
    """Yields the ways in which the command affects the service through an image or a mount."""
    match command:
        case c.PutImage():
            # A pushed image takes precedence over the registry's at the service's next change.
            yield from (f"push image {n}" for n in command.image.names if n in needed.images)
        case c.RemoveImage():
            yield from (f"remove image {n}" for n in command.names if n in needed.images)
        case c.PutService() | c.StartRollout():
            yield from (f"mount volume {n}" for n in _shared_volumes(command.spec, needed))
        case _:
            return


def _shared_volumes(spec: ServiceSpec, needed: _Dependencies) -> Iterator[str]:
    for mount in _volumes_of(spec):
        for theirs in needed.volumes:
            is_same = (mount.source, mount.per_slot) == (theirs.source, theirs.per_slot)
            is_shared = (
                is_same
                or mounts.provides(theirs, mount.source)
                or mounts.provides(mount, theirs.source)
            )
            if is_shared and not mount.read_only:
                yield mount.source


def _files_of(template: TaskTemplate) -> Iterator[ObjectKey]:
    for kind in FileKind:
        for reference in references.of_kind(template, kind):
            yield ObjectKey(kind=ObjectKind(kind.value), name=reference.name)
    for name in references.pull_secrets(template):
        yield ObjectKey(kind=ObjectKind.SECRET, name=name)


def _volumes_of(template: TaskTemplate) -> Iterator[MountSpec]:
    return (each for each in containers.all_mounts(template) if each.type is MountKind.VOLUME)
