"""Backs up the cluster's state and its pushed images from the leader, and tests those backups.

The state is a backup file with the key of the CA, so its target is a file of root's and not a
secret. Each image is stored once, in a snapshot of its own, which stays while a snapshot of the
state names it. `bootstrap/offsite.py` reads all this back.
"""

import asyncio
import hashlib
import json
import secrets
import shutil
from collections.abc import Awaitable, Callable, Iterable
from contextlib import aclosing, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from warren.bootstrap import backups as backup_files
from warren.bootstrap import node_files, offsite, restore
from warren.core.backups import runs
from warren.core.images import copies
from warren.core.images import views as image_views
from warren.drivers.host.host_errors import as_driver_error
from warren.drivers.images.image_peers import MeshImagePeers
from warren.drivers.restic import process
from warren.drivers.restic.repository import Repository
from warren.drivers.volumes.moving import places
from warren.manager import state_repository
from warren.manager.api.backup import head_of
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.workers.task_files import SecretDecryptor
from warren.model import backup_targets, image_trees
from warren.model.backups import STATE, BackupAction, BackupReport, BackupRun, Snapshot
from warren.model.errors import FailedPrecondition, ImageUnavailable, Unavailable, WarrenError
from warren.model.image_trees import ImageTree
from warren.model.pushed_images import PushedImage
from warren.model.services import Secret
from warren.state import backups, images
from warren.state.cluster import ClusterState
from warren.store import archives, backup, passphrases, store


async def perform(
    context: ManagerContext, run: BackupRun, report_wait: state_repository.ReportWait
) -> tuple[BackupRun, BackupReport]:
    """Performs a backup or a test. Raises FailedPrecondition if it fails."""
    config, state = context.config, await context.store.barrier()
    work = config.state_dir / "state-backup"
    try:
        target = offsite.read_target(config)
        repository = state_repository.open_repository(config, target)
        write = partial(state_repository.call_when_unlocked, report_wait)
        with as_driver_error(f"use {work}"):
            if run.action is BackupAction.TEST:
                await write(repository.check)
                return run, BackupReport(done=True, percent=100)
            run = replace(run, repository=repository.location)
            return run, await _StateBackup(context, state, repository, work, write).store(
                run, target.password
            )
    except WarrenError as error:
        raise FailedPrecondition(f"{context.membership.name}: {error}") from error
    finally:
        shutil.rmtree(work, ignore_errors=True)


class _StateBackup:
    """One backup of one state."""

    def __init__(
        self,
        context: ManagerContext,
        state: ClusterState,
        repository: Repository,
        work: Path,
        write: Callable[..., Awaitable[tuple[Snapshot, ...]]],
    ) -> None:
        self._context, self._state, self._repository, self._work = context, state, repository, work
        self._cluster, self._write = cluster_of(state), write

    async def store(self, run: BackupRun, password: Secret) -> BackupReport:
        state, repository, series = self._state, self._repository, self._cluster.id
        may_create = runs.may_create(backups.status_of(state, STATE), run)
        known = await process.call(repository.snapshots, may_be_absent=True)
        offsite.require_own(known, series, repository.location)
        stored = {each.tags[1] for each in known if each.tags[:1] == (offsite.IMAGE_TAG,)}
        failure, needed = "", images.needs(state)
        for image in (each for each in image_views.stored(state) if each.digest not in stored):
            try:
                await self._download(image)
            except WarrenError as error:  # The state is worth having without the image.
                if image.digest in needed:
                    failure = f"the state was stored, but not image {image.label}: {error}"
                continue
            await self._store((offsite.IMAGE_TAG, image.digest), may_create=may_create)
        head = head_of(state, self._context.now())
        # restic derives its key from the same password at a high cost.
        parts = backup.write(
            head,
            store.snapshot_chunks(state),
            password,
            chance=secrets.token_bytes(archives.CHANCE_BYTES),
            cost=passphrases.LOW_COST,
        )
        await asyncio.to_thread(backup_files.write, self._emptied() / offsite.STATE_FILE, parts)
        tags = (offsite.STATE_TAG, restore.identity_of(head), *sorted(state.images))
        (snapshot,) = await self._store(tags, may_create=may_create)
        self._context.backups.set(head.created_at)
        if failure:
            raise FailedPrecondition(failure)
        report = BackupReport(done=True, percent=100, snapshots=(replace(snapshot, tags=()),))
        try:
            await self._expire()
        except WarrenError as error:
            return replace(report, message=f"old snapshots remain: {error}")
        return replace(report, message=self._shared_password(password))

    def _shared_password(self, password: Secret) -> str:
        state, decryptor = self._state, SecretDecryptor(self._context.keyring)
        for name in (each for each in state.secrets if backups.is_target(state, each)):
            with suppress(WarrenError):  # The managers may be locked.
                if (
                    backup_targets.decode(decryptor.backup_target(state, name), name).password
                    == password
                ):
                    return (
                        f"backup target {name} has the same password, so its nodes could read all "
                        "secrets: give warren_state_backup its own repository and password"
                    )
        return ""

    async def _store(self, tags: Iterable[str], *, may_create: bool) -> tuple[Snapshot, ...]:
        store, series = self._repository.store, self._cluster.id
        return await self._write(store, self._work, series, tags=tuple(tags), may_create=may_create)

    async def _expire(self) -> None:
        repository, settings = self._repository, self._cluster.spec.state_backup
        if settings is None:
            return
        await self._write(
            repository.expire, self._cluster.id, settings.keep.rules, offsite.STATE_TAG
        )
        if unused := offsite.unused_images(await process.call(repository.snapshots)):
            # This must not wait for a lock, whose holder may store a state that needs an image.
            await process.call(repository.forget, unused)

    def _emptied(self) -> Path:
        shutil.rmtree(self._work, ignore_errors=True)
        self._work.mkdir(mode=0o700)
        return self._work

    async def _download(self, image: PushedImage) -> None:
        """Writes the image as an OCI layout."""
        (self._emptied() / "blobs/sha256").mkdir(parents=True)
        places.require_space(self._work, image.size, 0)
        root = image_trees.root_of(
            (await self._blob(image, image.digest, manifest=True)).read_bytes()
        )
        await self._download_children(image, root)
        entry = {"mediaType": root.media_type, "digest": image.digest, "size": root.blob.size}
        (self._work / "index.json").write_text(
            json.dumps({"schemaVersion": 2, "manifests": [entry]})
        )
        (self._work / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')

    async def _download_children(self, image: PushedImage, parent: ImageTree) -> None:
        for child in image_trees.children_of(parent, self._path(parent.blob.digest).read_bytes()):
            await self._blob(image, child.blob.digest, manifest=child.is_parent)
            if child.is_parent:
                await self._download_children(image, child)

    async def _blob(self, image: PushedImage, digest: str, *, manifest: bool) -> Path:
        pki = node_files.pki_path(self._context.config)
        peers = MeshImagePeers(
            None, ca=pki / "ca.crt", certificate=pki / "node.crt", key=pki / "node.key"
        )
        problem = "no node holds it"
        for node in copies.live_holders(self._state, image):
            found = hashlib.sha256()
            try:
                with self._path(digest).open("wb") as file:
                    async with aclosing(
                        peers.fetch(node.mesh.address, digest, manifest=manifest)
                    ) as chunks:
                        async for chunk in chunks:
                            found.update(chunk)
                            await asyncio.to_thread(file.write, chunk)
            except (ImageUnavailable, Unavailable) as error:
                problem = f"{node.spec.name} {error}"
                continue
            if digest == f"sha256:{found.hexdigest()}":
                return self._path(digest)
            problem = f"{node.spec.name} sent corrupt data"
        raise ImageUnavailable(problem)

    def _path(self, digest: str) -> Path:
        return self._work / "blobs/sha256" / digest.removeprefix("sha256:")
