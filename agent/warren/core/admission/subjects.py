"""Finds the objects that admission policies evaluate in a user's command.

The command holds the merged spec that will be stored, so the way in makes no difference. What the
control loops later derive from a spec is evaluated with it, because their commands never get here:
the volumes of its slots, and the runs of its hook jobs. Every command that is not named here is
exempt, and so are the steps of a volume backup. This module does not load CEL.
"""

from collections.abc import Iterator
from dataclasses import dataclass, fields, replace
from enum import Enum
from functools import cached_property

from warren.core.admission import holds
from warren.core.rollouts import hooks
from warren.core.volumes import slot_volumes
from warren.model import containers
from warren.model.accesses import AccessRole
from warren.model.admission import BUILT_IN_KINDS, AdmissionPolicySpec, Spec
from warren.model.backups import BackupAction
from warren.model.custom_resources import CustomResourceSpec
from warren.model.kinds import BY_KEY
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.pushed_images import PushedImage, pushed_name
from warren.model.rollouts import UpdatePolicy
from warren.model.routes import NamedRoute, Route
from warren.model.services import Service, ServiceSpec
from warren.model.volumes import HOLD_LABEL, Volume, VolumeSpec
from warren.state import commands as c
from warren.state import provenances, references
from warren.state.cluster import ClusterState

_Put = c.PutService | c.StartRollout | c.PutRoute | c.PutVolume | c.PutCustomResource
_Evaluated = _Put | c.StartRun | c.ReleaseVolume | c.BeginVolumeMove | c.BeginBackupRun | c.PutImage


class Cause(Enum):
    """Why an object would change. Only a request can be denied to an operator."""

    REQUEST = "request"
    ROLLBACK = "rollback"
    """A webhook that fails does not deny it."""
    FORECAST = "forecast"
    """It may follow from the request. Only a rule that the object passes so far can deny it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Subject:
    """An object as a change would leave it."""

    kind: str
    before: Spec | None
    after: Spec
    key: ObjectKey
    """The declared object, which is the service for its routes, slots' volumes and hook jobs."""
    owner: str = ""
    cause: Cause = Cause.REQUEST
    detail: str = ""
    """The words after the name in a message, if the request does not name the object like this."""

    def __str__(self) -> str:
        return f"{self.kind} {self.after.name} {self.detail}".rstrip()

    def binds(self, role: str) -> bool:
        """Returns whether a policy can deny the change to a caller with this role."""
        return self.cause is Cause.REQUEST or role != AccessRole.OPERATOR.value


def is_evaluated(command: c.Command) -> bool:
    """Returns whether a policy could apply to the command."""
    return any(isinstance(each, _Evaluated) for each in _members(command))


def policies_for(state: ClusterState, command: c.Command) -> list[AdmissionPolicySpec]:
    """Returns the policies that the cluster has after the command, sorted by name."""
    policies = {name: each.spec for name, each in state.admission_policies.items()}
    for member in _members(command):
        if isinstance(member, c.PutAdmissionPolicy):
            policies[member.spec.name] = member.spec
        elif isinstance(member, c.RemoveAdmissionPolicy):
            policies.pop(member.name, None)
    return [policies[name] for name in sorted(policies)]


def of_command(state: ClusterState, command: c.Command) -> Iterator[Subject]:
    """Yields the objects that the command creates or changes in `state`."""
    change = _Change(state, command)
    for key, put in change.puts.items():
        yield from change.of_put(key, put)
    for member in _members(command):
        match member:
            case c.StartRun() if member.env or member.args:
                yield _of_run(state, member)
            case c.ReleaseVolume():
                yield from _of_move(state, member.name, member.node)
            case c.BeginVolumeMove():
                for name in member.copy_ids:
                    yield from _of_move(state, name, state.nodes[member.target_id].spec.name)
            case c.BeginBackupRun() if member.run.action is BackupAction.RESTORE:
                if state.volumes[member.name].is_local:
                    yield from _of_move(state, member.name, member.run.node_name)
            case c.PutImage():
                yield from _of_push(state, member.image)
    yield from change.hook_runs()


def existing(state: ClusterState, kinds: tuple[str, ...]) -> Iterator[Subject]:
    """Yields the stored objects of these kinds, each as a change that leaves it as it is."""
    for kind in _stored_kinds(kinds):
        for name, stored in sorted(getattr(state, BY_KEY[kind].section).items()):
            if getattr(stored, "removing", False):
                continue
            whole = _subject(state, ObjectKey(kind=kind, name=name), stored.spec)
            # The volumes of slots are stored objects by now, and are listed as such.
            parts = _routes(replace(whole, before=None)) if "route" in kinds else ()
            for each in (whole, *parts):
                if each.kind in kinds:
                    yield replace(each, before=each.after)


class _Change:
    """The specs that a command stores, and what follows from them."""

    def __init__(self, state: ClusterState, command: c.Command) -> None:
        self._state = state
        self._owner = command.owner if isinstance(command, c.Transaction) else ""
        self._removed: set[str] = set()
        self.puts: dict[ObjectKey, _Put] = {}
        # A declaration may change an object in steps, to hand over a port. The last step counts.
        for member in _members(command):
            if isinstance(member, c.RemoveService):
                self.puts.pop(_service_key(member.name), None)
                self._removed.add(member.name)
            elif isinstance(member, _Put):
                key = provenances.target_of(member)
                assert key is not None
                self.puts[key] = member

    def of_put(self, key: ObjectKey, put: _Put) -> Iterator[Subject]:
        subject = self._subject(key, put.spec)
        before, after = subject.before, subject.after
        if before == after or holds.is_label_step(self._state, before, after):
            return
        if not isinstance(after, ServiceSpec):
            yield subject
            return
        held = holds.counts(after, self._holding) if containers.all_mounts(after) else {}
        if holds.is_scaling_step(before, after, held):
            return
        yield subject
        yield from _routes(subject)
        yield from self._slot_volumes(subject, after)
        if isinstance(put, c.StartRollout) and put.policy is not None:
            yield replace(subject, after=replace(after, update=put.policy))
        for volume, count in held.items():
            old = replace(before, replicas=count) if isinstance(before, ServiceSpec) else None
            if (new := replace(after, replicas=count)) not in (old, after):
                label = f"{HOLD_LABEL}{after.name} of volume {volume}"
                detail = f"with the replicas that the label {label} restores"
                restored = replace(subject, before=old, after=new, detail=detail)
                yield restored
                yield from self._slot_volumes(restored, new)

    def hook_runs(self) -> Iterator[Subject]:
        """Yields each hook job with each new image that a rollout may give it.

        A new version of a secret starts a rollout without any evaluation, so every combination must
        have passed when its last part was stored.
        """
        names = [key.name for key in self.puts if key.kind is ObjectKind.SERVICE]
        if any((spec := self._service(name)) and spec.is_job for name in names):
            names += self._state.services
        for name in dict.fromkeys(names):
            if (spec := self._service(name)) is not None:
                yield from self._hook_runs_of(spec, self._state.services.get(name))

    def _hook_runs_of(self, spec: ServiceSpec, stored: Service | None) -> Iterator[Subject]:
        key = _service_key(spec.name)
        put, rollout = self.puts.get(key), stored.live_rollout if stored is not None else None
        override = put.policy if isinstance(put, c.StartRollout) else None
        live = rollout.policy if rollout is not None else None
        for name in _hook_jobs(spec.update, override, live):
            job, old = self._service(name), self._state.services.get(name)
            if job is None or not job.is_job:
                continue
            # Reversing a rollout returns the service to one of these, and keeps its new hooks.
            active = list(references.active_templates(stored)) if stored is not None else []
            before, earlier = old.spec if old is not None else None, []
            if stored and before and name in _hook_jobs(stored.spec.update, live):
                earlier = [hooks.job_for(before, each) for each in active]
            subject, seen = self._subject(key, spec), [job, *earlier]
            for position, template in enumerate((spec, *active)):
                if (run := hooks.job_for(job, template)) in seen:
                    continue
                seen.append(run)
                yield replace(
                    subject,
                    before=earlier[max(position - 1, 0)] if earlier else before,
                    after=run,
                    cause=Cause.FORECAST if earlier and position else subject.cause,
                    detail=f"with {run.image}, as a hook of {spec.name}",
                )

    def _slot_volumes(self, subject: Subject, after: ServiceSpec) -> Iterator[Subject]:
        """Yields the first new volume of each per-slot mount. The others differ only in name."""
        before = subject.before if isinstance(subject.before, ServiceSpec) else None
        known = slot_volumes.specs(before, 1, after.name) if before is not None else ()
        for position, first in enumerate(slot_volumes.specs(after, 1, after.name)):
            start = before.max_replicas if before is not None and first in known else 0
            for slot in range(start + 1, after.max_replicas + 1):
                spec = slot_volumes.specs(after, slot, after.name)[position]
                key = ObjectKey(kind=ObjectKind.VOLUME, name=spec.name)
                if spec.name not in self._state.volumes and key not in self.puts:
                    detail = f"of {subject.key}"
                    yield replace(subject, kind="volume", before=None, after=spec, detail=detail)
                    break

    def _subject(self, key: ObjectKey, spec: Spec) -> Subject:
        subject, put = _subject(self._state, key, spec), self.puts.get(key)
        if isinstance(put, c.StartRollout) and put.rollback:
            return replace(subject, cause=Cause.ROLLBACK, detail=f"at revision {put.revision}")
        return replace(subject, owner=self._owner) if self._owner else subject

    def _service(self, name: str) -> ServiceSpec | None:
        if isinstance(put := self.puts.get(_service_key(name)), c.PutService | c.StartRollout):
            return put.spec
        stored = self._state.services.get(name)
        return None if stored is None or stored.removing or name in self._removed else stored.spec

    @cached_property
    def _holding(self) -> list[VolumeSpec]:
        """The volumes that hold a replica count."""
        specs = {name: each.spec for name, each in self._state.volumes.items()}
        specs |= {p.spec.name: p.spec for p in self.puts.values() if isinstance(p, c.PutVolume)}
        return [s for s in specs.values() if any(key.startswith(HOLD_LABEL) for key in s.labels)]


def _members(command: c.Command) -> Iterator[c.Command]:
    if isinstance(command, c.Transaction | c.Batch):
        for member in command.commands:
            yield from _members(member)
    else:
        yield command


def _of_run(state: ClusterState, run: c.StartRun) -> Subject:
    """Returns a job with the overrides of one run."""
    job = state.services[run.service].spec
    after = replace(job, env={**job.env, **run.env}, args=run.args or job.args)
    return _subject(state, _service_key(run.service), after)


def _of_move(state: ClusterState, name: str, node: str) -> Iterator[Subject]:
    spec = state.volumes[name].spec
    subject = _subject(state, ObjectKey(kind=ObjectKind.VOLUME, name=name), spec)
    if (after := replace(spec, node=node)) != subject.before:
        yield replace(subject, after=after)


def _of_push(state: ClusterState, image: PushedImage) -> Iterator[Subject]:
    """Yields the services whose next apply would replace a registry's image with this one."""

    def pinned(_: str, view: ServiceSpec) -> ServiceSpec:
        if view.pushed or pushed_name(view.image) not in image.names:
            return view
        return replace(view, image=f"{view.image.partition('@')[0]}@{image.digest}", pushed=True)

    for name, service in sorted(state.services.items()):
        after = containers.map_containers(service.spec, pinned)
        if after != service.spec and not service.removing:
            subject = _subject(state, _service_key(name), after)
            yield replace(subject, cause=Cause.FORECAST, detail="with the pushed image")


def _subject(state: ClusterState, key: ObjectKey, after: Spec) -> Subject:
    stored, provenance = provenances.stored(state, key), provenances.provenance_of(state, key)
    before = stored.spec if stored is not None else None
    if isinstance(stored, Volume) and isinstance(after, VolumeSpec) and stored.node_name:
        before = replace(stored.spec, node=stored.node_name)
        after = replace(after, node=after.node or stored.node_name)
    kind = after.kind if isinstance(after, CustomResourceSpec) else key.kind.value
    owner = provenance.owner if provenance is not None else ""
    return Subject(kind=kind, before=before, after=after, key=key, owner=owner)


def _service_key(name: str) -> ObjectKey:
    return ObjectKey(kind=ObjectKind.SERVICE, name=name)


def _hook_jobs(*policies: UpdatePolicy | None) -> tuple[str, ...]:
    return tuple(dict.fromkeys(job for each in policies if each for job in hooks.jobs(each)))


def _routes(subject: Subject) -> Iterator[Subject]:
    """Yields the routes that a change to a service adds or changes."""
    before, after = subject.before, subject.after
    if not isinstance(after, ServiceSpec):
        return
    known: dict[tuple[str, str], NamedRoute] = {}
    if isinstance(before, ServiceSpec):
        if (before.routes, before.labels) == (after.routes, after.labels):
            return
        known = {(each.host, each.path): each for each in _named_routes(before)}
    for route in _named_routes(after):
        old = known.get((route.host, route.path))
        if old is None or replace(old, name=route.name) != route:
            yield replace(subject, kind="route", before=old, after=route)


def _named_routes(spec: ServiceSpec) -> Iterator[NamedRoute]:
    """Yields a service's routes as standalone ones, with the service's labels."""
    for position, route in enumerate(spec.routes):
        values = {each.name: getattr(route, each.name) for each in fields(Route)}
        name = f"{spec.name}.routes[{position}]"
        yield NamedRoute(name=name, service=spec.name, labels=spec.labels, **values)


def _stored_kinds(kinds: tuple[str, ...]) -> Iterator[ObjectKind]:
    if "service" in kinds or "route" in kinds:
        yield ObjectKind.SERVICE
    yield from (ObjectKind(kind) for kind in ("route", "volume") if kind in kinds)
    if set(kinds) - BUILT_IN_KINDS.keys():
        yield ObjectKind.CUSTOM_RESOURCE
