"""Finds the backup settings that are in effect, and the users of backup targets."""

from collections import defaultdict
from collections.abc import Mapping

from warren.model import slot_templates
from warren.model.backups import STATE, BackupPolicy, BackupSchedule, BackupStatus
from warren.state.cluster import ClusterState


def policies(state: ClusterState) -> Mapping[str, BackupPolicy]:
    """Returns the policy of each volume that has its own, or gets one from its slot's service."""
    by_source = {
        mount.source: service.spec.slot_backup
        for _, service in sorted(state.services.items())
        if service.spec.slot_backup is not None and not service.removing
        for mount in slot_templates.per_slot_mounts(service.spec)
    }
    found = {}
    for name, volume in state.volumes.items():
        source, _, slot = name.rpartition("-")
        policy = volume.spec.backup or (by_source.get(source) if slot.isdecimal() else None)
        if policy is not None and not volume.removing:
            found[name] = policy
    return found


def schedules(state: ClusterState) -> Mapping[str, BackupSchedule]:
    """Returns the settings of the volumes by name, and those of the state."""
    own = state.cluster.spec.state_backup if state.cluster is not None else None
    return {**policies(state), **({STATE: own} if own is not None else {})}


def sources(found: Mapping[str, BackupPolicy]) -> Mapping[str, str]:
    """Returns the volume whose snapshots each protected volume is restored from."""
    copies = {policy.copy_of: name for name, policy in found.items() if policy.copy_of}
    return {**copies, **{name: name for name in found}}


def status_of(state: ClusterState, name: str) -> BackupStatus:
    """Returns the status of a volume's backups, or of those of the state."""
    owner = state.cluster if name == STATE else state.volumes.get(name)
    return (owner.backups if owner is not None else None) or BackupStatus()


def target_users(state: ClusterState) -> Mapping[str, frozenset[str]]:
    """Returns the volumes and services that need each target, by its name."""
    found: defaultdict[str, frozenset[str]] = defaultdict(frozenset)
    for name, service in state.services.items():
        if service.spec.slot_backup is not None:
            found[service.spec.slot_backup.target] |= {name}
    for name, volume in state.volumes.items():
        for user in (volume.spec.backup, volume.backups and volume.backups.live_run):
            if user:
                found[user.target] |= {f"volume {name}"}
    return dict(found)


def is_target(state: ClusterState, name: str) -> bool:
    """Returns whether the secret exists and is a backup target."""
    return name in state.secrets and state.secrets[name].spec.backup_target
