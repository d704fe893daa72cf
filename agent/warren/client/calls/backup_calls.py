"""The `Client` methods for scheduled backups."""

from datetime import datetime

from warren.api import convert, warren_pb2
from warren.client.calls.rpc import RpcCalls
from warren.model.backups import STATE, BackupPlan, Snapshot

_LIST_SECONDS = 90.0
"""The time that reading a repository may take."""


class BackupCalls(RpcCalls):
    """Runs backups and restores. `readiness.backups.wait` waits for their result."""

    def run_backup(
        self, name: str = STATE, *, test: bool = False, create: bool = False, dry_run: bool = False
    ) -> BackupPlan:
        """Starts a backup or a restore `test` of a volume, or else of the cluster's state.

        `create` allows a new repository in place of one that is gone.
        """
        return self._rpc(
            "RunBackup", BackupPlan, name=name, test=test, create=create, dry_run=dry_run
        )

    def restore_volume(
        self,
        name: str,
        *,
        snapshot: str = "",
        at: datetime | None = None,
        node: str = "",
        source: str = "",
        target: str = "",
        dry_run: bool = False,
    ) -> BackupPlan:
        """Starts to replace a volume's data with a snapshot, by default the latest.

        `source` and `target` select the snapshots of another volume, or in another backup target.
        """
        request = warren_pb2.RestoreVolumeRequest(
            name=name,
            snapshot=snapshot,
            node=node,
            source=source,
            target=target,
            dry_run=dry_run,
        )
        if at is not None:
            request.at.FromDatetime(at)
        response = self._call("RestoreVolume", request, duration=_LIST_SECONDS)
        return convert.from_message(response, BackupPlan)

    def cancel_backup(self, name: str = STATE, *, dry_run: bool = False) -> BackupPlan:
        """Cancels the backup, restore test or restore that is in progress, if any."""
        return self._rpc("CancelBackup", BackupPlan, name=name, dry_run=dry_run)

    def list_snapshots(
        self, name: str, *, source: str = "", target: str = ""
    ) -> tuple[tuple[Snapshot, ...], str]:
        """Returns a volume's snapshots, oldest first, and the series that it writes."""
        request = warren_pb2.ListSnapshotsRequest(name=name, source=source, target=target)
        response = self._call("ListSnapshots", request, duration=_LIST_SECONDS)
        return tuple(convert.from_message(e, Snapshot) for e in response.snapshots), response.series

    def take_over(self, *, dry_run: bool = False) -> bool:
        """Confirms that a restored cluster replaces its original. Returns False for any other."""
        return self._rpc_changed("TakeOverCluster", dry_run=dry_run)
