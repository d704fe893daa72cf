"""Reads the off-site backups of a cluster's state, and completes a restore from them.

The repository has two kinds of snapshots, which their first tag tells apart:

    state    the backup file; further tags are its identity and the digests of its images
    image    one pushed image as an OCI layout; the second tag is its digest

`manager/leader/state_backups.py` writes them. `restore.yml` uses the rest on the control node.
"""

import json
import shutil
import tempfile
import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import datetime
from pathlib import Path

from warren.bootstrap import node_files
from warren.client import Client
from warren.client.readiness import backups as backup_waits
from warren.config import Config
from warren.core.backups.snapshots import choose
from warren.drivers.restic.repository import Repository
from warren.files import write_atomic
from warren.images import sources
from warren.model import backup_targets
from warren.model.backup_targets import BackupTarget
from warren.model.backups import BackupPlan, Snapshot
from warren.model.errors import FailedPrecondition, WarrenError
from warren.model.views import VolumeView
from warren.model.volumes import DataState
from warren.store import passphrases

STATE_TAG, IMAGE_TAG = "state", "image"
STATE_FILE = "state.backup"
_VARIABLE = "warren_state_backup"
_REPORT_SECONDS = 30.0


def target_from(options: Mapping[str, object]) -> BackupTarget:
    """Parses the target of the state. Its password also encrypts the backup file."""
    target = backup_targets.decode(json.dumps(options).encode(), _VARIABLE)
    passphrases.check(target.password, f"{_VARIABLE}.password")
    return target


def read_target(config: Config) -> BackupTarget:
    """Reads the target of the state from a manager's file."""
    try:
        return backup_targets.decode(config.state_backup_target.read_bytes(), _VARIABLE)
    except OSError as error:
        message = f"cannot read {error.filename}: {error.strerror}: run site.yml with {_VARIABLE}"
        raise FailedPrecondition(message) from error


def install_target(config: Config, target: BackupTarget, *, dry_run: bool) -> bool:
    """Writes a manager's file if the state can be stored there. Returns False if it is current."""
    path, value = config.state_backup_target, backup_targets.encode(target, _VARIABLE)
    if path.exists() and path.read_bytes() == value:
        return False
    snapshots = Repository(config.restic, target).snapshots(may_be_absent=True)
    if member := node_files.read_membership(config):
        require_own(snapshots, member.cluster_id, target.repository)
    if not dry_run:
        write_atomic(path, value)
    return True


def require_own(snapshots: Sequence[Snapshot], cluster_id: str, location: str) -> None:
    """Raises FailedPrecondition if another cluster has written to the repository.

    A new and empty cluster would otherwise become the latest backup of one that was lost.
    """
    if any(each.series != cluster_id for each in snapshots):
        raise FailedPrecondition(
            f"repository {location} has the backups of another cluster: restore that with "
            f"restore.yml, or set another repository in {_VARIABLE}"
        )


def unused_images(snapshots: Sequence[Snapshot]) -> list[str]:
    """Returns the IDs of the images' snapshots that no snapshot of the state names."""
    named = {tag for each in _tagged(snapshots, STATE_TAG) for tag in each.tags}
    return [each.id for each in _tagged(snapshots, IMAGE_TAG) if each.tags[1] not in named]


def fetch_state(
    repository: Repository, path: Path, *, at: datetime | None = None, marks: Collection[str] = ()
) -> Snapshot:
    """Writes the backup file with one of these identities, or else the latest before `at`."""
    states = _tagged(repository.snapshots(), STATE_TAG)
    resumed = [each for each in states if each.tags[1] in marks]
    snapshot = choose(resumed or states, f"repository {repository.location}", at=at)
    with tempfile.TemporaryDirectory() as parent:
        shutil.copyfile(repository.restore(snapshot.id, Path(parent)) / STATE_FILE, path)
    return snapshot


def stored_images(repository: Repository) -> dict[str, str]:
    """Returns the ID of each image's snapshot, by the image's digest."""
    return {each.tags[1]: each.id for each in _tagged(repository.snapshots(), IMAGE_TAG)}


def restore_images(client: Client, repository: Repository, *, dry_run: bool) -> Iterator[str]:
    """Pushes the images that no node has. Yields a line for each."""
    missing = [view.image for view in client.list_pushed_images() if not view.nodes]
    stored = stored_images(repository) if missing else {}
    for image in (each for each in missing if each.digest in stored and each.names):
        if not dry_run:
            with sources.scratch_directory() as parent:
                layout = repository.restore(stored[image.digest], parent)
                with sources.open_image(str(layout)) as found:
                    client.push_image(found, image.names[0])
        yield f"image {image.label}"


def is_restorable(view: VolumeView) -> bool:
    """Returns whether a restore brings the volume back by itself, because only a snapshot can."""
    has_snapshot = view.backup is not None and view.backup.status.backed_up is not None
    return view.data_missing and has_snapshot and not (view.node_left or view.copies)


def restore_volumes(client: Client, *, dry_run: bool) -> Iterator[str | WarrenError]:
    """Restores the volumes that `is_restorable` selects. Yields a line or an error for each."""
    plans: list[BackupPlan] = []
    for view in _reported_volumes(client):
        volume, name = view.volume, view.volume.spec.name
        try:
            if volume.backups is not None and volume.is_restoring:
                plans.append(BackupPlan(name=name, run=volume.backups.live_run))
            elif is_restorable(view):
                plans.append(client.restore_volume(name, dry_run=dry_run))
        except WarrenError as error:
            yield FailedPrecondition(f"volume {name}: {error}")
    for plan in plans:
        try:
            run = plan.run if dry_run else backup_waits.wait(client, plan)
        except WarrenError as error:
            yield error
        else:
            yield f"volume {plan.name} from snapshot {run and run.snapshot and run.snapshot.label}"


def _reported_volumes(client: Client) -> Sequence[VolumeView]:
    """Returns the volumes once their nodes have said whether they have the data."""
    deadline = time.monotonic() + _REPORT_SECONDS
    while True:
        views = client.list_volumes(usage=False)
        own = (each.volume for each in views if each.volume.is_directory and not each.trouble)
        if all(each.data is not DataState.PRESUMED for each in own) or time.monotonic() > deadline:
            return views
        time.sleep(0.5)


def _tagged(snapshots: Sequence[Snapshot], tag: str) -> list[Snapshot]:
    return [each for each in snapshots if len(each.tags) > 1 and each.tags[0] == tag]
