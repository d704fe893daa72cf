"""Builds the audit trail entry for a transaction, as part of `apply`.

An entry records who changed what. It contains the names of objects and fields and a service's
image, but no other values. The entry for a command must never change, not even in wording, because
managers of different versions write the same hash-chained trail.
"""

import json
from collections.abc import Iterator, Mapping
from operator import attrgetter
from typing import Any

from warren.model.accesses import Access
from warren.model.audit import AuditLine, digest, time_text
from warren.model.provenance import ObjectKey, ObjectKind
from warren.model.records import changed_fields, replace
from warren.model.rollouts import Rollout, RolloutState
from warren.model.secrets import VersionedConfig, VersionedSecret
from warren.model.services import Service
from warren.state import commands as c
from warren.state import kind_commands, provenances
from warren.state.cluster import ClusterState

_ACTIONS: Mapping[type, tuple[str, str, str]] = {
    c.HoldVolume: ("held", "volume", "name"),
    c.ResumeVolume: ("resumed", "volume", "name"),
    c.BeginVolumeMove: ("requested a move of", "volume", "name"),
    c.CancelVolumeMove: ("canceled the move of", "volume", "name"),
    c.PutImage: ("pushed", "image", "reference"),
    c.PutImageTag: ("resolved", "image", "reference"),
    c.RemoveImage: ("removed", "image", "reference"),
    c.RemoveRanking: ("removed", "ranking", "name"),
    c.FinishCustomResourceDeletion: ("finished the deletion of", "custom-resource", "key"),
    c.AddNode: ("joined", "node", "node.spec.name"),
    c.RenameNode: ("renamed", "node", "node_id"),
    c.RemoveNode: ("removed", "node", "node_id"),
    c.RequestKeyRotation: ("asked for a new mesh key", "node", "node_id"),
    c.CreateTask: ("created", "task", "task.id"),
    c.AssignTask: ("assigned", "task", "task_id"),
    c.ReplaceTask: ("replaced", "task", "task_id"),
    c.QueueRestart: ("restarted", "service", "service"),
    c.SetStopTimeout: ("set the stop timeout of", "service", "name"),
    c.StopService: ("stopped", "service", "name"),
    c.StartService: ("started", "service", "name"),
    c.SetTaskDesired: ("stopped", "task", "task_id"),
    c.AddJoinToken: ("created", "join-token", "token.id"),
    c.RemoveJoinToken: ("removed", "join-token", "token_id"),
    c.PutAccess: ("issued", "access", "access.id"),
    c.AddLogin: ("issued", "access", "access.id"),
    c.RemoveAccess: ("revoked", "access", "access_id"),
    c.StartRun: ("started", "job", "service"),
    c.EndRun: ("ended", "job", "service"),
    c.SetCalendar: ("scheduled", "job", "service"),
    c.TakeLease: ("taken", "lease", "lease.name"),
    c.ReleaseLease: ("released", "lease", "claim.name"),
    c.PutCertificate: ("ordered", "certificate", "certificate.secret"),
    c.PutInvitation: ("invited", "peering", "spec.name"),
    c.RedeemInvitation: ("redeemed", "peering", "name"),
    c.AcceptInvitation: ("accepted", "peering", "name"),
    c.RemovePeering: ("removed", "peering", "name"),
    c.ForgetPeer: ("forgot", "peering", "name"),
    c.BeginStoreMove: ("requested a move to", "store", "engine.value"),
}
"""The action, the object kind, and the attribute that holds the object's name, by command type."""
_CLUSTER_ACTIONS: Mapping[type, str] = {
    c.SetCa: "asked for a new CA",
    c.SetIdentityCa: "asked for a new identity CA",
    c.AddSecretKey: "asked for a new key of secrets",
    c.LockSecretKeys: "changed the lock of secrets",
    c.TakeOver: "took over from the original",
}


def append_entry(
    before: ClusterState, after: ClusterState, transaction: c.Transaction
) -> ClusterState:
    """Returns `after` with the transaction's audit entry, if it made any auditable change."""
    changes = [
        each
        for command in _flatten(transaction.commands)
        if (each := _change(before, after, command)) is not None
    ]
    if not changes:
        return after
    newest = before.audit
    number = newest.number + 1 if newest is not None else 1
    line = {
        "number": number,
        "index": before.index,
        "time": time_text(transaction.now),
        "by": transaction.by,
        "origin": transaction.origin,
        "owner": transaction.owner,
        "changes": changes,
        **({"warnings": transaction.warnings} if transaction.warnings else {}),
        "previous": digest(newest.line) if newest is not None else "",
    }
    text = json.dumps(line, separators=(",", ":"))
    return replace(after, audit=AuditLine(number=number, line=text))


def objects_of(command: c.Command) -> Iterator[tuple[str, str]]:
    """Yields the kind and the name of each object that the command changes."""
    for each in _flatten(command.commands if isinstance(command, c.Transaction) else (command,)):
        if (key := provenances.target_of(each) or kind_commands.removed_key(each)) is not None:
            yield key.kind.value, key.name
        elif type(each) in _ACTIONS:
            _, kind, place = _ACTIONS[type(each)]
            yield kind, attrgetter(place)(each)


def _flatten(commands: tuple[c.Command, ...]) -> Iterator[c.Command]:
    for command in commands:
        if isinstance(command, c.Batch):
            yield from _flatten(command.commands)
        else:
            yield command


def _change(
    before: ClusterState, after: ClusterState, command: c.Command
) -> dict[str, object] | None:
    key = provenances.target_of(command)
    if key is not None:
        return _declared_object_change(before, after, command, key)
    if type(command) in _CLUSTER_ACTIONS:
        return {"object": "cluster", "did": _CLUSTER_ACTIONS[type(command)]}
    if isinstance(command, c.PutPeeringSpec):
        did = "paused" if command.spec.paused else "resumed"
        return {"object": f"peering {command.spec.name}", "did": did}
    if isinstance(command, c.BeginBackupRun | c.SetBackupRun):
        verb = "started" if isinstance(command, c.BeginBackupRun) else "canceled"
        subject = f"volume {command.name}" if command.name else "cluster"
        return {"object": subject, "did": f"{verb} a {command.run.action.noun} of"}
    if isinstance(command, c.PutRanking):
        return _ranking_change(before, command)
    if isinstance(command, c.RemoveCustomResource):
        did = "requested the deletion of" if command.key in after.custom_resources else "removed"
        did = "forced the deletion of" if command.force else did
        return {"object": f"custom-resource {command.key}", "did": did}
    if (removed := kind_commands.removed_key(command)) is not None:
        return {"object": f"{removed.kind.value} {removed.name}", "did": "removed"}
    if type(command) not in _ACTIONS:
        return None
    action, kind, place = _ACTIONS[type(command)]
    name = attrgetter(place)(command)
    if kind == "node":
        name = _node_name(before, name)
    origin = _origin(command.access) if isinstance(command, c.PutAccess | c.AddLogin) else {}
    return {"object": f"{kind} {name}", "did": action, **origin}


def _origin(access: Access) -> dict[str, str]:
    """Links a credential to its sign-in, or to that of the operator who issued it."""
    if access.login is not None:
        return {"issuer": access.login.issuer, "sub": access.login.sub}
    return {"issued_with": access.issued_with} if access.issued_with else {}


def _declared_object_change(
    before: ClusterState, after: ClusterState, command: c.Command, key: ObjectKey
) -> dict[str, object] | None:
    """Describes the change to a user-declared object, including the names of the changed fields."""
    old, new = provenances.stored(before, key), provenances.stored(after, key)
    if new is None:
        return None
    name = _node_name(before, key.name) if key.kind is ObjectKind.NODE else key.name
    change: dict[str, object] = {"object": f"{key.kind.value} {name}".strip()}
    if isinstance(command, c.SetRollout):
        return {**change, "did": f"rollout {_rollout_action(old, command.rollout)}"}
    change["did"] = "changed" if old is not None else "created"
    if old is not None:
        change["fields"] = _changed_fields(old, new)
    if isinstance(new, Service):
        change["image"] = new.spec.image
    if isinstance(command, c.PutClusterSpec) and (gone := before.accesses.keys() - after.accesses):
        change["revoked_credentials"] = len(gone)
    return change


def _ranking_change(before: ClusterState, command: c.PutRanking) -> dict[str, object] | None:
    """Describes only a ranking's first write by each user in turn, as it may change each second."""
    old = before.rankings.get(command.spec.name)
    if old is not None and old.written_by == command.by:
        return None
    return {"object": f"ranking {command.spec.name}", "did": "changed" if old else "created"}


def _rollout_action(old: Any, new: Rollout) -> str:
    """Returns the action that a user took on a rollout, derived from its old and new state."""
    if new.held_weight not in (None, old.rollout and old.rollout.held_weight):
        return f"held at {new.held_weight} %"
    match new.state:
        case RolloutState.RUNNING | RolloutState.WAITING | RolloutState.COMPLETE:
            is_paused = old.rollout is not None and old.rollout.state is RolloutState.PAUSED
            return "resumed" if is_paused else "promoted"
        case RolloutState.PAUSED:
            return "paused"
        case _:
            return "aborted"


def _changed_fields(old: Any, new: Any) -> list[str]:
    names = [name.rstrip("_") for name in changed_fields(old.spec, new.spec)]
    is_versioned = isinstance(new, VersionedSecret | VersionedConfig)
    if is_versioned and old.newest_number != new.newest_number:
        names.append("value")
    return names


def _node_name(state: ClusterState, node_id: str) -> str:
    node = state.nodes.get(node_id)
    return node.spec.name if node is not None else node_id
