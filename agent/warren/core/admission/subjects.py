"""Finds the objects that admission policies evaluate in a user's command.

The command holds the merged spec that will be stored, so the way in makes no difference. Every
command that is not named here is exempt, and so are rollbacks and the steps of a volume backup.
Commands of the control loops never get here. This module does not load CEL.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, fields, replace

from warren.core.admission import holds
from warren.core.volumes import slot_volumes
from warren.model.admission import AdmissionPolicySpec
from warren.model.custom_resources import CustomResourceSpec
from warren.model.kinds import BY_KEY
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.routes import NamedRoute, Route
from warren.model.services import ServiceSpec
from warren.model.volumes import VolumeSpec
from warren.state import commands as c
from warren.state import provenances
from warren.state.cluster import ClusterState

Spec = ServiceSpec | NamedRoute | VolumeSpec | CustomResourceSpec

BUILT_IN_KINDS: Mapping[str, type] = {
    "service": ServiceSpec,
    "route": NamedRoute,
    "volume": VolumeSpec,
}
_Evaluated = c.PutService | c.StartRollout | c.PutRoute | c.PutVolume | c.PutCustomResource


@dataclass(frozen=True, slots=True, kw_only=True)
class Subject:
    """An object as a change would leave it."""

    kind: str
    before: Spec | None
    after: Spec
    key: ObjectKey
    """The declared object, which is the service for its routes and its slots' volumes."""
    owner: str = ""

    def __str__(self) -> str:
        is_slot = self.kind == "volume" and self.key.kind is ObjectKind.SERVICE
        return f"{self.kind} {self.after.name}" + (f" of {self.key}" if is_slot else "")

    @property
    def added_replicas(self) -> int | None:
        """The change in a service's `replicas`, or None if anything else changes."""
        before, after = self.before, self.after
        if not isinstance(before, ServiceSpec) or not isinstance(after, ServiceSpec):
            return None
        is_scaled = replace(before, replicas=after.replicas) == after
        return after.replicas - before.replicas if is_scaled else None


def is_evaluated(command: c.Command) -> bool:
    """Returns whether a policy could apply to the command."""
    return any(map(_is_evaluated, _members(command)))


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
    # A declaration may change an object in steps, to hand over a port. The last step counts.
    final: dict[ObjectKey, _Evaluated] = {}
    for member in _members(command):
        if isinstance(member, c.RemoveService):
            final.pop(ObjectKey(kind=ObjectKind.SERVICE, name=member.name), None)
        elif isinstance(member, c.StartRun) and _is_evaluated(member):
            yield _of_run(state, member)
        elif isinstance(member, _Evaluated) and _is_evaluated(member):
            key = provenances.target_of(member)
            assert key is not None
            final[key] = member
    owner = command.owner if isinstance(command, c.Transaction) else ""
    for key, member in final.items():
        stored = provenances.stored(state, key)
        before = stored.spec if stored is not None else None
        if before == member.spec or holds.is_step(state, before, member.spec):
            continue
        subject = _subject(key, before, member.spec, owner or _owner(state, key))
        yield from _with_parts(subject)
        if isinstance(member, c.StartRollout) and member.policy is not None:
            yield replace(subject, after=replace(member.spec, update=member.policy))


def existing(state: ClusterState, kinds: tuple[str, ...]) -> Iterator[Subject]:
    """Yields the stored objects of these kinds, each as a change that leaves it as it is."""
    for kind in _stored_kinds(kinds):
        for name, stored in sorted(getattr(state, BY_KEY[kind].section).items()):
            if getattr(stored, "removing", False):
                continue
            key = ObjectKey(kind=kind, name=name)
            whole = _subject(key, None, stored.spec, _owner(state, key))
            # The volumes of slots are stored objects by now, and are listed as such.
            parts = _routes(whole, None, whole.after) if "route" in kinds else ()
            for each in (whole, *parts):
                if each.kind in kinds:
                    yield replace(each, before=each.after)


def _members(command: c.Command) -> Iterator[c.Command]:
    if isinstance(command, c.Transaction | c.Batch):
        for member in command.commands:
            yield from _members(member)
    else:
        yield command


def _is_evaluated(command: c.Command) -> bool:
    if isinstance(command, c.StartRollout):
        return not command.rollback
    if isinstance(command, c.StartRun):
        return bool(command.env or command.args)
    return isinstance(command, _Evaluated)


def _of_run(state: ClusterState, run: c.StartRun) -> Subject:
    """Returns a job with the overrides of one run."""
    key, job = ObjectKey(kind=ObjectKind.SERVICE, name=run.service), state.services[run.service]
    after = replace(job.spec, env={**job.spec.env, **run.env}, args=run.args or job.spec.args)
    return _subject(key, job.spec, after, _owner(state, key))


def _subject(key: ObjectKey, before: Spec | None, after: Spec, owner: str) -> Subject:
    kind = after.kind if isinstance(after, CustomResourceSpec) else key.kind.value
    return Subject(kind=kind, before=before, after=after, key=key, owner=owner)


def _owner(state: ClusterState, key: ObjectKey) -> str:
    provenance = provenances.provenance_of(state, key)
    return provenance.owner if provenance is not None else ""


def _with_parts(subject: Subject) -> Iterator[Subject]:
    """Yields the subject, and the routes and volumes that it adds or changes as a service."""
    yield subject
    before, after = subject.before, subject.after
    yield from _routes(subject, before, after)
    if isinstance(after, ServiceSpec):
        # The orchestrator creates these volumes later, and is exempt. Slots differ only in name.
        known = slot_volumes.specs(before, 1) if isinstance(before, ServiceSpec) else ()
        for spec in slot_volumes.specs(after, 1):
            if spec not in known:
                yield replace(subject, kind="volume", before=None, after=spec)


def _routes(subject: Subject, before: Spec | None, after: Spec) -> Iterator[Subject]:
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
