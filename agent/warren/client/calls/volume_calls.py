"""The `Client` methods for volumes."""

from collections.abc import Callable, Sequence
from datetime import timedelta

from warren.api import convert
from warren.client.calls.rpc import RpcCalls
from warren.model.views import VolumeApplied, VolumeView
from warren.model.volume_moves import VolumeMovePlan
from warren.model.volumes import Volume, VolumeSpec


class VolumeCalls(RpcCalls):
    """Manages volumes."""

    def apply_volume(
        self,
        spec: VolumeSpec,
        fields: Sequence[str],
        *,
        expected_version: int = 0,
        dry_run: bool = False,
    ) -> VolumeApplied:
        """Creates or updates a volume. Nothing is created on a node until a task needs it."""
        return self._rpc(
            "ApplyVolume",
            VolumeApplied,
            spec=spec,
            fields=fields,
            expected_version=expected_version,
            dry_run=dry_run,
        )

    def get_volume(self, name: str, *, stale: bool = False, usage: bool = True) -> VolumeView:
        """Returns a volume, with its size if `usage` is set. Raises NotFound if it is missing."""
        return self._rpc("GetVolume", VolumeView, name=name, stale=stale, usage=usage and not stale)

    def list_volumes(self, *, stale: bool = False, usage: bool = True) -> tuple[VolumeView, ...]:
        """Returns all volumes."""
        return self._rpc_list("ListVolumes", VolumeView, stale=stale, usage=usage and not stale)

    def delete_volume(self, name: str, *, expected_version: int = 0, dry_run: bool = False) -> bool:
        """Removes a volume and its data. Returns False if it is missing or already being removed.

        The volume is gone once its node has deleted the data. Raises FailedPrecondition if it is in
        use.
        """
        return self._rpc_changed(
            "DeleteVolume", name=name, expected_version=expected_version, dry_run=dry_run
        )

    def move_volume(
        self, name: str, node: str, *, expected_version: int = 0, dry_run: bool = False
    ) -> VolumeMovePlan:
        """Starts to move a local volume to a node. `volume_moves.wait` waits for the result.

        Raises FailedPrecondition if the volume cannot leave its node, or the target cannot take it.
        """
        return self._rpc(
            "MoveVolume",
            VolumeMovePlan,
            name=name,
            node=node,
            expected_version=expected_version,
            dry_run=dry_run,
        )

    def cancel_volume_move(self, name: str, *, dry_run: bool = False) -> bool:
        """Cancels the move of a volume. Returns False if it is not being moved."""
        return self._rpc_changed("CancelVolumeMove", name=name, dry_run=dry_run)

    def hold_volume(
        self,
        name: str,
        *,
        timeout: timedelta = timedelta(),
        group: str = "",
        restoring: bool = False,
        dry_run: bool = False,
    ) -> tuple[str, ...]:
        """Stops the tasks that mount a volume, and keeps their replacements pending.

        The hold lasts until `resume_volume`. With a `timeout`, it also ends after that time, unless
        a node is backing up or restoring a volume of its `group`. A hold for `restoring` several
        volumes has no timeout. Returns warnings about discarded data.
        """
        response = self._send(
            "HoldVolume",
            name=name,
            timeout=timeout,
            group=group,
            restoring=restoring,
            dry_run=dry_run,
        )
        return tuple(response.warnings)

    def resume_volume(self, name: str, *, dry_run: bool = False) -> bool:
        """Ends the hold of a volume. Returns False if it has none."""
        return self._rpc_changed("ResumeVolume", name=name, dry_run=dry_run)

    def release_volume(
        self,
        name: str,
        node: str = "",
        *,
        copy: str = "",
        expected_version: int = 0,
        dry_run: bool = False,
        warn: Callable[[str], object] = lambda _: None,
    ) -> tuple[Volume, Volume]:
        """Unpins a volume from its node, and returns the volume before and after.

        Without `node`, it starts empty wherever it is next needed. With `node`, it uses the data on
        that node, or the copy there whose ID is `copy`. The old data is not moved or deleted.
        Raises FailedPrecondition if tasks are using the volume. `warn` gets each warning.
        """
        response = self._send(
            "ReleaseVolume",
            name=name,
            copy=copy,
            node=node,
            expected_version=expected_version,
            dry_run=dry_run,
        )
        for line in response.warnings:
            warn(line)
        before, after = response.before, response.after
        return convert.from_message(before, Volume), convert.from_message(after, Volume)
